// What the call `overview` says of the nodes, and what that means.

import { size } from "./units.js";

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string} address
 * @property {string[]} aliases
 * @property {string} role
 * @property {string | null} product
 * @property {string | null} failure
 * @property {boolean} refuses Whether it runs, and refuses the login or INFO.
 * @property {string | null} follows The primary of a replica, or the one that a sentinel names.
 * @property {string | null} primaryFlags What a sentinel thinks of the primary.
 * @property {Record<string, string | undefined>} info
 * @property {Record<string, number>} keys By database.
 * @property {string | null} region
 * @property {Peer[]} peers The other active-active regions, at a primary.
 */
/** @typedef {{name: string, state: string, lag_ms: number, unconfirmed_ms: number, clock_offset_ms: number, last_error: string}} Peer */
/** @typedef {{name: string, slots: number[][], primary: Member | null, replicas: Member[], sentinels: Member[], doubt: string | null}} Shard */
/** @typedef {{title?: string, problem?: string, shards: Shard[]}} Overview */
/** @typedef {{tone: string, text: string, detail?: string}} State */

/** @param {Shard} shard */
export const membersOf = (shard) => [...(shard.primary ? [shard.primary] : []), ...shard.replicas, ...shard.sentinels];
/** @param {Shard} shard */
export const hasPrimary = (shard) => shard.primary?.role === "primary" && !shard.primary.failure;
/** @param {Overview} overview */
export const primariesOf = (overview) => overview.shards.filter(hasPrimary).flatMap((it) => it.primary ?? []);

/** In Cluster, a failed primary that has been replaced counts as a shard without slots. It stays with its former shard instead. @param {Shard[]} shards @param {Shard[]} before */
export function withFormerPrimaries(shards, before) {
  const has = (/** @type {Shard} */ shard, /** @type {Member | null} */ node) => membersOf(shard).some((it) => it.address === node?.address);
  return shards.filter(({ primary, slots, replicas }) => {
    const former = primary?.failure && slots.length + replicas.length === 0 && before.find((it) => has(it, primary));
    const successor = former ? shards.find((it) => it.slots.length > 0 && has(former, it.primary)) : undefined;
    if (primary) successor?.replicas.push(primary);
    return !successor;
  });
}

/** The node that this one replicates from, or monitors. @param {Member} node @param {Shard} shard */
export function sourceOf(node, shard) {
  const named = membersOf(shard).find((it) => node.follows && [it.address, ...it.aliases].includes(node.follows));
  return named ?? (node.role === "primary" || node === shard.primary ? null : shard.primary);
}

/** @param {Member} node @param {Shard} shard */
export function roleOf(node, shard) {
  if (shard.sentinels.includes(node)) return "sentinel";
  if (node.role !== "unknown") return node.role;
  return node === shard.primary ? "primary" : "replica";
}

/** @param {Member} node @param {Shard} shard @returns {State} */
export function stateOf(node, shard) {
  if (node.failure) return node.refuses ? { tone: "faint", text: "refuses the console" } : { tone: "bad", text: "does not answer" };
  if (node.role === "sentinel") return sentinelState(node.primaryFlags ?? "", sourceOf(node, shard) === shard.primary);
  if (node.info.region_catching_up === "1") return { tone: "busy", text: "catches up with its peers" };
  if (node.info.loading === "1") return { tone: "busy", text: "loads data" };
  if (node.role !== "primary") return replicaState(node, sourceOf(node, shard));
  if (isPaused(node)) return node === shard.primary ? { tone: "warn", text: "makes writes wait" } : { tone: "busy", text: "is fenced: writes wait" };
  if (node !== shard.primary) return { tone: "bad", text: "is a second primary" };
  return shard.doubt ? { tone: "warn", text: "may be replaced" } : { tone: "good", text: "is the primary", detail: "up" };
}

/** @param {Member} node */
const isPaused = (node) => (node.info.paused_actions ?? "none") !== "none";

/** @param {string} flags @param {boolean} namesLatest @returns {State} */
function sentinelState(flags, namesLatest) {
  if (flags.includes("failover_in_progress")) return { tone: "busy", text: "leads a failover" };
  if (!namesLatest) return { tone: "warn", text: "names the old primary" };
  return /_down|disconnected/.test(flags) ? { tone: "warn", text: "misses the primary" } : { tone: "good", text: "sees the primary" };
}

/** @param {Member} node @param {Member | null} source @returns {State} */
function replicaState({ info, role }, source) {
  if (info.group_state?.includes("candidate")) return { tone: "busy", text: "asks for votes" };
  if (info.master_sync_in_progress === "1") return { tone: "busy", text: "is in a full resync" };
  if (role === "log") return { tone: "good", text: "keeps the log" };
  if (info.master_link_status !== "up") return { tone: "warn", text: "has lost its link" };
  if (!source || source.info.master_replid !== info.master_replid) return { tone: "good", text: "replicates" };
  const lagBytes = Number(source.info.master_repl_offset) - Number(info.master_repl_offset);
  return { tone: "good", text: "replicates", detail: lagBytes > 0 ? `lag ${size(lagBytes)}` : "no lag" };
}

/** @param {Shard[]} shards */
export const withData = (shards) => shards.filter((it) => shards.length === 1 || it.slots.length > 0);

/** @param {Shard} shard */
function lacksMajority(shard) {
  const answering = membersOf(shard).filter((it) => it.info.group_state).length;
  return !hasPrimary(shard) && answering > 0 && answering <= membersOf(shard).filter((it) => it.failure).length;
}

/** @param {Peer} peer */
export const peerTone = (peer) => ({ streaming: "good", merging: "busy", refused: "bad" })[peer.state] ?? "warn";

/** @param {Peer} peer */
function peerText({ name, state }) {
  if (state === "unlinked") return `The region ${name} is a member, but is not listed here`;
  return state === "removed" ? `The region ${name} was removed, but is still listed here` : `The link to the region ${name} is ${state}`;
}

/** The headline. It is about the nodes' links; whether a write would succeed is for the doctor. @param {Shard[]} shards @returns {State} */
export function summaryOf(shards) {
  const tones = shards.flatMap((shard) => membersOf(shard).map((it) => stateOf(it, shard).tone));
  const [silent, serving] = [shards.flatMap(membersOf).filter((it) => it.failure).length, withData(shards)];
  const second = shards.flatMap((it) => it.replicas).filter((it) => it.role === "primary" && !it.failure);
  if (serving.some((it) => it.primary?.refuses)) return { tone: "warn", text: "A primary refuses the login, or INFO" };
  if (serving.some(lacksMajority)) return { tone: "bad", text: "No majority of a group answers" };
  if (!serving.every(hasPrimary)) return { tone: "bad", text: shards.length > 1 ? "A shard has no primary" : "No primary answers" };
  if (shards.some((it) => it.doubt?.includes("failover"))) return { tone: "busy", text: "A failover is under way" };
  if (!second.every(isPaused)) return { tone: "bad", text: "There are two primaries" };
  if (second.length > 0) return { tone: "busy", text: "The old primary is fenced" };
  if (silent > 0) return { tone: "warn", text: silent === 1 ? "One node does not answer" : `${silent} nodes do not answer` };
  if (serving.some((it) => it.primary?.info.region_problem)) return { tone: "bad", text: "The region has a problem" };
  if (serving.some((it) => it.primary?.info.region_catching_up === "1")) return { tone: "busy", text: "The region is catching up" };
  if (tones.some((it) => it !== "good")) return { tone: "warn", text: "Some nodes need attention" };
  const peer = serving.flatMap((it) => it.primary?.peers ?? []).find((it) => it.state !== "streaming");
  if (peer) return { tone: peerTone(peer), text: peerText(peer) };
  return { tone: "good", text: tones.length === 1 ? "The server is up" : "All nodes are up" };
}

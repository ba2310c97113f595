// The calls to the console. `calls/` in its Rust code is the other end.

import { decoded } from "./bytes.js";

/** @import {Bytes} from "./bytes.js" */
/** @typedef {Bytes | bigint | null | Cut | Problem | Replies} Reply */
/** @typedef {Array<Reply>} Replies */
/** @typedef {(Bytes | number | bigint)[]} Command */
/** @typedef {[Command, Reply]} Check A reading command, and the reply that an edit relies on. */
/** @typedef {{id: string, address: string, role: string}} Server */
/** @typedef {{db?: number, node?: string, whole?: boolean}} ReadOptions */

/** Consoles under different paths of one host share the tab's storage. */
const TOKEN = `token ${location.pathname}`;
const UNKNOWN_OUTCOME = "The console has not answered, so the outcome is unknown. Look at the data before you repeat it.";

/** The calls that may change something. */
const WRITING = ["edit", "prompt", "delete", "publish"];
/** The longest string that is loaded on request, and the longest that can be edited, whose request has it twice. */
export const [LOADED_BYTES_MAX, EDITED_BYTES_MAX] = [2 ** 23, 2 ** 22];

export const session = { user: "", address: "", writes: false, db: 0 };
/** Has the event `ended` when the session is over. */
export const events = new EventTarget();

/** The start of a string that is too long to show. */
export class Cut {
  /** Fetches the whole string, if that is possible. @type {(() => Promise<Bytes>) | null} */
  load = null;

  /** @param {Bytes} start @param {number} length */
  constructor(start, length) {
    this.start = start;
    this.length = length;
  }
}

/** An error of the console or of a server. */
export class Problem extends Error {
  /** @param {string} message @param {string} kind */
  constructor(message, kind = "refused") {
    super(message);
    this.kind = kind;
  }
}

export const hasToken = () => sessionStorage.getItem(TOKEN) !== null;

/** @param {{token: string} | {user: string, password: string}} credentials */
export async function logIn(credentials) {
  sessionStorage.setItem(TOKEN, (await call("login", credentials)).token);
}

export function endSession() {
  sessionStorage.removeItem(TOKEN);
  events.dispatchEvent(new Event("ended"));
}

/** @param {string} name @param {object} body @returns {Promise<any>} */
export async function call(name, body = {}) {
  const mayWrite = session.writes && WRITING.includes(name);
  const result = await post(name, body).catch(() => {
    throw mayWrite ? new Problem(UNKNOWN_OUTCOME, "unknown-outcome") : new Problem("The console does not answer.", "silent");
  });
  if (result.kind === "unauthorized" && name !== "login") endSession();
  if (result.error) throw new Problem(result.error, result.kind);
  return result;
}

/** @param {string} name @param {object} body */
async function post(name, body) {
  const headers = {
    "Content-Type": "application/json",
    // `Authorization` is left to a proxy that logs users in.
    "Seawall-Token": sessionStorage.getItem(TOKEN) ?? "none",
    // A browser or a proxy may repeat a request whose connection broke. By this ID the console runs a write only once.
    "Idempotency-Key": crypto.randomUUID(),
  };
  // Under the page's policy no-referrer, some browsers would send `Origin: null`.
  const response = await fetch(`api/${name}`, { method: "POST", headers, redirect: "manual", referrerPolicy: "same-origin", body: JSON.stringify(body) });
  if (response.status === 401 || response.type === "opaqueredirect") return { error: "The proxy asks for a new login, so reload the page. Nothing was written." };
  if (response.status === 413) return { error: "The request is too large for the console or its proxy. Nothing was written." };
  if (response.status >= 500) throw new Error("A proxy has answered in the console's place.");
  return response.json();
}

/** @param {any} wire @returns {Reply} */
export function fromWire(wire) {
  if (wire === null) return null;
  if (typeof wire === "string") return atob(wire);
  if (Array.isArray(wire)) return wire.map(fromWire);
  if ("integer" in wire) return BigInt(wire.integer);
  return "error" in wire ? new Problem(decoded(atob(wire.error))) : new Cut(atob(wire.start), wire.length);
}

/** @param {Reply} reply @returns {unknown} */
function toWire(reply) {
  if (reply instanceof Error) throw reply;
  if (reply instanceof Cut) throw new Problem("A value that is shown in part cannot be edited.");
  if (Array.isArray(reply)) return reply.map(toWire);
  if (typeof reply === "bigint") return { integer: String(reply) };
  return reply === null ? null : btoa(reply);
}

/** @param {Command} command */
const encoded = (command) => command.map((word) => btoa(String(word)));

/** Replies may be errors. @param {Command[]} commands @param {ReadOptions} options @returns {Promise<{node: string, replies: Reply[]}>} */
export async function readAll(commands, options = {}) {
  const { node, replies } = await call("read", { db: session.db, ...options, commands: commands.map(encoded) });
  const replyTo = (/** @type {Command} */ command, /** @type {number} */ at) => withLoaders(fromWire(replies[at]), () => read(command, { ...options, whole: true }));
  return { node, replies: commands.map((command, at) => explained(command, replyTo(command, at))) };
}

/** A string that is cut is loaded from the same place of a second reply. @param {Reply} reply @param {() => Promise<Reply>} readWhole */
function withLoaders(reply, readWhole) {
  for (const [at, it] of list(reply).entries()) if (Array.isArray(it) || it instanceof Cut) withLoaders(it, async () => list(await readWhole())[at]);
  if (!(reply instanceof Cut) || reply.length > LOADED_BYTES_MAX) return reply;
  reply.load = async () => {
    const whole = await readWhole();
    if (typeof whole === "string" && whole.length === reply.length && whole.startsWith(reply.start)) return whole;
    throw new Problem("The value has changed since it was shown. Reload it.");
  };
  return reply;
}

/** The reply of a node to a command that the console sends for this call. @param {string} name @param {Command} command @param {Server} node */
export const inspect = async (name, command, node) => ok(explained(command, fromWire((await call(name, { node: node.id })).reply)));

/** Throws an error reply. @param {Command} command @param {ReadOptions} options */
export async function read(command, options = {}) {
  return ok((await readAll([command], options)).replies[0]);
}

/** @param {Command} command @param {Reply} reply */
function explained(command, reply) {
  const unknown = reply instanceof Problem && reply.message.match(/^ERR unknown (sub)?command/i);
  return unknown ? new Problem(`This server lacks the command ${command.slice(0, unknown[1] ? 2 : 1).join(" ")}.`, "lacking") : reply;
}

/** Writes in one transaction, if all checks hold. @param {number} db @param {Bytes} key @param {Check[]} checks @param {Command[]} writes */
export async function edit(db, key, checks, writes) {
  const expected = checks.map(([command, reply]) => [encoded(command), toWire(reply)]);
  const { replies } = await call("edit", { db, key: btoa(key), checks: expected, writes: writes.map(encoded) });
  return list(fromWire(replies)).map(ok);
}

/** The nodes that answer, without sentinels. @returns {Promise<Server[]>} */
export async function servers() {
  return /** @type {Server[]} */ ((await call("overview")).servers).sort(byAddress);
}

/** @param {{address: string}} one @param {{address: string}} other */
export const byAddress = (one, other) => one.address.localeCompare(other.address, "en", { numeric: true });

/** Throws an error reply. @param {Reply} reply @returns {Reply} */
export function ok(reply) {
  if (reply instanceof Error) throw reply;
  return reply;
}

/** The values of an array. Any other reply has none. @param {Reply | undefined} reply @returns {Reply[]} */
export const list = (reply) => (Array.isArray(reply) ? reply : []);

/** @param {Reply | undefined} reply @returns {Reply[][]} */
export function pairs(reply) {
  const values = list(reply);
  return Array.from({ length: values.length / 2 }, (_, at) => values.slice(2 * at, 2 * at + 2));
}

/** From an array of names and values. @param {Reply | undefined} reply @returns {Map<string, Reply>} */
export const fields = (reply) => new Map(pairs(reply).map(([name, value]) => [name instanceof Cut ? name.start : String(name), value]));

// The status page: polls status.json and draws it. Every text in that file is untrusted, so it reaches the document
// only as a text node or as the value of an attribute that loads nothing. `pageOf` is the one exception, and checks it.
"use strict";

const POLL_MS = 1000;
const TIMEOUT_MS = 3000;
const HISTORY_MS = 120000;
const SLOTS = 16384;
// With more shards than this, all are shown as small cells, and at most this many are drawn in full.
const DRAWN_SHARDS = 4;
const LISTED_MIGRATIONS = 8;

// `status` is the last answer, `failure` says why there is no newer one, and `chosen` is the key of a shard.
const state = { status: null, answeredAt: 0, failure: null, history: [], chosen: null };

// ---- Elements

const byId = (id) => document.getElementById(id);
const known = (value) => value !== null && value !== undefined;
const present = (children) => children.flat(Infinity).filter((child) => known(child) && child !== false && child !== "");

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    // The page's policy forbids the attribute `style`, but not the property.
    if (name === "style") element.style.cssText = value;
    else if (known(value)) element.setAttribute(name, value);
  }
  element.append(...present(children));
  return element;
}

const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
const span = (classes, ...children) => html("span", { class: classes }, children);
const div = (classes, ...children) => html("div", { class: classes }, children);
const badge = (tone, text) => span(`badge ${tone}`, text);
const heading = (title, note) => div("heading", html("h2", {}, title), span("note", note));
const stretched = (classes, ...children) =>
  svg("svg", { class: classes, viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true }, children);

// Changes only what differs, so that the focus, selected text and open reports outlast each poll.
function update(parent, ...children) {
  const wanted = present(children).map((child) => (child instanceof Node ? child : new Text(child)));
  const keyOf = (node) => node.dataset?.key;
  const keys = new Set(wanted.map(keyOf));
  for (const old of [...parent.childNodes]) if (keyOf(old) && !keys.has(keyOf(old))) old.remove();
  wanted.forEach((node, index) => {
    const old = parent.childNodes[index];
    if (old?.nodeName === node.nodeName && keyOf(old) === keyOf(node)) updateNode(old, node);
    else parent.insertBefore(node, old ?? null);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function updateNode(old, node) {
  if (node instanceof Text) {
    if (old.data !== node.data) old.data = node.data;
    return;
  }
  for (const name of new Set([...old.getAttributeNames(), ...node.getAttributeNames()])) {
    const value = node.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    if (name === "style") old.style.cssText = node.style.cssText;
    else if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  update(old, [...node.childNodes]);
}

// ---- Numbers and times

const rounded = (value) => String(Number(value.toFixed(value < 100 ? 1 : 0)));
const count = (value) => value.toLocaleString("en", value < 1e5 ? { maximumFractionDigits: 0 } : { notation: "compact", maximumSignificantDigits: 3 });
const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
const percent = (part, whole) => Math.min(100, Math.max(0, (100 * part) / (whole || 1))).toFixed(2);
const clock = (time, fractionalSecondDigits) =>
  new Date(time).toLocaleTimeString([], { hourCycle: "h23", hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits });
const largest = (values) => (values.some(known) ? Math.max(...values.filter(known)) : null);

function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${rounded(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

function duration(seconds) {
  if (seconds <= 0) return "0 s";
  if (seconds < 0.9995) return `${rounded(seconds * 1000)} ms`;
  if (seconds < 120) return `${rounded(seconds)} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

const ago = (ms, now) => `${duration(Math.floor((now - ms) / 1000))} ago`;

// ---- What a status means

const MODES = { standalone: "Server", sentinel: "Sentinel", cluster: "Cluster", group: "Strong mode", "strong-cluster": "Strong cluster" };
const hasSlots = (node) => node.mode.endsWith("cluster");
const TONES = { up: "good", syncing: "busy", suspected: "warn", down: "bad", done: "good", running: "busy", aborted: "warn",
  streaming: "good", merging: "busy", paused: "warn", connecting: "warn", refused: "bad", unlinked: "warn", removed: "warn" };
const toneOf = (word) => (Object.hasOwn(TONES, word) ? TONES[word] : "plain");
const isMissing = (member) => member.state === "down" || member.state === "suspected";
const presentPeers = (status) => status.peers.filter((peer) => peer.state !== "removed");
const isFenced = (status) => status.shards.some((shard) => shard.is_fenced);

// A sentinel that watches several groups is a member of each.
const nodesOf = (status) => [...new Map(status.shards.flatMap((shard) => shard.members).map((it) => [it.address, it])).values()];

function primaryOf(shard) {
  const primaries = shard.members.filter((member) => member.role === "primary");
  return primaries.find((member) => !isMissing(member)) ?? primaries[0];
}

function shardTone(shard) {
  const primary = primaryOf(shard);
  // A replaced primary of a cluster stays listed as one, without slots.
  if (shard.is_fenced || !primary || (primary.state === "down" && shard.slots !== "")) return "bad";
  if (shard.members.some(isMissing)) return "warn";
  return shard.members.some((member) => member.state === "syncing") ? "busy" : "good";
}

function verdictOf(status) {
  const missing = nodesOf(status).filter(isMissing).length;
  if (status.failovers.some((failover) => failover.result === "running")) return ["warn", "A failover is under way"];
  if (isFenced(status)) return ["bad", "Writes wait at the fence"];
  if (known(status.health.ready)) return ["warn", "This node is not ready"];
  if (status.shards.some((shard) => shardTone(shard) === "bad")) return ["bad", "A primary is missing"];
  if (known(status.health.write)) return ["bad", "Writes fail"];
  if (known(status.figures.writes_delayed)) return ["warn", "Writes are waiting"];
  if (missing) return ["warn", `${plural(missing, "node")} ${missing === 1 ? "does" : "do"} not answer`];
  if (status.problems.length) return ["warn", plural(status.problems.length, "problem")];
  return ["good", "All is well"];
}

function explanationOf({ node, health, shards }) {
  if (known(health.ready)) return capital(health.ready);
  if (node.mode === "sentinel") return `This sentinel watches ${plural(shards.length, "group")}.`;
  if (known(health.write)) return `This node is a primary, and writes fail: ${health.write}`;
  if (!known(health.primary)) return "This node is a primary, and accepts writes.";
  if (!known(health.replica)) return `This node is a ${node.role}, and its link to the primary is up.`;
  return capital(node.role === "primary" ? health.primary : health.replica);
}

// ---- The header

function drawHeader() {
  const { status, failure } = state;
  const [tone, verdict] = failure ? ["bad", failure.verdict] : verdictOf(status);
  const age = failure && status && ` What you see is from ${clock(state.answeredAt)}, ${ago(state.answeredAt, Date.now())}.`;
  document.body.className = failure ? "stale" : "";
  document.title = present([verdict, status && ownAddress(status), "Seawall"]).join(" · ");
  byId("verdict").className = tone;
  update(byId("verdict"), verdict);
  update(byId("explanation"), failure ? [failure.explanation, age] : explanationOf(status));
  drawIcon(tone);
}

function drawIcon(tone) {
  const colour = { good: "#10a874", warn: "#e8a013", bad: "#e5484d" }[tone];
  const image = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r=".8" fill="${colour}"/></svg>`;
  const address = `data:image/svg+xml,${encodeURIComponent(image)}`;
  if (byId("icon").href !== address) byId("icon").href = address;
}

// A node may not know its own host.
const withHost = (address) => (address.startsWith(":") ? location.hostname + address : address);
const ownAddress = (status) => withHost(status.node.address);

function identity(status) {
  const { mode, role, version, uptime_seconds } = status.node;
  const facts = [MODES[mode] ?? mode, role !== mode && role, `version ${version}`, `up ${duration(uptime_seconds)}`];
  return [span("address", ownAddress(status)), span("facts", present(facts).join(" · "))];
}

function probes({ node, health }) {
  const routes = [["/readyz", health.ready], ["/primary", health.primary], ["/replica", health.replica]];
  return routes.slice(0, node.mode === "sentinel" ? 1 : 3).map(([route, refusal]) =>
    html("li", { class: known(refusal) ? "" : "passes", title: refusal }, route, html("b", {}, known(refusal) ? " 503" : " 200")));
}

// ---- Figures. `read` gives null where one does not apply. A graph reaches at least up to `scale`, so that noise stays flat.

const field = (name) => (status) => status.figures[name];
const ifKnown = (value, text) => known(value) && text(value);
const atRisk = (title, name, what) => ({
  title, read: field(`${name}_seconds`), format: duration, scale: 1,
  note: ({ figures }) => `${ifKnown(figures[`${name}_bytes`], bytes) || "writes"} ${what}`,
  tone: (seconds) => (seconds > 10 ? "bad" : seconds > 2 ? "warn" : "plain"),
});

const LOAD = [
  { title: "Commands/s", read: field("operations_per_second"), format: count, scale: 10 },
  { title: "Clients", read: field("clients"), format: count, scale: 5 },
  { title: "Keys", read: field("keys"), format: count, scale: 10 },
  { title: "Memory", read: field("used_memory_bytes"), format: bytes, scale: 1,
    note: ({ figures }) => figures.maxmemory_bytes > 0 && ` of ${bytes(figures.maxmemory_bytes)}` },
  { title: "Cold values", read: field("flex_live_bytes"), format: bytes, scale: 1,
    note: ({ figures }) => ` of ${bytes(figures.flex_live_bytes + figures.flex_room_bytes)}` },
];

// 0 if writes pass, 1 if they wait, and 2 if they fail.
function writesLevel({ node, health, figures }) {
  if (known(health.write)) return 2;
  if (known(figures.writes_delayed)) return 1;
  return !known(health.primary) && node.mode !== "cluster" ? 0 : null;
}

function writesNote({ health, figures }) {
  if (known(health.write)) return `with the error ${health.write.split(" ")[0]}`;
  return ifKnown(figures.writes_delayed, (reason) => `reason: ${reason.replaceAll("_", " ")}`) || "nothing holds them back";
}

const RISKS = [
  atRisk("At risk in a failover", "unreplicated", "not replicated"),
  atRisk("At risk in a power loss", "unsynced", "not synced"),
  { ...atRisk("At risk with this region", "unconfirmed", "in no other region"),
    read: (status) => (presentPeers(status).length ? Math.min(...presentPeers(status).map((it) => it.unconfirmed_seconds)) : null) },
  { title: "Commit lag", read: field("commit_lag_bytes"), format: bytes, scale: 4096, note: () => "not yet on a majority" },
  { title: "Lease", read: field("lease_remaining_seconds"), format: duration, scale: 1, note: () => "left without a majority",
    tone: (seconds) => (seconds > 0 ? "plain" : "bad") },
  { title: "Replica lag", read: (status) => largest(nodesOf(status).map((it) => it.lag_bytes)), format: bytes, scale: 4096,
    note: () => "of the slowest replica" },
  { title: "Fence", read: (status) => (status.node.mode === "sentinel" || known(status.figures.lease_remaining_seconds) ? Number(isFenced(status)) : null),
    format: (on) => (on ? "On" : "Off"), scale: 1, tone: (on) => (on ? "bad" : "plain"),
    note: (status) => (isFenced(status) ? "a primary is cut off" : "holds back no writes") },
  { title: "Writes", read: writesLevel, format: (level) => ["No delay", "Waiting", "Failing"][level], scale: 1,
    tone: (level) => ["plain", "warn", "bad"][level], note: writesNote },
  { title: "Nodes up", read: (status) => nodesOf(status).filter((it) => !isMissing(it)).length, format: count, scale: 1,
    note: (status) => `of ${count(nodesOf(status).length)} known`, tone: (up, status) => (up < nodesOf(status).length ? "warn" : "plain") },
];

function remember(status) {
  const at = performance.now();
  const values = new Map([...LOAD, ...RISKS].map((figure) => [figure, figure.read(status)]));
  state.history = [...state.history.filter((sample) => at - sample.at <= HISTORY_MS), { at, values }];
}

// The runs of samples in which a figure was known and the node answered. A graph has gaps between them.
function runsOf(figure) {
  const runs = [];
  for (const { at, values } of state.history.filter((sample) => known(sample.values.get(figure)))) {
    if (!runs.length || at - runs.at(-1).at(-1).at > TIMEOUT_MS) runs.push([]);
    runs.at(-1).push({ at, value: values.get(figure) });
  }
  return runs;
}

function graph(figure) {
  const runs = runsOf(figure);
  const [start, end] = [state.history[0].at, state.history.at(-1).at];
  const top = Math.max(figure.scale, ...runs.flat().map((sample) => sample.value));
  const x = (sample) => percent(sample.at - start, end - start);
  const line = (run) => run.map((sample) => `${x(sample)},${(84 - 0.74 * percent(sample.value, top)).toFixed(1)}`).join(" ");
  return stretched("graph", runs.map((run) => [
    svg("polygon", { points: `${x(run[0])},100 ${line(run)} ${x(run.at(-1))},100` }),
    svg("polyline", { points: line(run) }),
  ]));
}

const applicable = (figures, status) => figures.filter((figure) => known(figure.read(status)));

function load(status) {
  return applicable(LOAD, status).map((figure) => div("",
    html("dt", {}, figure.title),
    html("dd", {}, figure.format(figure.read(status)), html("small", {}, figure.note?.(status)), graph(figure))));
}

function risks(status) {
  return applicable(RISKS, status).map((figure) => {
    const value = figure.read(status);
    return div(`card figure ${figure.tone?.(value, status) ?? "plain"}`,
      html("h2", {}, figure.title), div("value", figure.format(value)), div("note", figure.note(status)), graph(figure));
  });
}

// ---- Topology

const hostOf = (address) => address.slice(0, address.lastIndexOf(":")).replace(/^\[(.*)\]$/, "$1");
const portOf = (address) => address.slice(address.lastIndexOf(":") + 1);
const shardKey = (shard) => `shard ${shard.name || shard.members[0]?.address}`;
const rangesOf = (shard) => (shard.slots?.match(/\d+(-\d+)?/g) ?? []).map((range) => range.split("-").map(Number)).map(([first, last = first]) => [first, last]);
const slotsTitle = (slots) => (slots ? `Slots ${slots.replaceAll("-", "–").replaceAll(" ", ", ")}` : "No slots");
const shardTitle = (shard) => (known(shard.slots) ? slotsTitle(shard.slots) : shard.name || "Replication");
const nameAndEpoch = (name, epoch) => span("note", present([name, known(epoch) && `epoch ${epoch}`]).join(" · "));

// A node does not know the HTTP ports of others. This guesses that another host uses the same one as this page.
function pageOf(member, shard) {
  const host = hostOf(member.address);
  const own = ownAddress(state.status);
  const isPlain = /^[a-z0-9][a-z0-9.-]*$/i.test(host) || /^[0-9a-f]*:[0-9a-f:.]+$/i.test(host);
  const isHere = member.is_self || [hostOf(own), hostOf(`${location.hostname}:`), "localhost", "127.0.0.1", "::1"].includes(host);
  const sharesHost = shard.members.some((other) => other !== member && hostOf(other.address) === host);
  if (!isPlain || isHere || (sharesHost && portOf(member.address) !== portOf(own))) return null;
  return `${location.protocol}//${host.includes(":") ? `[${host}]` : host}${location.port && `:${location.port}`}/`;
}

function memberCard(member, shard) {
  const address = member.is_self ? withHost(member.address) : member.address;
  const page = pageOf(member, shard);
  const lag = present([ifKnown(member.lag_bytes, bytes), member.lag_seconds >= 1 && duration(member.lag_seconds)]).join(", ");
  const role = member.role === "log" ? "log only" : member.role;
  return html("div", { class: `member ${toneOf(member.state)}${member.is_self ? " self" : ""}`, "data-role": member.role, "data-state": member.state },
    span("mark"),
    div("text",
      html(page ? "a" : "span", { class: "address", href: page, title: address }, address),
      known(member.name) && html("span", { class: "name", title: member.name }, member.name),
      span("note", role, " · ", span("state", member.state), lag && member.role !== "primary" && ` · lag ${lag}`)),
    member.is_self && span("tag", "this node"));
}

// The followers have rows of equal height, so each curve ends at the middle of one.
function links(primary, followers) {
  return stretched("links", followers.map((member, index) => {
    const y = percent(index + 0.5, followers.length);
    const isBroken = !primary || isMissing(primary) || isMissing(member) || member.role === "primary";
    return svg("path", { class: isBroken ? "broken" : toneOf(member.state), d: `M0 50C55 50 45 ${y} 100 ${y}` });
  }));
}

function shardCard(shard) {
  const primary = primaryOf(shard);
  const sentinels = shard.members.filter((member) => member.role === "sentinel");
  const followers = shard.members.filter((member) => member !== primary && member.role !== "sentinel");
  const list = (classes, members) => html("ul", { class: classes }, members.map((member) => html("li", {}, memberCard(member, shard))));
  return html("article", { class: "card shard", "data-key": shardKey(shard) },
    div("title", html("h3", { title: shardTitle(shard) }, shardTitle(shard)), shard.is_fenced && badge("bad", "fenced"),
      nameAndEpoch(known(shard.slots) && shard.name, shard.epoch)),
    div("tree",
      primary ? memberCard(primary, shard) : div("member vacant bad", "No primary is known"),
      followers.length ? [links(primary, followers), list("followers", followers)] : span("note alone", "No replicas")),
    sentinels.length > 0 && list("sentinels", sentinels));
}

function slotMap(shards) {
  const ranges = shards.flatMap((shard) => rangesOf(shard).map(([first, last]) => ({ first, size: last - first + 1, shard })));
  const assigned = ranges.reduce((sum, range) => sum + range.size, 0);
  // One path for each shard, since a cluster may have thousands of ranges.
  const outline = (shard) => rangesOf(shard).map(([first, last]) => `M${first} 0H${last + 1}V1H${first}z`).join("");
  const paths = shards.map((shard, index) => svg("path", { class: `${shardTone(shard)} shade-${index % 3}`, d: outline(shard) }));
  return div("slots",
    svg("svg", { viewBox: `0 0 ${SLOTS} 1`, preserveAspectRatio: "none", "aria-hidden": true }, paths),
    span("note", assigned === SLOTS ? "All 16,384 slots have an owner" : `${plural(SLOTS - assigned, "slot")} without an owner`));
}

function shardCell(shard, isDrawn) {
  const members = shard.members.filter((member) => member.role !== "sentinel");
  const label = `${shardTitle(shard)}: ${members.map((it) => `${it.role} ${it.address} ${it.state}`).join(", ")}`;
  return html("button", { type: "button", class: `cell ${shardTone(shard)}`, "data-key": shardKey(shard), "aria-pressed": isDrawn, "aria-label": label, title: label },
    span("label", known(shard.slots) ? rangesOf(shard)[0]?.[0] ?? "none" : shard.name),
    span("marks", members.slice(0, 4).map((it) => html("span", { class: toneOf(it.state), "data-role": it.role, "data-state": it.state }, span("mark")))));
}

// A number is a slot or a port. Other words are looked for in names and addresses.
function matches(shard, word) {
  if (/^\d+$/.test(word) && shard.slots) {
    return rangesOf(shard).some(([first, last]) => first <= word && word <= last) || shard.members.some((it) => portOf(it.address) === word);
  }
  return [shard.name, ...shard.members.flatMap((it) => [it.address, it.name])].some((text) => text?.toLowerCase().includes(word));
}

// The shard that was clicked, then those in trouble, then this node's.
function drawnOf(shards) {
  const ranks = [
    (shard) => shardKey(shard) === state.chosen,
    (shard) => shardTone(shard) === "bad",
    (shard) => shardTone(shard) === "warn",
    (shard) => shard.members.some((member) => member.is_self && member.role !== "sentinel"),
  ];
  const drawn = [...new Set(ranks.flatMap((rank) => shards.filter(rank)))];
  return shards.length <= DRAWN_SHARDS ? shards : drawn.length ? drawn.slice(0, DRAWN_SHARDS) : shards.slice(0, 1);
}

function topology({ node, shards }) {
  const isLarge = shards.length > DRAWN_SHARDS;
  const word = isLarge ? byId("search").value.trim().toLowerCase() : "";
  const found = shards.filter((shard) => !word || matches(shard, word));
  const drawn = drawnOf(found);
  const cells = isLarge && found.length > 0 && div("cells", found.map((shard) => shardCell(shard, drawn.includes(shard))));
  const overview = present([hasSlots(node) && slotMap(shards), cells]);
  return [
    overview.length > 0 && html("div", { class: "card overview", "data-key": "overview" }, overview),
    drawn.map(shardCard),
    !found.length && div("card empty", word ? "Nothing matches." : "This node knows no servers yet."),
  ];
}

function census(status) {
  const shards = status.shards.length > 1 && plural(status.shards.length, hasSlots(status.node) ? "shard" : "group");
  return present([shards, plural(nodesOf(status).length, "node")]).join(", ");
}

// ---- Problems, work and migrations

const problems = (status) => status.problems.length > 0 && html("ul", { class: "card" }, status.problems.map((text) => html("li", {}, capital(text))));

function peers(status) {
  const row = (peer) => html("li", {}, span("", peer.name),
    span("note", peer.state === "removed" ? "no longer a member" : `lag ${duration(peer.lag_seconds)} · unconfirmed ${duration(peer.unconfirmed_seconds)}`),
    badge(toneOf(peer.state), peer.state));
  return status.peers.length > 0 && [heading("Other regions"), html("ul", { class: "card rows" }, status.peers.map(row))];
}

function work(status) {
  const row = (job) => html("li", {}, span("", capital(job.name)),
    html("progress", { max: 100, value: job.percent, "aria-label": job.name }),
    span("note", known(job.percent) ? `${Math.floor(job.percent)} %` : "running"));
  return status.work.length > 0 && [heading("In progress"), html("ul", { class: "card rows" }, status.work.map(row))];
}

// Neighbouring slots that go the same way make one row.
function migrationRanges(migrations) {
  const ranges = [];
  for (const { slot, direction, peer } of [...migrations].sort((a, b) => a.slot - b.slot)) {
    const last = ranges.at(-1);
    if (last?.last === slot - 1 && last.direction === direction && last.peer === peer) last.last = slot;
    else ranges.push({ first: slot, last: slot, direction, peer });
  }
  return ranges;
}

function migrations(status) {
  const ranges = [...status.moves, ...migrationRanges(status.migrations)];
  const row = ({ first, last, direction, peer, state: stage }) => html("li", {},
    span("", first === last ? `Slot ${first}` : `Slots ${first}–${last}`),
    span("note", direction === "importing" ? "importing from " : "migrating to ", span("address", peer), stage && `, ${stage}`));
  const more = ranges.length > LISTED_MIGRATIONS && html("li", { class: "note" }, `and ${ranges.length - LISTED_MIGRATIONS} more`);
  return ranges.length > 0 && [
    heading("Migrations", plural(ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0), "slot")),
    html("ul", { class: "card rows" }, ranges.slice(0, LISTED_MIGRATIONS).map(row), more),
  ];
}

// ---- Failovers

function loss({ result, lost_bytes_max: lost }) {
  if (result !== "done") return null;
  if (!known(lost)) return badge("plain", "loss not known");
  return lost === 0 ? badge("good", "nothing lost") : badge("bad", `up to ${bytes(lost)} lost`);
}

function stages(failover, now) {
  const endOf = (stage) => stage.ended_ms ?? failover.ended_ms ?? now;
  const start = Math.min(failover.started_ms, ...failover.stages.map((stage) => stage.started_ms));
  const width = Math.max(endOf(failover), ...failover.stages.map(endOf)) - start;
  return html("ol", { class: "stages", "aria-label": "Stages" }, failover.stages.map((stage, index) => {
    const ms = endOf(stage) - stage.started_ms;
    const place = `left: ${percent(stage.started_ms - start, width)}%; width: ${percent(ms, width)}%`;
    return html("li", {}, span("stage", capital(stage.name)),
      span("track", html("span", { class: `stage-${Math.min(index, 3)}`, style: place })),
      span("note", ms > 0 ? duration(ms / 1000) : "< 1 ms"));
  }));
}

// The times in a line are shown in the reader's zone, like all others. One at its beginning gets a column.
function reportLine(line) {
  const time = (text) => html("time", { datetime: text, title: text }, clock(text, 3));
  const parts = line.split(/(\d{4}-\d\d-\d\dT[\d:.]+Z)/).map((text, index) => (index % 2 ? time(text) : text));
  return html("li", {}, parts[0] === "" ? [parts[1], span("", parts.slice(2))] : span("", parts));
}

function report(failover, isOpen) {
  const lines = (failover.report ?? "").split("\n").filter((line) => line.trim());
  return html("details", { open: isOpen ? "" : null }, html("summary", {}, "Report"),
    html("ul", {}, lines.map(reportLine)),
    failover.trace_id && html("p", { class: "note" }, "Trace ", span("address", failover.trace_id)));
}

function failoverItem(failover, now, isLatest) {
  const { shard, epoch, result, from, to, started_ms, ended_ms } = failover;
  const took = duration(((ended_ms ?? now) - started_ms) / 1000);
  const outcome = { done: `Done in ${took}`, aborted: `Given up after ${took}`, running: `Running for ${took}` }[result] ?? result;
  const start = new Date(started_ms);
  return html("li", { class: toneOf(result), "data-key": `${shard} ${started_ms}`, "data-result": result },
    div("when", html("time", { datetime: start.toISOString(), title: start.toUTCString() }, clock(started_ms)), span("note", ago(started_ms, now))),
    html("article", { class: "card" },
      div("title", html("h3", {}, outcome), loss(failover), nameAndEpoch(shard, epoch)),
      (from || to) && html("p", { class: "change" }, from && ["from ", span("address", from)], to && [" to ", span("address", to)]),
      stages(failover, now),
      report(failover, isLatest)));
}

function failovers(status) {
  if (!status.failovers.length) return div("card empty", "This node has seen no failover.");
  const latestFirst = [...status.failovers].reverse();
  return html("ol", { class: "timeline" }, latestFirst.map((failover, index) => failoverItem(failover, status.node.time_ms, index === 0)));
}

// ---- Polling

function draw() {
  const { status } = state;
  drawHeader();
  if (!status) return;
  const parts = { identity, probes, load, problems, figures: risks, census, topology, peers, work, migrations, failovers };
  for (const [id, part] of Object.entries(parts)) update(byId(id), part(status));
  byId("search").hidden = status.shards.length <= DRAWN_SHARDS;
  document.querySelector("main").hidden = false;
}

const SILENCE = { verdict: "This node does not answer", explanation: "The page keeps asking." };
// Each further attempt would open the browser's dialog again, and add to the node's ACL LOG.
const NO_PASSWORD = { verdict: "This node asks for a password", explanation: "Log in, or reload the page.", isFinal: true };

// `fetch` refuses an address with a password, which a relative one would inherit from the page's.
const fetchStatus = (options) => fetch(new URL("status.json", location.origin + location.pathname), { cache: "no-store", ...options });

// A request also hangs while the browser asks for a password, and giving it up would close that dialog.
async function onDelay(request) {
  const probe = await fetchStatus({ credentials: "omit", signal: AbortSignal.timeout(POLL_MS) }).catch(() => null);
  if (probe?.status !== 401) request.abort();
  else if (!request.signal.aborted) show({ failure: NO_PASSWORD });
}

async function ask(signal) {
  const response = await fetchStatus({ signal });
  if (response.ok) return { status: await response.json() };
  if (response.status === 401) return { failure: NO_PASSWORD };
  const explanation = `It answers ${response.status}: ${(await response.text()).trim().slice(0, 200).replace(/\.$/, "")}.`;
  return { failure: { verdict: "This node refuses to tell its status", explanation } };
}

async function poll() {
  const request = new AbortController();
  const timer = setTimeout(onDelay, TIMEOUT_MS, request);
  const answer = await ask(request.signal).catch(() => ({ failure: SILENCE }));
  clearTimeout(timer);
  request.abort();
  if (!answer.failure?.isFinal) setTimeout(poll, POLL_MS);
  show(answer);
}

function show({ status, failure }) {
  Object.assign(state, { failure }, status && { status, answeredAt: Date.now() });
  if (status) remember(status);
  draw();
}

function switchTheme() {
  const root = document.documentElement;
  const isDark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = isDark ? "light" : "dark";
}

function chooseShard(event) {
  const cell = event.target.closest(".cell");
  if (!cell) return;
  state.chosen = cell.dataset.key;
  draw();
  document.querySelector(".shard").scrollIntoView({ block: "nearest" });
}

byId("theme").addEventListener("click", switchTheme);
byId("search").addEventListener("input", draw);
byId("topology").addEventListener("click", chooseShard);
poll();

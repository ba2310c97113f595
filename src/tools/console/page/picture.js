// The picture of one shard: sentinels above, the primary in the middle, replicas below.
// A node keeps its element from poll to poll, so that it is seen to move when its role changes.

import { byAddress, fields, read } from "./api.js";
import { badge, fill, h, meter, svg } from "./dom.js";
import { membersOf, roleOf, sourceOf, stateOf } from "./nodes.js";
import { counted, size, sum } from "./units.js";

/** @import {Member, Shard} from "./nodes.js" */
/** @typedef {{x: number, top: number, height: number, width: number}} Place `x` is its middle. It and `width` are in per cent. */

const [SERVER_PX, SENTINEL_PX, GAP_PX, COLUMN_PX] = [92, 68, 44, 150];

export class Picture {
  /** @type {Map<string, Box>} */
  boxes = new Map();
  title = h("div", "bar");
  links = svg("svg", { class: "links", preserveAspectRatio: "none", "aria-hidden": true });
  stage = h("div", "picture", this.links);
  element = h("section", "card shard stack", this.title, this.stage);

  /** @param {Shard} shard @param {string} name */
  show(shard, name) {
    const places = layOut(shard, Math.max(2, Math.floor(this.stage.clientWidth / COLUMN_PX)));
    const heightPx = Math.max(1, ...[...places.values()].map((it) => it.top + it.height));
    fill(this.title, h("h2", "grow", name), slotsText(shard));
    this.stage.style.height = `${heightPx}px`;
    this.links.setAttribute("viewBox", `0 0 100 ${heightPx}`);
    fill(this.links, membersOf(shard).map((node) => link(node, shard, places)));
    this.showBoxes(shard, places);
  }

  /** @param {Shard} shard @param {Map<Member, Place>} places */
  showBoxes(shard, places) {
    const before = this.boxes;
    this.boxes = new Map(membersOf(shard).map((it) => [it.address, before.get(it.address) ?? new Box(this.stage)]));
    for (const [address, box] of before) if (!this.boxes.has(address)) box.element.remove();
    for (const [node, place] of places) this.boxes.get(node.address)?.show(node, shard, place);
  }
}

class Box {
  id = "";
  address = h("a", { class: "address", target: "_blank", rel: "noreferrer" });
  body = h("div");
  element = h("div", {}, this.address, this.body);

  /** @param {Element} stage */
  constructor(stage) {
    stage.append(this.element);
  }

  /** @param {Member} node @param {Shard} shard @param {Place} place */
  show(node, shard, { x, top, height, width }) {
    const [role, state] = [roleOf(node, shard), stateOf(node, shard)];
    Object.assign(this.element, { className: `node ${state.tone}`, title: `${node.address}: ${node.failure ?? node.product}` });
    Object.assign(this.element.style, { left: `${x}%`, top: `${top}px`, height: `${height}px`, width: `calc(${width}% - 10px)` });
    this.element.dataset.role = role;
    fill(this.address, node.address);
    fill(this.body, h("p", "state", badge(role, ""), h("span", {}, state.detail ?? state.text)), role !== "sentinel" && contents(node));
    if (this.id !== node.id) this.linkToStatusPage(node).catch(() => {});
    this.id = node.id;
  }

  /** Only a plain host name and a number go into the URL. @param {Member} node */
  async linkToStatusPage(node) {
    const host = node.address.match(/^([\w.-]+|\[[0-9a-f:]+\]):\d+$/i)?.[1];
    this.address.removeAttribute("href");
    if (!host || !node.info.seawall_version || node.role === "sentinel") return;
    const config = fields(await read(["CONFIG", "GET", "http-port", "http-tls"], { db: 0, node: node.id }));
    const [port, scheme] = [Number(config.get("http-port")), config.get("http-tls") === "yes" ? "https" : "http"];
    if (port > 0) Object.assign(this.address, { href: `${scheme}://${host}:${port}/`, title: `The status page of ${node.address}` });
  }
}

/** @param {Member} node */
function contents({ info, keys, failure }) {
  if (failure) return h("p", "note", failure);
  const limitBytes = Number(info.maxmemory);
  const text = `${counted(sum(Object.values(keys), Number), "key")} · ${size(info.used_memory ?? 0)}`;
  return [h("p", "note", text, limitBytes > 0 && ` of ${size(limitBytes)}`), limitBytes > 0 && meter(Number(info.used_memory) / limitBytes)];
}

/** @param {Shard} shard */
function slotsText({ slots }) {
  const text = slots.length === 1 ? `slots ${slots[0].join("–")}` : counted(sum(slots, ([first, last]) => last - first + 1), "slot");
  return slots.length > 0 && h("span", "note", text);
}

/** The primary's row stays while it is empty. @param {Shard} shard @param {number} columns */
function layOut(shard, columns) {
  const rowsOf = (/** @type {Member[]} */ all) => [...Map.groupBy(all.toSorted(byAddress), (_, at) => Math.floor(at / columns)).values()];
  /** @type {Map<Member, Place>} */
  const places = new Map();
  let top = 0;
  for (const row of [...rowsOf(shard.sentinels), shard.primary ? [shard.primary] : [], ...rowsOf(shard.replicas)]) {
    const [height, width] = [shard.sentinels.includes(row[0]) ? SENTINEL_PX : SERVER_PX, 100 / row.length];
    for (const [at, node] of row.entries()) places.set(node, { x: (at + 0.5) * width, top, height, width });
    top += height + GAP_PX;
  }
  return places;
}

/** @param {Member} node @param {Shard} shard @param {Map<Member, Place>} places */
function link(node, shard, places) {
  const ends = [sourceOf(node, shard), node].flatMap((it) => (it && places.get(it)) ?? []);
  if (ends.length < 2) return null;
  const [upper, lower] = ends.sort((one, other) => one.top - other.top);
  const [from, to] = upper.top === lower.top ? [upper.top + SERVER_PX / 2, upper.top + SERVER_PX / 2] : [upper.top + upper.height, lower.top];
  const d = `M${upper.x} ${from}C${upper.x} ${(from + 3 * to) / 4} ${lower.x} ${(3 * from + to) / 4} ${lower.x} ${to}`;
  return svg("path", { d, class: stateOf(node, shard).tone, "data-role": roleOf(node, shard) });
}

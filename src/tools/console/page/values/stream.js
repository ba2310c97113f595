// A stream: its entries, its consumer groups, and their pending entries.

import { fields, list, pairs } from "../api.js";
import { bar, branch, button, data, empty, growing, h, load, ROWS_MAX, table, tabs } from "../dom.js";
import { cell } from "../reply.js";
import { count, counted, duration, time } from "../units.js";
import { sliceOf } from "./collections.js";
import { showElements } from "./elements.js";

/** @import {Reply} from "../api.js" */
/** @import {Bytes} from "../bytes.js" */
/** @import {Collection} from "./elements.js" */
/** @import {Key} from "./key.js" */

/** The newest come first. Entries cannot change, so there is no edit. @type {Collection} */
export const ENTRIES = {
  noun: ["entry", "entries"],
  columns: ["ID", "Fields"],
  length: (key) => key.read("XLEN"),
  async range(key, cursor, limit) {
    const [command, first, last] = key.view.isReversed ? ["XRANGE", "-", "+"] : ["XREVRANGE", "+", "-"];
    return sliceOf(list(await key.read(command, cursor || first, last, "COUNT", limit + 1)).map(list), limit, ([id]) => id);
  },
  cells: ([id, content]) => [[data(id), h("p", "note", time(String(id).split("-")[0]))], fieldsView(pairs(content))],
  add: (key) => ({
    fields: [{ name: "Field" }, { name: "Value", isLong: true }],
    save: ([field, value]) => key.change([], key.command("XADD", "*", field, value)),
  }),
  async remove(key, [id]) {
    const [removed] = await key.write([], key.command("XDEL", id)).finally(key.onChange);
    if (removed === 0n) throw new Error("This entry has been removed already.");
  },
};

/** @param {Reply[][]} all */
const fieldsView = (all) => h("dl", "facts", growing(all.length, (at) => h("div", {}, h("dt", {}, data(all[at][0])), h("dd", {}, cell(all[at][1])))));

/** @param {Key} key */
export const showStream = (key) => tabs({ Entries: () => showElements(ENTRIES)(key), "Consumer groups": () => groupsView(key) }, key.view);

/** @param {Key} key */
async function groupsView(key) {
  const groups = list(await key.read("XINFO GROUPS")).map(fields);
  return groups.length > 0 ? growing(groups.length, (at) => groupView(key, groups[at], at === 0)) : empty("This stream has no consumer groups.");
}

/** @param {Key} key @param {Map<string, Reply>} group @param {boolean} isOpen */
function groupView(key, group, isOpen) {
  const [name, lag] = [String(group.get("name")), group.get("lag") ?? "unknown"];
  const text = `${counted(group.get("consumers"), "consumer")} · ${count(group.get("pending"))} pending · lag ${lag} · delivered up to ${group.get("last-delivered-id")}`;
  const content = () => h("div", "stack", load(h("div"), () => consumersView(key, name)), showPending(h("div", "stack"), key, name, "-"));
  return branch([h("strong", {}, data(name)), h("span", "note", text)], content, isOpen);
}

/** @param {Key} key @param {Bytes} group */
async function consumersView(key, group) {
  const consumers = list(await key.read("XINFO CONSUMERS", group)).map(fields);
  const rows = consumers.map((it) => [data(it.get("name")), count(it.get("pending")), duration(it.get("idle"))]);
  return table(["Consumer", "Pending", "Idle for"], rows, "No consumer has read yet.");
}

/** @param {HTMLElement} element @param {Key} key @param {Bytes} group @param {string} firstId @returns {HTMLElement} */
function showPending(element, key, group, firstId) {
  return load(element, async () => {
    const { rows, next } = sliceOf(list(await key.read("XPENDING", group, firstId, "+", ROWS_MAX + 1)).map(list), ROWS_MAX, ([id]) => id);
    const cells = rows.map(([id, consumer, idleMs, deliveries]) => [data(id), data(consumer), duration(idleMs), count(deliveries)]);
    const more = next && bar(button("Next", () => showPending(element, key, group, next)));
    return [table(["Pending entry", "Consumer", "Waits for", "Deliveries"], cells, "No entry is pending."), more];
  });
}

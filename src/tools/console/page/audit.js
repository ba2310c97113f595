// The newest records of the audit logs of all nodes.

import { Cut, inspect, list, Problem, servers } from "./api.js";
import { decoded, utf8 } from "./bytes.js";
import { showDialog } from "./dialog.js";
import { badge, bar, button, data, fill, h, iconButton, input, load, options, ROWS_MAX, reload, table } from "./dom.js";
import { gather } from "./gather.js";
import { stringView } from "./string-view.js";
import { count, counted, time } from "./units.js";

/** @import {Reply, Server} from "./api.js" */
/** @typedef {{line: string, text: string, unixMs: number, fields: Record<string, unknown>}} AuditRecord */

/** @type {Record<string, string>} */
const TONES = { login: "faint", denied: "bad", admin: "warn", write: "busy", read: "good", dropped: "bad", start: "faint", stop: "faint" };
const LACKING = "This server lacks the command AUDIT RECENT. Only Seawall has an audit log, and older versions only write it to a file.";

export class AuditPage {
  /** @type {{row: AuditRecord, node: Server}[]} */
  records = [];
  filter = input("Filter records", { type: "search", class: "grow", placeholder: "Part of a user, command, key or address" });
  event = h("select", { "aria-label": "Event" }, options([["", "All events"], ...Object.keys(TONES).map((it) => [it, it])]));
  body = h("div", "stack");
  element = h("section", "card stack audit", bar(h("h1", {}, "Audit log"), this.filter, this.event, iconButton("reload", "Reload", () => this.show())), this.body);

  constructor() {
    const narrow = () => fill(this.body.querySelector(".rows") ?? h("div"), this.table());
    this.filter.oninput = narrow;
    this.event.onchange = narrow;
  }

  show() {
    load(this.body, () => this.view());
  }

  refresh() {
    return reload(this.body, () => this.view());
  }

  async view() {
    const { rows, errors } = await gather(await servers(), recordsOf, (reply) => list(reply).map(parsed));
    this.records = rows.sort((one, other) => other.row.unixMs - one.row.unixMs);
    return [errors, h("div", "stack rows", this.table())];
  }

  table() {
    const [text, event] = [this.filter.value.toLowerCase(), this.event.value];
    const found = this.records.filter(({ row, node }) => (!event || row.fields.event === event) && `${row.text} ${node.address}`.includes(text));
    const cells = found.map(({ row, node }, at) => (at < ROWS_MAX ? [...recordCells(row), node.address] : []));
    const note = `${count(found.length)} of the newest ${counted(this.records.length, "record")}. Older ones are in the nodes' files.`;
    return [h("p", "note", note), table(["Time", "Event", "User", "Command", "Keys and arguments", "Result", "Client", "Node"], cells, "No record matches.")];
  }
}

/** @param {Server} node */
const recordsOf = (node) => inspect("audit", ["AUDIT", "RECENT"], node).catch((error) => Promise.reject(error.kind === "lacking" ? new Problem(LACKING) : error));

/** A line that is cut or damaged is kept, without fields. @param {Reply} reply @returns {AuditRecord} */
function parsed(reply) {
  const line = reply instanceof Cut ? reply.start : String(reply);
  const record = { line, text: decoded(line).toLowerCase(), unixMs: 0, fields: {} };
  try {
    const fields = { ...JSON.parse(decoded(line)) };
    return { ...record, fields, unixMs: Date.parse(fields.time) || 0 };
  } catch {
    return record;
  }
}

/** @param {unknown[]} values */
const shown = (...values) => data(utf8(values.flat().filter((it) => it !== undefined && it !== "").join(" ")) || null);

/** @param {AuditRecord} record */
function recordCells({ line, unixMs, fields: it }) {
  const open = button(unixMs ? time(unixMs) : "Show", () => showDialog("Record", (close) => stringView(line, close)), "link");
  const subject = shown(it.keys, it.more_keys ? `and ${it.more_keys} more` : "", it.args, it.reason === "channel" ? it.object : "");
  const result = [shown(it.result, it.reason), Number(it.count) > 0 && h("span", "note", ` × ${count(it.count)}`)];
  const tone = Object.hasOwn(TONES, String(it.event)) ? TONES[String(it.event)] : "faint";
  return [open, badge(shown(it.event), tone), shown(it.user), shown(it.command), subject, result, shown(it.address)];
}

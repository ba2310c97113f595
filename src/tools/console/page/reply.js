// Shows strings and whole replies.

import { Cut, pairs } from "./api.js";
import { hexDump } from "./bytes.js";
import { showDialog } from "./dialog.js";
import { bar, button, CELL_BYTES_MAX, data, h, problem, table, tabs } from "./dom.js";
import { indented, isDocument } from "./json-text.js";
import { size } from "./units.js";

/** @import {Reply} from "./api.js" */
/** @import {Child} from "./dom.js" */

export const SHOWN_BYTES_MAX = 65536;

/** @param {Reply} text */
export const block = (text) => h("pre", {}, data(text, Infinity, true));

/** A string as JSON, as text or in hexadecimal. @param {string | Cut} value @param {{tab?: string}} state */
export function stringView(value, state = {}) {
  const bytes = value instanceof Cut ? value.start : value;
  const views = { Text: () => block(value), Hex: () => h("pre", "hex", hexDump(bytes)) };
  const part = value instanceof Cut && problem(`The first ${size(bytes.length)} of ${size(value.length)} are shown, so it cannot be edited here.`, "warn");
  return [part, tabs(isDocument(bytes) ? { JSON: () => block(indented(bytes)), ...views } : views, state)];
}

/** The start of a string, with a button for the rest. @param {Reply | undefined} value @returns {Child} */
export function cell(value) {
  const isLong = value instanceof Cut || (typeof value === "string" && value.length > CELL_BYTES_MAX);
  if (!isLong) return Array.isArray(value) ? replyView(value) : data(value);
  const shown = typeof value === "string" && value.length > SHOWN_BYTES_MAX ? new Cut(value.slice(0, SHOWN_BYTES_MAX), value.length) : value;
  const open = () => showDialog("Value", (close) => [stringView(shown), bar(button("Close", close))]);
  return [data(value), button(`Show (${size(value.length)})`, open, "link")];
}

/** In the manner of redis-cli. @param {Reply} reply @returns {Child} */
export function replyView(reply) {
  if (reply instanceof Error) return problem(reply);
  if (reply === null) return h("span", "note", "(nil)");
  if (typeof reply === "bigint") return h("span", "number", `(integer) ${reply}`);
  if (!Array.isArray(reply)) return cell(reply);
  return reply.length === 0 ? h("span", "note", "(empty array)") : h("ol", "reply", reply.map((it) => h("li", {}, h("div", {}, replyView(it)))));
}

/** The reply of a command such as BF.INFO. @param {Reply} reply */
export const infoTable = (reply) => table(["Property", "Value"], pairs(reply).map((pair) => pair.map(cell)));

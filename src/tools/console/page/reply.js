// Shows strings and whole replies.

import { Cut, pairs } from "./api.js";
import { showDialog } from "./dialog.js";
import { button, CELL_BYTES_MAX, data, h, problem, table } from "./dom.js";
import { mayBeEncoded, stringView } from "./string-view.js";
import { size } from "./units.js";

/** @import {Reply} from "./api.js" */
/** @import {Child} from "./dom.js" */

export const SHOWN_BYTES_MAX = 65536;

/** @param {Reply} text */
export const block = (text) => h("pre", {}, data(text, Infinity, true));

/** The start of a string, with a button for the rest or for its decoding. @param {Reply | undefined} value @returns {Child} */
export function cell(value) {
  const hasMore = value instanceof Cut || (typeof value === "string" && (value.length > CELL_BYTES_MAX || mayBeEncoded(value)));
  if (!hasMore) return Array.isArray(value) ? replyView(value) : data(value);
  return [data(value), button(`Show (${size(value.length)})`, () => showDialog("Value", (close) => stringView(value, close)), "link")];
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

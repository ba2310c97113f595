// Takes JSON apart as text. JSON.parse would round large numbers and reorder names, and an edit would write that back.

import { decoded } from "./bytes.js";

/** @import {Bytes} from "./bytes.js" */

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\]|\{\}|[[\]{},:]|[^[\]{},:" \t\r\n]+/gs;
/** Without a bound, the indentation of a deep document would grow with the square of its size. */
const INDENTS_MAX = 32;
/** A document with more lines stays as it is. A few compressed kilobytes could otherwise fill the tab's memory. */
const SEPARATORS_MAX = 250000;

/** @param {Bytes} token */
const depthChange = (token) => Number(token === "[" || token === "{") - Number(token === "]" || token === "}");

/** Whether it is a valid object or array. @param {Bytes} bytes */
export function isDocument(bytes) {
  try {
    return /^\s*[[{]/.test(bytes) && Boolean(JSON.parse(decoded(bytes)));
  } catch {
    return false;
  }
}

/** Throws unless it is one value, so that it can stand within another. @param {Bytes} json */
export function checkedValue(json) {
  JSON.parse(decoded(json));
  return json;
}

/** The inverse of `members`. @param {Bytes} original It tells whether this is an array. @param {{name: Bytes, json: Bytes}[]} all @returns {Bytes} */
export function joined(original, all) {
  return original[0] === "[" ? `[${all.map((it) => it.json).join(",")}]` : `{${all.map((it) => `${it.name}:${it.json}`).join(",")}}`;
}

/** @param {Bytes} json @returns {Bytes} */
export function indented(json) {
  if (json.split(/[,[{]/, SEPARATORS_MAX + 1).length > SEPARATORS_MAX) return json;
  let depth = 0;
  const spaced = (/** @type {Bytes} */ token) => {
    depth += depthChange(token);
    const newLine = `\n${"  ".repeat(Math.min(depth, INDENTS_MAX))}`;
    if (depthChange(token) < 0) return newLine + token;
    return token + (depthChange(token) > 0 || token === "," ? newLine : token === ":" ? " " : "");
  };
  return (json.match(TOKEN) ?? []).map(spaced).join("");
}

/** What a compact object or array holds directly. A name has its quotes, or is an index. @param {Bytes} json */
export function members(json) {
  /** @type {{name: Bytes, json: Bytes}[]} */
  const all = [];
  let [depth, start, name] = [0, 1, ""];
  for (const { 0: token, index } of json.matchAll(TOKEN)) {
    if (depth === 1 && [",", ":", "]", "}"].includes(token)) {
      if (token === ":") name = json.slice(start, index);
      else all.push({ name: name || String(all.length), json: json.slice(start, index) });
      start = index + 1;
    }
    depth += depthChange(token);
  }
  return all;
}

// A string: decoded, as JSON, as text or in hexadecimal, a part at a time.

import { Cut, call, LOADED_BYTES_MAX } from "./api.js";
import { hexDump, needsEscapes, toArray } from "./bytes.js";
import { badge, bar, button, data, fill, h, load, problem, refill, saveFile, tabs } from "./dom.js";
import { indented, isDocument } from "./json-text.js";
import { size } from "./units.js";

/** @import {Bytes} from "./bytes.js" */
/** @import {Child} from "./dom.js" */
/** @typedef {{tab?: string, parts?: Record<string, number>}} State The chosen view, and the part that each shows. */
/** @typedef {{formats: string[], content: string | null, problem: string | null}} Decoded */

/** A browser takes seconds to lay out much more, if it is full of escapes. */
const PART_BYTES = 2 ** 17;
/** How PHP's format and the oldest of Pickle begin. All other formats begin with bytes that are not text. */
const TEXT_FORMATS = /^(N;|[aOCEsidb]:[^\n]{1,30}?[:;]|\((.?p0\n|[IV(].*\n)|c[\w.]+\n\w+\n|V.*\np0\n)/;
const SAMPLED_BYTES = 200;

/** Whether it is worth asking the console to decode it. @param {Bytes} bytes */
export function mayBeEncoded(bytes) {
  const start = bytes.slice(0, boundary(bytes, SAMPLED_BYTES)).replaceAll("\r\n", "\n");
  return TEXT_FORMATS.test(start) || needsEscapes(start);
}

/** The last place up to `at` that is not within a character. @param {Bytes} bytes @param {number} at */
function boundary(bytes, at) {
  return at >= bytes.length ? at : at - (bytes.slice(Math.max(0, at - 3), at + 1).match(/[\xc2-\xf4]([\x80-\xbf]{1,3})$/)?.[1].length ?? 0);
}

/** @param {Bytes} bytes @param {State} state */
export async function wholeView(bytes, state) {
  const decoded = mayBeEncoded(bytes) ? /** @type {Decoded} */ (await call("decode", { bytes: btoa(bytes) })) : null;
  if (decoded?.formats.length) return tabs({ Decoded: () => decodedView(decoded, state), ...rawViews(bytes, state) }, state);
  return tabs({ ...(isDocument(bytes) ? { JSON: () => textView(indented(bytes), state) } : {}), ...rawViews(bytes, state) }, state);
}

/** @param {Cut} value @param {State} state @param {() => unknown} loadAll */
export function startView(value, state, loadAll) {
  const rest = value.load ? "Load all of it to format, decode or edit it." : value.length > LOADED_BYTES_MAX ? `The console loads at most ${size(LOADED_BYTES_MAX)}.` : "";
  const note = problem(`The first ${size(value.start.length)} of ${size(value.length)} are shown. ${rest}`, "warn grow");
  return [bar(note, value.load && button("Load all", loadAll, "primary")), tabs(rawViews(value.start.replace(/[\xc2-\xf4][\x80-\xbf]{0,3}$/, ""), state), state)];
}

/** For a dialog. @param {Bytes | Cut} value @param {() => void} close */
export function stringView(value, close) {
  const [element, actions] = [h("div", "stack"), h("span", "grow")];
  const show = (/** @type {Bytes} */ bytes) => {
    fill(actions, button("Download", () => saveFile("value", [toArray(bytes)])));
    load(element, () => wholeView(bytes, {}));
  };
  if (value instanceof Cut) fill(element, startView(value, {}, () => value.load?.().then(show, (error) => element.prepend(problem(error)))));
  else show(value);
  return [element, bar(actions, button("Close", close))];
}

/** @param {Bytes} bytes @param {State} state */
const rawViews = (bytes, state) => ({ Text: () => textView(bytes, state), Hex: () => inParts(bytes.length, state, (from, to) => h("pre", "hex", hexDump(bytes.slice(from, to), from))) });

/** @param {Decoded} decoded @param {State} state */
function decodedView({ formats, content, problem: why }, state) {
  const bytes = content === null ? null : atob(content);
  const path = bar(formats.map((it, at) => [at > 0 && h("span", "note", "→"), badge(it, "busy")]), h("span", "note", "Read-only. Nothing in it was run."));
  return [h("div", "formats", path), why && problem(why, "warn"), bytes !== null && textView(isDocument(bytes) ? indented(bytes) : bytes, state)];
}

/** @param {Bytes} bytes @param {State} state */
export const textView = (bytes, state) => inParts(bytes.length, state, (from, to) => h("pre", {}, data(bytes.slice(boundary(bytes, from), boundary(bytes, to)), Infinity, true)));

/** @param {number} length @param {State} state @param {(from: number, to: number) => Child} view @returns {Child} */
function inParts(length, state, view) {
  const [count, element, tab] = [Math.ceil(length / PART_BYTES), h("div", "stack"), state.tab ?? ""];
  /** @param {number} at @returns {HTMLElement} */
  const show = (at) => {
    state.parts = { ...state.parts, [tab]: at };
    const steps = Object.entries({ First: 0, Previous: at - 1, Next: at + 1, Last: count - 1 });
    const buttons = steps.map(([name, to]) => button(name, () => show(to), { disabled: to === at || to < 0 || to >= count }));
    return refill(element, [bar(h("span", "note grow", `Part ${at + 1} of ${count}`), buttons), view(at * PART_BYTES, (at + 1) * PART_BYTES)]);
  };
  return count > 1 ? show(Math.min(count - 1, state.parts?.[tab] ?? 0)) : view(0, length);
}

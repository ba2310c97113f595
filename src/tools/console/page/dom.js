// Builds elements. A string always becomes a text node, so no key, value or error can become markup.

import { Cut } from "./api.js";
import { pieces, utf8 } from "./bytes.js";

/** @import {Reply} from "./api.js" */
/** @typedef {Node | string | false | null | undefined | Children} Child */
/** @typedef {Array<Child>} Children */
/** @typedef {Record<string, string | number | boolean>} Attributes */
/** @typedef {{element: HTMLElement, show: (parameters: URLSearchParams) => void, refresh?: () => Promise<unknown>}} Page */

/** The most rows of a table or a list that are shown at a time. */
export const ROWS_MAX = 200;
export const CELL_BYTES_MAX = 240;
const NOTICE_MS = 6000;
/** How long a browser has to begin saving a file. */
const FILE_MS = 60000;
const ICONS = {
  overview: "M6 2h4v3.5H6zM1.5 10.5h4V14h-4zM10.5 10.5h4V14h-4zM8 5.5V8M3.5 10.5V8h9v2.5",
  keys: "M2.5 4c0-2.7 11-2.7 11 0s-11 2.7-11 0v8c0 2.7 11 2.7 11 0V4M2.5 8c0 2.7 11 2.7 11 0",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5 14 14",
  prompt: "m2.5 4 4 4-4 4M8.5 12.5h5",
  activity: "M1 8.5h3l2-6 3.5 11 2-5H15",
  pubsub: "M8 7a1 1 0 1 0 0 2 1 1 0 0 0 0-2M5 5a4.2 4.2 0 0 0 0 6M11 5a4.2 4.2 0 0 1 0 6M3 3a7 7 0 0 0 0 10M13 3a7 7 0 0 1 0 10",
  users: "M8 2a2.8 2.8 0 1 0 0 5.6A2.8 2.8 0 0 0 8 2M2.5 14c0-5.5 11-5.5 11 0",
  audit: "M3.5 1.5h9v13h-9zM6 5h4M6 8h4M6 11h2",
  edit: "m11 2 3 3-8.5 8.5L2 14l.5-3.5z",
  remove: "M2.5 4h11M6 4V2h4v2M4 4l.6 10h6.8L12 4",
  add: "M8 3v10M3 8h10",
  reload: "M13.5 2v3.5H10M13.2 5.5a5.7 5.7 0 1 0 .3 4",
};

/** @param {Child} child @returns {(Node | string)[]} */
const flat = (child) => (Array.isArray(child) ? child.flatMap(flat) : child ? [child] : []);

/** Replaces the children. @template {Element} T @param {T} element @param {Children} children */
export function fill(element, ...children) {
  const fragment = new DocumentFragment();
  for (const child of flat(children)) fragment.append(child);
  element.replaceChildren(fragment);
  return element;
}

/** @template {Element} T @param {T} element @param {string | Attributes} attributes A string is the class. */
function withAttributes(element, attributes) {
  for (const [name, value] of Object.entries(typeof attributes === "string" ? { class: attributes } : attributes)) {
    if (value !== false) element.setAttribute(name, String(value));
  }
  return element;
}

/** @template {keyof HTMLElementTagNameMap} K @param {K} tag @param {string | Attributes} attributes @param {Children} children */
export const h = (tag, attributes = {}, ...children) => fill(withAttributes(document.createElement(tag), attributes), children);

/** @param {string} tag @param {Attributes} attributes @param {Children} children */
export const svg = (tag, attributes, ...children) =>
  fill(withAttributes(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes), children);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {keyof typeof ICONS} name */
export const icon = (name) => svg("svg", { class: "icon", viewBox: "0 0 16 16", "aria-hidden": true }, svg("path", { d: ICONS[name] }));

/** Bytes from a server. Escapes have a colour, which tells them from a backslash in the data. @param {Reply | undefined} value */
export function data(value, bytesMax = CELL_BYTES_MAX, keepsLines = false) {
  const bytes = value instanceof Cut ? value.start : value instanceof Error ? utf8(value.message) : String(value ?? "");
  const isCut = value instanceof Cut || bytes.length > bytesMax;
  // The cut must not leave half a character, which would look like damaged data.
  const start = isCut ? bytes.slice(0, bytesMax).replace(/[\xc2-\xf4][\x80-\xbf]{0,3}$/, "") : bytes;
  const shown = pieces(start, keepsLines).map((it) => (it.isEscape ? h("span", "escape", it.text) : it.text));
  return h("span", "data", shown, isCut && h("span", "escape", "…"), value === "" && h("span", "note", "(empty)"));
}

/** @param {unknown} error */
export function problem(error, tone = "bad") {
  const text = error instanceof Error ? error.message : String(error);
  return h("p", { class: `problem ${tone}`, role: "alert" }, data(utf8(text), 2000, true));
}

/** Shows a message in the corner for a while. @param {unknown} message */
export function notify(message) {
  const element = problem(message, message instanceof Error ? "bad" : "good");
  fill(byId("notice"), element);
  setTimeout(() => element.remove(), NOTICE_MS);
}

/** It ignores clicks while its action runs. @param {Child} content @param {() => unknown} action @param {string | Attributes} attributes */
export function button(content, action, attributes = {}) {
  const element = withAttributes(h("button", { type: "button" }, content), attributes);
  element.onclick = async () => {
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    await Promise.resolve().then(action).catch(notify);
    element.ariaBusy = null;
  };
  return element;
}

/** @param {keyof typeof ICONS} name @param {string} title @param {() => unknown} action */
export const iconButton = (name, title, action) => button(icon(name), action, { class: "quiet", title, "aria-label": title });

/** @param {string} name @param {Attributes} attributes */
export const input = (name, attributes = {}) =>
  h("input", { "aria-label": name, placeholder: name, spellcheck: "false", autocomplete: "off", autocapitalize: "off", ...attributes });

/** @param {string[][]} choices Values with their texts. */
export const options = (choices) => choices.map(([value, text]) => h("option", { value }, text));

/** @param {string} className @param {() => unknown} action @param {Children} children */
export function form(className, action, ...children) {
  const element = h("form", className, children);
  element.onsubmit = (event) => {
    event.preventDefault();
    action();
  };
  return element;
}

/** @type {WeakMap<Element, unknown>} */
const latestWork = new WeakMap();

/** Fills the element with the result, or with why there is none. A later call wins. @param {HTMLElement} element @param {() => Child | Promise<Child>} work */
export function load(element, work) {
  const result = Promise.resolve().then(work).catch(problem);
  latestWork.set(element, result);
  element.ariaBusy = "true";
  result.then((children) => {
    if (latestWork.get(element) === result) refill(element, children).ariaBusy = null;
  });
  return element;
}

/** `load` without a sign of waiting: the content is replaced when all its parts are there. @param {HTMLElement} element @param {() => Child | Promise<Child>} work */
export async function reload(element, work) {
  if (element.ariaBusy || isInUse(element)) return;
  const [before, draft] = [inputCount(element), h("div", {}, await Promise.resolve().then(work).catch(problem))];
  for (let busy = draft.querySelector("[aria-busy]"); busy; busy = draft.querySelector("[aria-busy]")) await latestWork.get(busy);
  if (inputCounts.get(element) === before && !element.ariaBusy && !isInUse(element)) refill(element, [...draft.childNodes]);
}

/** Clicks and keys within each element that is reloaded. A draft from before one of them would undo its effect. @type {WeakMap<Element, number>} */
const inputCounts = new WeakMap();

/** @param {HTMLElement} element */
function inputCount(element) {
  if (inputCounts.has(element)) return inputCounts.get(element);
  for (const name of ["click", "keydown"]) element.addEventListener(name, () => inputCounts.set(element, (inputCounts.get(element) ?? 0) + 1));
  return inputCounts.set(element, 0).get(element);
}

/** Whether new content would take a selection or a typed text from the user. @param {HTMLElement} element */
export function isInUse(element) {
  const selection = getSelection();
  const hasSelection = selection && !selection.isCollapsed && element.contains(selection.anchorNode);
  return Boolean(hasSelection || element.querySelector(":is(input, select):focus, [aria-busy]") || document.querySelector("dialog[open]"));
}

/** `fill`, after which a user of the keyboard goes on at the same control, or at the element. @param {HTMLElement} element @param {Child} children */
export function refill(element, children) {
  const focused = element.contains(document.activeElement) ? document.activeElement : null;
  const name = (/** @type {Element} */ it) => it.ariaLabel ?? it.textContent;
  fill(element, children).tabIndex = -1;
  const same = focused && [...element.querySelectorAll(`${focused.tagName}:not(:disabled)`)].find((it) => name(it) === name(focused));
  if (focused) (same instanceof HTMLElement ? same : element).focus({ preventScroll: true });
  return element;
}

/** @param {Children} columns @param {Children[]} rows */
export function table(columns, rows, ifEmpty = "There is nothing here.") {
  if (rows.length === 0) return empty(ifEmpty);
  const head = h("tr", {}, columns.map((it) => h("th", { scope: "col" }, it)));
  const body = rows.slice(0, ROWS_MAX).map((row) => h("tr", {}, row.map((it) => h("td", {}, it))));
  const rest = rows.length > ROWS_MAX && h("p", "note", `The first ${ROWS_MAX} of ${rows.length} are shown.`);
  return h("div", "scroll", h("table", {}, h("thead", {}, head), h("tbody", {}, body)), rest);
}

/** Views of which one is shown. @param {Record<string, () => Child | Promise<Child>>} views @param {{tab?: string}} state Remembers the choice. */
export function tabs(views, state = {}) {
  const [names, body] = [Object.keys(views), h("div", "stack")];
  const choose = (/** @type {string} */ name) => {
    state.tab = name;
    for (const it of buttons) it.ariaPressed = String(it.textContent === name);
    load(body, views[name]);
  };
  const buttons = names.map((name) => button(name, () => choose(name)));
  choose(names.find((it) => it === state.tab) ?? names[0]);
  return [h("div", "tabs", buttons), body];
}

/** A branch of a tree, whose content is made when it first opens. @param {Child} summary @param {() => Child} content @param {boolean} isOpen */
export function branch(summary, content, isOpen) {
  const body = h("div", "branch", isOpen && content());
  const element = h("details", { open: isOpen }, h("summary", {}, summary), body);
  element.addEventListener("toggle", () => element.open && !body.firstChild && fill(body, content()));
  return element;
}

/** Rows from `first` on, and a button that adds more. @param {number} total @param {(at: number) => Child} row @returns {Child} */
export function growing(total, row, first = 0) {
  const [end, rest] = [Math.min(total, first + ROWS_MAX), h("div")];
  const more = button(`Show ${Math.min(ROWS_MAX, total - end)} more`, () => refill(rest, growing(total, row, end)), "link");
  return [Array.from({ length: end - first }, (_, at) => row(first + at)), end < total && fill(rest, more)];
}

/** Lets the browser save a file. Its type keeps a browser from showing it as a page. @param {string} name @param {Uint8Array<ArrayBuffer>[]} parts */
export function saveFile(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  h("a", { href, download: `${name.replace(/[^\w-]+/g, "_").slice(0, 100)}.bin` }).click();
  setTimeout(() => URL.revokeObjectURL(href), FILE_MS);
}

/** @param {Children} children */
export const empty = (...children) => h("p", "empty", children);
/** @param {Child} text */
export const badge = (text, tone = "faint") => h("span", `badge ${tone}`, text);
/** @param {Children} children */
export const bar = (...children) => h("div", "bar", children);
/** Names with their values. Those without one are left out. @param {Record<string, Child>} all */
export const facts = (all) => h("dl", "facts", Object.entries(all).map(([name, it]) => it && h("div", {}, h("dt", {}, name), h("dd", {}, it))));

/** @param {number} share From 0 to 1. */
export function meter(share) {
  const part = h("span");
  part.style.width = `${Math.min(100, 100 * share)}%`;
  return h("span", "meter", part);
}

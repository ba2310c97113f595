// A table of the elements of one key, a page at a time. No command here returns a whole collection.

import { Cut, EDITED_BYTES_MAX, Problem, session } from "../api.js";
import { exactName, label, patternOf } from "../bytes.js";
import { ask } from "../dialog.js";
import { bar, button, data, form, h, icon, iconButton, input, load, ROWS_MAX, table } from "../dom.js";
import { cell } from "../reply.js";
import { counted } from "../units.js";

/** @import {Reply} from "../api.js" */
/** @import {Bytes} from "../bytes.js" */
/** @import {Field} from "../dialog.js" */
/** @import {Children} from "../dom.js" */
/** @import {Key, Position} from "./key.js" */
/** @typedef {{rows: Reply[][], next: string | null}} Slice */
/** @typedef {{fields: Field[], save: (values: Bytes[]) => Promise<void>}} Form */
/**
 * What differs between types.
 * @typedef {object} Collection
 * @property {[string, string?]} noun For one element, and for several.
 * @property {string[]} columns
 * @property {(key: Key) => Promise<unknown>} length
 * @property {(key: Key, cursor: string, count: number) => Promise<Slice>} [range] In the type's own order.
 * @property {(key: Key, cursor: string, count: number, pattern: Bytes) => Promise<Slice>} [scan]
 * @property {(key: Key, name: Bytes) => Promise<Reply[] | null>} [find] The row of one element, by its name.
 * @property {(key: Key, rows: Reply[][]) => Promise<Reply[][]>} [complete] Adds columns to the rows of one page.
 * @property {(row: Reply[]) => Children} [cells]
 * @property {(key: Key) => Form} [add]
 * @property {(key: Key, row: Bytes[]) => Form} [edit]
 * @property {(key: Key, row: Bytes[]) => Promise<void>} [remove]
 */

/** Half of a page, since a scan returns somewhat more than it is asked for. */
const COUNT = ROWS_MAX / 2;
/** The COUNT of a scan with a filter, and when such a scan pauses. */
const [FILTER_COUNT, EXAMINED_MAX, FILTER_MS_MAX] = [1000, 100000, 2000];
/** With large elements fewer are asked for, so that a reply has about this size at most. */
const REPLY_BYTES = 2 ** 21;
const START = { cursor: "", skipped: 0 };
/** The cursor after the page that has only the element which a filter names. */
const AFTER_EXACT = "0";

/** @param {Collection} collection */
export const showElements = (collection) => async (/** @type {Key} */ key) =>
  new Elements(key, collection, Number(await collection.length(key))).element();

class Elements {
  body = h("div", "stack");

  /** @param {Key} key @param {Collection} collection @param {number} length */
  constructor(key, collection, length) {
    this.key = key;
    this.collection = collection;
    this.length = length;
  }

  element() {
    const [{ key }, { noun, range, scan, add }] = [this, this.collection];
    const filter = input("Filter elements", { type: "search", placeholder: "Filter", value: key.view.filter ?? "" });
    const restart = (/** @type {object} */ change) => Object.assign(key.view, change) && this.go([START]);
    const controls = [
      scan && form("", () => restart({ filter: filter.value }), filter),
      range && button("Reverse", () => restart({ isReversed: !key.view.isReversed })),
      add && session.writes && button([icon("add"), "Add"], () => askFor(`New ${noun[0]}`, add(key))),
    ];
    return [bar(h("span", "note grow", counted(this.length, ...noun)), controls), this.go(key.view.pages ?? [START])];
  }

  /** @param {Position[]} pages The last is shown, and the others lead back. */
  go(pages) {
    this.key.view.pages = pages;
    return load(this.body, async () => {
      const { rows, next } = await this.page(pages[pages.length - 1]);
      const back = button("Previous", () => this.go(pages.slice(0, -1)), { disabled: pages.length === 1 });
      const on = button("Next", () => next && this.go([...pages, next]), { disabled: !next });
      const shown = table([...this.collection.columns, ""], rows.map((it) => this.cells(it)), next ? "Nothing so far. Next goes on." : undefined);
      return [shown, (next || pages.length > 1) && bar(h("span", "note grow", `Page ${pages.length}`), back, on)];
    });
  }

  /** A scan of a compactly stored value returns all of it, so one reply may fill several pages. @param {Position} position */
  async page({ cursor, skipped }) {
    const name = exactName(this.key.view.filter ?? "");
    // A user may have the right to scan, and not to look up.
    const exact = name === null ? null : await this.collection.find?.(this.key, name).catch(() => null);
    const isExactOnly = exact && cursor === "" && this.length > FILTER_COUNT;
    const [slice, end] = [isExactOnly ? { rows: [], cursor, next: AFTER_EXACT } : await this.firstWithRows(cursor), skipped + ROWS_MAX];
    const all = [...(exact && cursor === "" ? [exact] : []), ...slice.rows.filter((it) => !exact || it[0] !== name)];
    const next = all.length > end ? { cursor: cursor && slice.cursor, skipped: end } : slice.next !== null && { cursor: slice.next, skipped: 0 };
    const rows = all.slice(skipped, end);
    return { rows: (rows.length > 0 && (await this.collection.complete?.(this.key, rows))) || rows, next };
  }

  /** @param {string} first */
  async firstWithRows(first) {
    const fitting = Math.ceil((REPLY_BYTES * this.length) / this.key.bytes) || COUNT;
    const [count, endMs] = [Math.min(fitting, this.key.view.filter ? FILTER_COUNT : COUNT), Date.now() + FILTER_MS_MAX];
    for (let cursor = first, examined = count; ; examined += count) {
      const slice = await this.slice(cursor, count);
      if (slice.rows.length > 0 || slice.next === null || examined >= EXAMINED_MAX || Date.now() > endMs) return { ...slice, cursor };
      cursor = slice.next;
    }
  }

  /** The size of elements is only estimated. @param {string} cursor @param {number} count @returns {Promise<Slice>} */
  async slice(cursor, count) {
    const [{ range, scan }, filter] = [this.collection, this.key.view.filter ?? ""];
    try {
      return (await (range && !filter ? range : scan)?.(this.key, cursor, count, patternOf(filter))) ?? { rows: [], next: null };
    } catch (error) {
      if (count > 1 && error instanceof Problem && error.kind === "too-large") return this.slice(cursor, Math.ceil(count / 10));
      throw error;
    }
  }

  /** @param {Reply[]} row */
  cells(row) {
    const isEditable = session.writes && row.every((it) => !(it instanceof Cut) || (it.load && it.length <= EDITED_BYTES_MAX));
    return [...(this.collection.cells?.(row) ?? row.map(cell)), isEditable && h("span", "actions", this.actions(row))];
  }

  /** What is shown in part is loaded first, since an edit compares all of it. @param {Reply[]} row */
  actions(row) {
    const [{ key }, { noun, edit, remove }, name] = [this, this.collection, label(row[0] instanceof Cut ? row[0].start : String(row[0]))];
    const question = () => ({ title: `Remove this ${noun[0]}?`, text: data(row[0]), verb: "Remove", isDangerous: true });
    const whole = () => Promise.all(row.map((it) => (it instanceof Cut && it.load ? it.load() : String(it))));
    return [
      edit && iconButton("edit", `Edit ${name}`, async () => askFor(`Edit the ${noun[0]} ${name}`, edit(key, await whole()))),
      remove && iconButton("remove", `Remove ${name}`, () => ask(question(), async () => remove(key, await whole()))),
    ];
  }
}

/** @param {string} title @param {Form} form */
const askFor = (title, { fields, save }) => ask({ title, fields }, save);

// Deletes keys by pattern. A preview finds them first, and only the keys that it has found are deleted.

import { call } from "./api.js";
import { patternOf } from "./bytes.js";
import { showDialog } from "./dialog.js";
import { bar, button, data, fill, form, h, input, notify, problem, ROWS_MAX, table } from "./dom.js";
import { KeySearch } from "./key-search.js";
import { count, counted, size, sum } from "./units.js";
import { TYPES, typeBadge } from "./values/types.js";

/** @import {Child} from "./dom.js" */

/** A preview keeps its keys in the page, so it pauses at about this many. */
const PREVIEWED_MAX = 100000;
/** The most that the call `delete` takes. Long names make a smaller batch. */
const [BATCH_KEYS, BATCH_BYTES] = [5000, 2 ** 22];
const CONFIRMATION = "delete";

/** Resolves when the dialog has closed, with whether a deletion was sent. @param {string} filter @param {string} type */
export async function askToDelete(filter, type) {
  const deletion = new Deletion(filter, type);
  await showDialog("Delete keys by pattern", (close) => deletion.view(close));
  deletion.search = null;
  await deletion.running;
  return deletion.hasSent;
}

class Deletion {
  /** Work on any other search stops at its next step. @type {KeySearch | null} */
  search = null;
  hasSent = false;
  running = Promise.resolve();
  body = h("div", { class: "stack", "aria-live": "polite" });

  /** @param {string} filter @param {string} type */
  constructor(filter, type) {
    this.type = type;
    this.pattern = input("Pattern", { class: "grow", placeholder: "session:*", value: filter && !/[*?]/.test(filter) ? `*${filter}*` : filter });
    this.pattern.oninput = () => this.begin(null);
  }

  /** @param {() => void} close */
  view(close) {
    const preview = () => this.begin(this.pattern.value);
    preview();
    return [form("bar", preview, this.pattern, h("button", {}, "Preview")), this.body, bar(button("Close", close))];
  }

  /** Unlike a filter, text without `*` or `?` is not looked for within names. @param {string | null} text */
  begin(text) {
    if (this.pattern.readOnly) return;
    this.search = text && /[*?]/.test(text) ? new KeySearch(patternOf(text), this.type) : null;
    fill(this.body, h("p", "note", "Type a pattern with * or ?, as for SCAN. Nothing is deleted before you have seen what it matches."));
    if (this.search) this.start(this.search, (it) => this.preview(it));
  }

  /** @param {KeySearch} search @param {(search: KeySearch) => Promise<Child>} work */
  start(search, work) {
    this.running = work(search).catch(problem).then((content) => this.show(search, content));
  }

  /** @param {KeySearch} search @param {Child} content */
  show(search, content) {
    if (this.search === search) fill(this.body, content);
  }

  /** @param {KeySearch} search @returns {Promise<Child>} */
  async preview(search) {
    while (this.search === search && !search.isComplete && search.found.size < PREVIEWED_MAX) {
      this.show(search, h("p", "note", `Searching. ${counted(search.found.size, "key")} so far, among about ${count(search.examined)}.`));
      await search.advance();
    }
    return this.previewOf(search);
  }

  /** @param {KeySearch} search */
  previewOf(search) {
    const [entries, { unchecked, notes }] = [[...search.found.values()], search];
    const what = counted(entries.length, this.type ? `${TYPES.get(this.type)?.title} key` : "key");
    const summary = h("p", {}, h("strong", {}, `${what} with ${size(sum(entries, (it) => it.bytes))}`), ` in database ${search.db}.`, !search.isComplete && " More keys may match.");
    const rows = entries.map((it, at) => (at < ROWS_MAX ? [data(it.name), typeBadge(it.type), it.bytes > 0 && size(it.bytes)] : []));
    const left = unchecked.size > 0 && problem(`${counted(unchecked.size, "more key")} will stay, since the server has denied similar ones.`, "warn");
    const list = h("div", "preview", table(["Key", "Type", "Memory"], rows, "No key matches."));
    return [summary, [...notes].map((it) => problem(it, "warn")), left, list, entries.length > 0 && this.confirmation(search)];
  }

  /** @param {KeySearch} search */
  confirmation(search) {
    const typed = input("Confirmation", { class: "grow", placeholder: `Type "${CONFIRMATION}"` });
    const submit = h("button", { class: "primary bad", disabled: true }, `Delete ${counted(search.found.size, "key")}`);
    typed.oninput = () => Object.assign(submit, { disabled: typed.value.trim().toLowerCase() !== CONFIRMATION });
    return form("bar", () => submit.disabled || this.start(search, (it) => this.delete(it)), typed, submit);
  }

  /** @param {KeySearch} search @returns {Promise<Child>} */
  async delete(search) {
    const names = [...search.found.keys()];
    let [deleted, failure] = [0, /** @type {unknown} */ (null)];
    search.found.clear();
    this.pattern.readOnly = true;
    while (names.length > 0 && !failure && this.search === search) {
      this.show(search, h("p", "note", `Deleting. ${counted(deleted, "key")} so far. Closing this dialog stops it.`));
      this.hasSent = true;
      const result = await call("delete", { db: search.db, keys: takeBatch(names).map((it) => btoa(it)) }).catch((error) => ({ deleted: 0, problem: error }));
      [deleted, failure] = [deleted + result.deleted, result.problem];
    }
    this.pattern.readOnly = false;
    if (this.search !== search) notify(failure ?? `Stopped after ${counted(deleted, "key")}.`);
    const more = !failure && !search.isComplete && bar(button("Preview the next keys", () => this.start(search, (it) => this.preview(it))));
    return [problem(`Deleted ${counted(deleted, "key")}${failure ? ", and then stopped" : ""}.`, failure ? "warn" : "good"), failure ? problem(failure) : null, more];
  }
}

/** @param {string[]} names */
function takeBatch(names) {
  let bytes = 0;
  const end = names.findIndex((it, at) => {
    bytes += it.length;
    return at > 0 && (at === BATCH_KEYS || bytes > BATCH_BYTES);
  });
  return names.splice(0, end < 0 ? names.length : end);
}

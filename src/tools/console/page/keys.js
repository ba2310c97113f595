// The keys of all shards as a tree that branches at `:`, beside the value of one of them.

import { call, session } from "./api.js";
import { decoded, exactName, literalPattern, needsEscapes, patternOf } from "./bytes.js";
import { askToDelete } from "./deletion.js";
import { bar, branch, button, data, empty, fill, form, growing, h, icon, iconButton, input, isInUse, load, options, problem, refill } from "./dom.js";
import { KeySearch, openKey } from "./key-search.js";
import { primariesOf } from "./nodes.js";
import { count, counted, duration, size, sum } from "./units.js";
import { askForNewKey, Panel } from "./values/panel.js";
import { TYPES, typeBadge } from "./values/types.js";

/** @import {Bytes} from "./bytes.js" */
/** @import {Child} from "./dom.js" */
/** @import {Entry} from "./key-search.js" */
/** @import {Overview} from "./nodes.js" */

/** Up to this many keys, all branches begin open. */
const OPEN_KEYS_MAX = 25;
const DEPTH_MAX = 12;
const DEFAULT_DATABASES = 16;
const order = new Intl.Collator("en", { numeric: true }).compare;

export class KeysPage {
  /** @type {KeySearch | null} */
  search = null;
  /** @type {Bytes | null} */
  selected = null;
  /** @type {Panel | null} */
  panel = null;
  /** The name that the filter of the search spells out. @type {Bytes | null} */
  exact = null;
  listsUnchecked = false;
  /** By prefix: whether the user has opened its branch, or closed it. @type {Map<Bytes, boolean>} */
  branches = new Map();
  filter = input("Filter keys", { type: "search", class: "grow", placeholder: "Part of a name, or a pattern: user:*" });
  type = h("select", { "aria-label": "Type", class: "grow" }, options([["", "All types"], ...[...TYPES].map(([name, it]) => [name, it.title])]));
  database = h("select", { "aria-label": "Database", class: "grow" });
  tree = h("div", "tree");
  status = h("div", "stack");
  value = h("section", { class: "card value", "aria-label": "Value" });
  element = h("div", "keys", h("section", { class: "card list", "aria-label": "Keys" }, this.controls(), this.tree, this.status), this.value);

  controls() {
    this.type.onchange = () => this.begin();
    this.filter.oninput = () => this.filter.value === "" && this.begin();
    this.database.onchange = () => location.assign(`#/keys?db=${this.database.value}`);
    this.tree.onkeydown = (event) => moveFocus(this.tree, event);
    const add = session.writes && button([icon("add"), "New key"], () => askForNewKey());
    return form("stack", () => this.begin(), bar(this.filter, h("button", "primary", "Find")), bar(this.database, this.type, add));
  }

  /** @param {URLSearchParams} parameters */
  show(parameters) {
    const [db, key] = [parameters.get("db"), parameters.get("key")];
    if (db && /^\d{1,9}$/.test(db)) session.db = Number(db);
    this.selected = key === null ? null : atob(key);
    this.element.classList.toggle("chosen", key !== null);
    this.panel = this.selected === null ? null : new Panel(this.selected, (entry) => this.onEntry(entry));
    fill(this.value, this.panel?.element ?? empty(icon("keys"), "Choose a key to see its value."));
    if (this.search?.db === session.db) this.markSelected();
    else this.begin();
  }

  begin() {
    const search = new KeySearch(patternOf(this.filter.value), this.type.value);
    Object.assign(this, { search, exact: exactName(this.filter.value) });
    this.branches.clear();
    fill(this.tree);
    this.showDatabases();
    this.advance(search, this.lookUpExact(search));
  }

  /** @param {KeySearch} search */
  lookUpExact(search) {
    return this.exact === null ? null : search.addExact(this.exact).catch(() => {});
  }

  refresh() {
    return Promise.all([this.panel?.refresh(), this.refreshList()]);
  }

  /** A list of several steps stays as it is, since a refresh would repeat all of them. */
  async refreshList() {
    const shown = this.search;
    if (shown?.steps !== 1 || this.status.ariaBusy || !this.tree.checkVisibility() || isInUse(this.tree)) return;
    const search = new KeySearch(shown.pattern, shown.type);
    const failure = await Promise.all([this.lookUpExact(search), search.advance(true)]).then(() => null, problem);
    if (this.search !== shown || shown.steps !== 1 || this.status.ariaBusy) return;
    this.search = failure ? shown : search;
    if (!failure && signature(search) !== signature(shown)) this.showTree();
    refill(this.status, [failure, this.statusOf(this.search)]);
  }

  /** @param {KeySearch} search @param {Promise<void> | null} lookup */
  advance(search, lookup = null) {
    load(this.status, async () => {
      await Promise.all([lookup, search.advance()]);
      this.showTree();
      return this.statusOf(search);
    });
  }

  /** @param {KeySearch} search */
  statusOf(search) {
    const text = counted(search.found.size, "key") + (search.isComplete ? "" : ` so far, among about ${count(search.examined)}`);
    const more = !search.isComplete && button("Go on", () => this.status.ariaBusy || this.advance(search));
    const remove = session.writes && iconButton("remove", "Delete keys by pattern", () => askToDelete(this.filter.value, search.type).then((hasDeleted) => hasDeleted && this.onDeleted()));
    const reload = iconButton("reload", "Reload the keys", () => this.begin());
    return [[...search.notes].map((it) => problem(it, "warn")), this.uncheckedNote(search), bar(h("span", "note grow", text), more, remove, reload)];
  }

  /** @param {KeySearch} search */
  uncheckedNote(search) {
    const toggle = () => {
      this.listsUnchecked = !this.listsUnchecked;
      this.showTree();
      refill(this.status, this.statusOf(search));
    };
    const text = `${counted(search.unchecked.size, "more key")} not checked, since the server has denied similar ones. A narrower pattern tries again.`;
    return search.unchecked.size > 0 && h("p", "note", text, button(this.listsUnchecked ? "Hide their names" : "List their names", toggle, "link"));
  }

  onDeleted() {
    this.begin();
    this.panel?.reload();
  }

  async showDatabases() {
    /** @type {Overview} */
    const overview = await call("overview").catch(() => ({ shards: [] }));
    const primaries = primariesOf(overview);
    const usual = Array(overview.shards.some((it) => it.slots.length > 0) ? 1 : DEFAULT_DATABASES).keys();
    const numbers = [...new Set([...usual, session.db, ...primaries.flatMap((it) => Object.keys(it.keys).map(Number))])];
    const totals = numbers.sort((one, other) => one - other).map((db) => [db, sum(primaries, (it) => it.keys[db])]);
    fill(this.database, options(totals.map(([db, keys]) => [String(db), keys > 0 ? `db ${db} (${count(keys)})` : `db ${db}`]))).value = String(session.db);
  }

  /** The panel has read a key anew, which may have changed or gone. @param {Entry} entry */
  onEntry(entry) {
    const [search, known] = [this.search, this.search?.found.get(entry.name)];
    const isSame = known && known.type === entry.type && Object.is(known.bytes, entry.bytes) && known.ttlMs < 0 && entry.ttlMs < 0;
    if (!search || isSame || (!known && (search.pattern !== "*" || search.type))) return;
    if (entry.type === "none") search.found.delete(entry.name);
    else search.found.set(entry.name, entry);
    const row = known && entry.type !== "none" && this.tree.querySelector("[aria-current] .note");
    if (row) fill(row, detailsOf(entry));
    else this.showTree();
    if (!this.status.ariaBusy && search.examined > 0) refill(this.status, this.statusOf(search));
  }

  showTree() {
    const names = [...((this.listsUnchecked && this.search?.unchecked) || [])].filter((it) => !this.search?.found.has(it));
    const unchecked = names.map((name) => ({ name, type: "?", ttlMs: Number.NaN, bytes: Number.NaN }));
    const entries = [...(this.search?.found.values() ?? []), ...unchecked].sort((one, other) => order(one.name, other.name));
    refill(this.tree, entries.length > 0 ? this.level(entries, "", 0) : empty(this.search?.isComplete ? "No key matches." : "No key so far."));
  }

  markSelected() {
    for (const row of this.tree.querySelectorAll("button")) row.ariaCurrent = row.dataset.key === this.selected ? "true" : null;
  }

  /** Branches come first. A prefix of only one key gets none. @param {Entry[]} entries @param {Bytes} prefix @param {number} depth @returns {Child} */
  level(entries, prefix, depth) {
    const prefixOf = (/** @type {Entry} */ { name }) => (depth < DEPTH_MAX ? name.slice(0, name.indexOf(":", prefix.length) + 1) : "");
    const groups = new Map([...Map.groupBy(entries, prefixOf)].filter(([longer, members]) => longer && members.length > 1));
    const rows = [
      ...[...groups].map(([longer, members]) => () => this.group(members, prefix, longer, depth)),
      ...entries.filter((it) => !groups.has(prefixOf(it))).map((it) => () => this.row(it, prefix)),
    ];
    return growing(rows.length, (at) => rows[at]());
  }

  /** @param {Entry[]} members @param {Bytes} parent @param {Bytes} prefix @param {number} depth */
  group(members, parent, prefix, depth) {
    const [total, bytes] = [this.search?.found.size ?? 0, sum(members, (it) => it.bytes)];
    const isOpen = this.branches.get(prefix) ?? (total <= OPEN_KEYS_MAX || 2 * members.length > total || Boolean(this.selected?.startsWith(prefix)));
    const amount = this.search?.isComplete ? counted(members.length, "key") : `${count(members.length)}+ keys`;
    const summary = [data(prefix.slice(parent.length)), h("span", "note", amount, bytes > 0 && ` · ${size(bytes)}`)];
    const element = branch(summary, () => [this.narrowing(prefix), this.level(members, prefix, depth + 1)], isOpen);
    element.firstChild?.addEventListener("click", () => this.branches.set(prefix, !element.open));
    return element;
  }

  /** @param {Bytes} prefix */
  narrowing(prefix) {
    const narrow = () => {
      this.filter.value = `${decoded(literalPattern(prefix))}*`;
      this.begin();
    };
    return !this.search?.isComplete && this.search?.pattern === "*" && !needsEscapes(prefix) && button("Search only this prefix", narrow, "link");
  }

  /** @param {Entry} entry @param {Bytes} prefix */
  row(entry, prefix) {
    const content = [typeBadge(entry.type), data(entry.name.slice(prefix.length)), h("span", "note", detailsOf(entry))];
    return button(content, () => openKey(entry.name), { class: "key", "data-key": entry.name, "aria-current": entry.name === this.selected });
  }
}

/** @param {Entry} entry */
function detailsOf({ ttlMs, bytes }) {
  return [ttlMs >= 0 && `TTL ${duration(ttlMs)}`, bytes > 0 && size(bytes)].filter(Boolean).join(" · ");
}

/** What the tree shows of a search. @param {KeySearch} search */
const signature = ({ found, unchecked, isComplete }) => JSON.stringify([isComplete, unchecked.size, [...found.values()].map((it) => [it.name, it.type, detailsOf(it)])]);

/** Up and down move through the rows, and right leads from a key to its value. @param {HTMLElement} tree @param {KeyboardEvent} event */
function moveFocus(tree, event) {
  const rows = [...tree.querySelectorAll("summary, button")].filter((it) => it.checkVisibility());
  const at = rows.indexOf(/** @type {Element} */ (event.target));
  const next = { ArrowDown: rows[at + 1], ArrowUp: rows[at - 1], ArrowRight: document.querySelector(".value > div") }[event.key];
  if (!(next instanceof HTMLElement)) return;
  event.preventDefault();
  next.focus();
}

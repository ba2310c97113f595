// Search indexes: their schemas and failures, and a query with its rows.

import { fields, list, read } from "./api.js";
import { label, utf8 } from "./bytes.js";
import { badge, bar, button, data, empty, facts, form, h, input, load, options, problem, table, tabs } from "./dom.js";
import { members } from "./json-text.js";
import { openKey } from "./key-search.js";
import { cell, infoTable } from "./reply.js";
import { count, counted, size } from "./units.js";

/** @import {Reply} from "./api.js" */
/** @import {Bytes} from "./bytes.js" */
/** @typedef {{name: Bytes, source: Reply, type: string, settings: Reply[]}} Attribute */

const [PAGE_ROWS, COLUMNS_MAX] = [25, 12];
/** Indexes exist only in database 0. */
const PLACE = { db: 0 };
/** @type {Record<string, string>} */
const QUERY_FORMS = { TEXT: "word", TAG: "{tag}", NUMERIC: "[0 100]", GEO: "[13.4 52.5 10 km]" };

export class SearchPage {
  chosen = "";
  /** By index. @type {Map<Bytes, string>} */
  queries = new Map();
  element = h("section", "card stack search");

  show() {
    load(this.element, async () => {
      const names = list(await read(["FT._LIST"], PLACE)).map(String).sort();
      if (names.length === 0) return empty("There is no search index. FT.CREATE makes one.");
      const name = names.includes(this.chosen) ? this.chosen : names[0];
      const index = read(["FT.INFO", name], PLACE).then((info) => new Index(name, info, this.queries).view());
      return [bar(h("h1", {}, "Index"), this.chooser(names, name)), await index.catch(problem)];
    });
  }

  /** @param {Bytes[]} names @param {Bytes} current */
  chooser(names, current) {
    const select = h("select", { "aria-label": "Index" }, options(names.map((it, at) => [String(at), label(it)])));
    select.selectedIndex = names.indexOf(current);
    select.onchange = () => Object.assign(this, { chosen: names[select.selectedIndex] }).show();
    return select;
  }
}

class Index {
  rows = h("div", "stack");

  /** @param {Bytes} name @param {Reply} reply That of FT.INFO. @param {Map<Bytes, string>} queries */
  constructor(name, reply, queries) {
    this.name = name;
    this.reply = reply;
    this.info = fields(reply);
    this.queries = queries;
    /** @type {Attribute[]} */
    this.attributes = list(this.info.get("attributes")).map(list).map(([, source, , alias, , type, ...settings]) => ({ name: String(alias), source, type: String(type), settings }));
  }

  view() {
    const schema = () => this.attributes.map((it) => [data(it.name), badge(data(it.type), ""), data(it.source), data(it.settings.join(" "))]);
    const views = { Query: () => this.queryView(), Schema: () => table(["Field", "Type", "Source", "Settings"], schema()), Info: () => infoTable(this.reply) };
    return [this.facts(), this.failures(), tabs(views)];
  }

  facts() {
    const [definition, bytes] = [fields(this.info.get("index_definition")), Number(this.info.get("total_index_memory_sz_mb")) * 2 ** 20];
    return facts({
      Documents: count(this.info.get("num_docs")),
      On: data(definition.get("key_type")),
      Prefixes: data(list(definition.get("prefixes")).join(", ") || "all keys"),
      Memory: bytes > 0 && size(bytes),
      Backfill: Number(this.info.get("indexing")) > 0 && `${count(100 * Number(this.info.get("percent_indexed")))} %`,
    });
  }

  failures() {
    const [total, errors] = [Number(this.info.get("hash_indexing_failures")), fields(this.info.get("Index Errors"))];
    const last = errors.size > 0 && [" The last was ", keyButton(errors.get("last indexing error key") ?? ""), ": ", data(errors.get("last indexing error"))];
    return total > 0 && h("p", "problem warn", `Indexing has failed ${counted(total, "time")}.`, last);
  }

  queryView() {
    const query = input("Query", { class: "grow", placeholder: "* finds all", value: this.queries.get(this.name) ?? "" });
    const run = () => this.queries.set(this.name, query.value) && this.showRows(utf8(query.value.trim() || "*"), 0);
    const forms = this.attributes.filter((it) => QUERY_FORMS[it.type]).slice(0, COLUMNS_MAX).map((it) => `@${label(it.name)}:${QUERY_FORMS[it.type]}`);
    const add = (/** @type {string} */ part) => Object.assign(query, { value: `${query.value} ${part}`.trim() }).focus();
    return [form("bar", run, query, h("button", "primary", "Search")), bar(forms.map((it) => button(it, () => add(it), "word"))), run()];
  }

  /** In dialect 3, a field of a JSON document comes as an array of all its values. @param {Reply | undefined} value */
  cell(value) {
    const isArray = fields(this.info.get("index_definition")).get("key_type") === "JSON" && typeof value === "string" && value.startsWith("[");
    return cell(isArray ? members(value).map((it) => it.json.replace(/^"([^\\,]*)"$/, "$1")).join(", ") : value);
  }

  /** Only indexed fields are asked for: a whole document may be huge, and a vector says nothing to the eye. @param {Bytes} query @param {number} first @returns {HTMLElement} */
  showRows(query, first) {
    const columns = this.attributes.filter((it) => it.type !== "VECTOR").slice(0, COLUMNS_MAX).map((it) => it.name);
    return load(this.rows, async () => {
      const [total, ...found] = list(await read(["FT.SEARCH", this.name, query, "RETURN", columns.length, ...columns, "LIMIT", first, PAGE_ROWS, "DIALECT", 3], PLACE));
      const rows = found.flatMap((key, at) => (typeof key === "string" ? [[keyButton(key), ...columns.map((it) => this.cell(fields(found[at + 1]).get(it)))]] : []));
      const back = button("Previous", () => this.showRows(query, first - PAGE_ROWS), { disabled: first === 0 });
      const on = button("Next", () => this.showRows(query, first + PAGE_ROWS), { disabled: first + PAGE_ROWS >= Number(total) });
      return [bar(h("span", "note grow", counted(total, "match", "matches")), back, on), table(["Key", ...columns.map((it) => data(it))], rows, "No document matches.")];
    });
  }
}

/** @param {Reply} name */
const keyButton = (name) => button(data(name), () => openKey(String(name), PLACE.db), "link");

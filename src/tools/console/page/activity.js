// What the servers are busy with: slow logs, clients, hot keys and big keys.

import { fields, list, Problem, pairs, servers, session } from "./api.js";
import { bar, button, data, fill, h, input, load, meter, problem, reload, table, tabs } from "./dom.js";
import { gather } from "./gather.js";
import { KeySearch, openKey } from "./key-search.js";
import { cell } from "./reply.js";
import { counted, duration, size, time } from "./units.js";
import { typeBadge } from "./values/types.js";

/** @import {Reply} from "./api.js" */
/** @import {Child} from "./dom.js" */

const [SLOW_ENTRIES, RANKED_KEYS] = [100, 25];
/** The only form of HOTKEYS START that a console without writes allows. */
const TRACK = ["HOTKEYS", "START", "METRICS", 2, "CPU", "NET", "DURATION", 5];
const TRACK_MS = 5000;
/** Without MEMORY BIGKEYS, a click takes this many steps of a key search. */
const SEARCH_STEPS = 10;

export class ActivityPage {
  /** @type {{tab?: string, filter?: string}} */
  state = {};
  element = h("section", "card stack");
  hot = onRequest("Track for 5 seconds", "Each primary ranks its keys by CPU time and by traffic. That replaces its earlier result of HOTKEYS.", hotKeys);
  big = onRequest("Find big keys", "Each primary walks through its keys, while it goes on serving.", bigKeys);

  show() {
    fill(this.element, this.view());
  }

  /** Hot keys and big keys cost the servers time, so they are found only on request. */
  async refresh() {
    if (["Slow log", "Clients"].includes(this.state.tab ?? "")) await reload(this.element, () => this.view());
  }

  view() {
    return tabs({ "Slow log": slowLog, Clients: () => clients(this.state), "Hot keys": () => this.hot, "Big keys": () => this.big }, this.state);
  }
}

/** @param {string} verb @param {string} text @param {() => Promise<Child>} work */
function onRequest(verb, text, work) {
  const result = h("div", "stack");
  return [bar(button(verb, async () => fill(result, await work().catch(problem)), "primary"), h("p", "note grow", text)), result];
}

const primaries = async () => (await servers()).filter((it) => it.role === "primary");
/** @param {Reply | undefined} name */
const keyButton = (name, db = session.db) => button(data(name), () => openKey(String(name), db), "link");
/** @param {string} text @param {number} share */
const amount = (text, share) => h("span", "amount", text, meter(share));

async function slowLog() {
  const { rows, errors } = await gather(await servers(), ["SLOWLOG", "GET", SLOW_ENTRIES], (reply) => list(reply).map(list));
  const longest = rows.reduce((most, it) => Math.max(most, Number(it.row[2])), 1);
  const cells = rows.sort((one, other) => Number(other.row[1]) - Number(one.row[1])).map(({ row: [, seconds, micros, words, client, name], node }) => [
    time(1000 * Number(seconds)),
    amount(duration(Number(micros) / 1000), Number(micros) / longest),
    cell(list(words).join(" ")),
    data(name || client),
    node.address,
  ]);
  return [errors, table(["Time", "Duration", "Command", "Client", "Node"], cells, "No command has taken longer than slowlog-log-slower-than.")];
}

/** @param {{filter?: string}} state */
async function clients(state) {
  const { rows, errors } = await gather(await servers(), ["CLIENT", "LIST"], (reply) => String(reply).split("\n").filter(Boolean));
  const [filter, shown] = [input("Filter clients", { type: "search", value: state.filter ?? "" }), h("div")];
  const columns = ["Address", "Name", "User", "Last command", "Age", "Idle", "Memory", "Node"];
  const show = () => fill(shown, table(columns, rows.filter((it) => it.row.includes(filter.value)).map((it) => [...clientCells(it.row), it.node.address])));
  filter.oninput = () => Object.assign(state, { filter: filter.value }) && show();
  return [errors, bar(h("span", "note grow", counted(rows.length, "client")), filter), show()];
}

/** @param {string} line One of CLIENT LIST. */
function clientCells(line) {
  const it = fields(line.split(" ").flatMap((pair) => pair.match(/^(.*?)=(.*)$/s)?.slice(1) ?? []));
  const texts = [it.get("addr"), it.get("name") || it.get("lib-name") || null, it.get("user"), it.get("cmd")].map((text) => data(text));
  return [...texts, ...["age", "idle"].map((name) => duration(1000 * Number(it.get(name)))), size(it.get("tot-mem") ?? 0)];
}

async function hotKeys() {
  const started = await gather(await primaries(), TRACK, (reply) => [reply]);
  await new Promise((resolve) => setTimeout(resolve, TRACK_MS));
  const { rows, errors } = await gather(started.rows.map((it) => it.node), ["HOTKEYS", "GET"], (reply) => list(reply).map(fields));
  /** @param {string} field @param {string} title @param {(value: number) => string} text */
  const ranking = (field, title, text) => {
    const all = largest(rows.flatMap(({ row, node }) => pairs(row.get(field)).map(([name, value]) => ({ name, value: Number(value), node }))));
    return table(["Key", title, "Node"], all.map((it) => [keyButton(it.name), amount(text(it.value), it.value / all[0].value), it.node.address]), "No key was used.");
  };
  return [started.errors, errors, h("div", "halves", ranking("by-cpu-time-us", "CPU time", (it) => duration(it / 1000)), ranking("by-net-bytes", "Traffic", size))];
}

/** @template {{value: number}} T @param {T[]} all */
const largest = (all) => all.sort((one, other) => other.value - one.value).slice(0, RANKED_KEYS);

async function bigKeys() {
  try {
    const { rows, errors } = await gather(await primaries(), ["MEMORY", "BIGKEYS", "COUNT", RANKED_KEYS], (reply) => list(reply).map(fields));
    return [errors, sizeTable(rows.map(({ row }) => ({ name: row.get("key"), db: Number(row.get("db")), type: String(row.get("type")), value: Number(row.get("memory-bytes")) })))];
  } catch (error) {
    if (!(error instanceof Problem) || !["lacking", "refused"].includes(error.kind)) throw error;
    return [h("p", "note", `${error.message} So the console scans.`), showScanned(h("div", "stack"), new KeySearch())];
  }
}

/** @param {HTMLElement} element @param {KeySearch} search @returns {HTMLElement} */
function showScanned(element, search) {
  return load(element, async () => {
    for (let step = 0; step < SEARCH_STEPS && !search.isComplete; step++) await search.advance();
    const text = `The largest of ${search.isComplete ? "all" : "the first"} ${counted(search.found.size, "key")} in database ${search.db}`;
    const more = !search.isComplete && button("Go on", () => element.ariaBusy || showScanned(element, search));
    const keys = [...search.found.values()].filter((it) => it.bytes > 0).map((it) => ({ ...it, db: search.db, value: it.bytes }));
    return [[...search.notes].map((it) => problem(it, "warn")), bar(h("span", "note grow", text), more), sizeTable(keys)];
  });
}

/** @param {{name: Reply | undefined, db: number, type: string, value: number}[]} keys */
function sizeTable(keys) {
  const all = largest(keys);
  return table(["Key", "Type", "Memory", "Database"], all.map((it) => [keyButton(it.name, it.db), typeBadge(it.type), amount(size(it.value), it.value / all[0].value), String(it.db)]));
}

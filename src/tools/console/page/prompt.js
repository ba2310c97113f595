// The prompt. Its history lives only as long as the page, since lines may hold secrets.

import { call, fromWire, read, servers, session } from "./api.js";
import { utf8 } from "./bytes.js";
import { Completion } from "./completion.js";
import { ask } from "./dialog.js";
import { bar, button, data, fill, form, h, input, options, problem } from "./dom.js";
import { indented, isDocument } from "./json-text.js";
import { withData } from "./nodes.js";
import { block, replyView } from "./reply.js";

/** @import {Server} from "./api.js" */
/** @import {Child} from "./dom.js" */
/** @typedef {{node: string, reply: unknown, whole: boolean, text: boolean, keyless: boolean, confirm?: string}} Result */

const ENTRIES_MAX = 100;
const EXAMPLES = ["INFO keyspace", "RANDOMKEY", "SLOWLOG LEN", "CONFIG GET maxmemory*"];
const ALL_PRIMARIES = "primaries";

export class PromptPage {
  completion = new Completion();
  /** @type {Server[]} */
  servers = [];
  /** @type {string[]} */
  history = [];
  /** How far the arrow keys have gone back in the history. */
  back = 0;
  /** Lines run in the order in which they were typed. */
  queue = Promise.resolve();
  line = input("Command", { class: "grow", placeholder: "Type a command. Tab completes, ↑ repeats." });
  node = h("select", { "aria-label": "Node" });
  database = h("span", "data note");
  help = h("div", "help");
  log = h("div", { class: "log", role: "log" }, bar(h("span", "note", "Try"), EXAMPLES.map((it) => button(it, () => this.enter(it), "word"))));
  element = h("section", "card prompt", this.log, this.help, form("bar", () => this.enter(this.line.value), this.database, this.line, this.node, h("button", "primary", "Run")));

  constructor() {
    this.line.oninput = () => this.suggest();
    this.line.onkeydown = (event) => this.onKey(event);
    this.line.onpaste = (event) => this.onPaste(event);
    this.completion.loadNames().then(() => this.suggest(), (error) => this.log.append(problem(`There is no completion. ${error.message}`, "warn")));
  }

  show() {
    fill(this.database, `db ${session.db} ›`);
    this.line.focus();
    this.queue = this.queue.then(() => this.listNodes()).catch(() => {});
  }

  /** A chosen node stays chosen when it has gone, so that a command meant for it reaches no other. */
  async listNodes() {
    this.servers = await servers();
    const chosen = this.node.selectedOptions[0];
    const choices = [["", "Where the key is"], [ALL_PRIMARIES, "All primaries"], ...this.servers.map((it) => [it.id, `${it.address} (${it.role})`])];
    fill(this.node, options(choices), !choices.some(([id]) => id === chosen?.value) && chosen).value = chosen?.value ?? "";
    this.node.hidden = this.servers.length < 2 && !this.node.value;
  }

  /** Tab leaves the field as usual if there is nothing to complete. @param {KeyboardEvent} event */
  onKey(event) {
    const [step, first] = [{ ArrowUp: 1, ArrowDown: -1 }[event.key], this.help.querySelector("button")];
    if (step) {
      this.back = Math.max(0, Math.min(this.back + step, this.history.length));
      this.type(this.history[this.history.length - this.back] ?? "");
    } else if (event.key === "Tab" && !event.shiftKey && first) first.click();
    else return;
    event.preventDefault();
  }

  /** The field would join the lines, and `DEL a` with `GET b` would delete three keys. @param {ClipboardEvent} event */
  onPaste(event) {
    if (!/[\r\n]/.test(event.clipboardData?.getData("text").trim() ?? "")) return;
    event.preventDefault();
    fill(this.help, problem("Paste one line at a time.", "warn"));
  }

  /** @param {string} line */
  type(line) {
    this.line.value = line;
    this.line.focus();
    this.suggest();
  }

  async suggest() {
    const line = this.line.value;
    fill(this.help);
    const { help, candidates } = await this.completion.of(line);
    const words = candidates.map((it) => button(it, () => this.type(`${line.slice(0, line.lastIndexOf(" ") + 1)}${it} `), { class: "word", tabindex: -1 }));
    if (line === this.line.value) fill(this.help, bar(words), helpView(help));
  }

  /** @param {string} line */
  enter(line) {
    if (!line.trim()) return;
    const [outcome, node] = [h("div", "stack", h("span", "note", "…")), this.node.value];
    // The arguments of ACL SYNC have the hashes of passwords.
    const kept = line.replace(/^([\s"']*acl[\s"']+sync["']?)\s.*/is, "$1");
    Object.assign(this, { history: [...this.history.slice(-ENTRIES_MAX), kept], back: 0 }).type("");
    this.log.append(h("div", "entry", h("p", "typed", data(utf8(kept), 2000)), outcome));
    if (this.log.children.length > ENTRIES_MAX) this.log.firstChild?.remove();
    this.queue = this.queue.then(async () => {
      fill(outcome, await this.run(line, node).catch(problem)).parentElement?.scrollIntoView({ block: "nearest" });
    });
  }

  /** @param {string} line @param {string} node @returns {Promise<Child>} */
  async run(line, node) {
    const db = line.match(/^\s*select\s+(\d{1,9})\s*$/i)?.[1];
    if (db) return this.select(Number(db));
    if (/^\s*help\b/i.test(line)) return helpView((await this.completion.of(line.trim().slice("help".length))).help) ?? "Name a command, as in: help SET";
    if (/^\s*clear\s*$/i.test(line)) return void fill(this.log);
    const nodes = node === ALL_PRIMARIES ? await primaries() : [node || null];
    const send = (confirmed = "") => Promise.all(nodes.map((it) => call("prompt", { db: session.db, line, node: it, confirmed }).catch((error) => error)));
    const results = await send();
    const name = results.find((it) => it.confirm)?.confirm;
    if (name && !(await confirm(name, line))) return h("span", "note", "Cancelled.");
    return (name ? await send(name) : results).map((it) => (it instanceof Error ? problem(it) : this.resultView(it, line, node)));
  }

  /** Each call names its database, so SELECT only changes the page. @param {number} db */
  async select(db) {
    await read(["PING"], { db });
    session.db = db;
    fill(this.database, `db ${db} ›`);
    return "OK";
  }

  /** @param {Result} result @param {string} line @param {string} chosen */
  resultView({ node, reply: wire, whole, text, keyless }, line, chosen) {
    const reply = fromWire(wire);
    const shown = typeof reply !== "string" ? replyView(reply) : block(text ? reply.replaceAll("\r\n", "\n") : isDocument(reply) ? indented(reply) : reply);
    // Commands of search reach the other shards by themselves.
    const isPartial = keyless && !chosen && !/^\s*ft\./i.test(line) && this.servers.filter((it) => it.role === "primary").length > 1;
    const origin = isPartial ? `Sent only to ${node}, one of several shards.` : this.servers.length > 1 && node;
    return h("div", "result", shown, !whole && problem("Only the start of the reply is shown.", "warn"), h("p", "note", origin));
  }
}

/** @param {import("./completion.js").Help | null} help */
const helpView = (help) => help && [h("code", {}, help.syntax), h("p", "note", help.summary)];

/** Fails unless each shard has one, since the user has asked for all. @returns {Promise<string[]>} */
async function primaries() {
  /** @type {import("./nodes.js").Overview} */
  const { shards, problem: why } = await call("overview");
  const ids = withData(shards).map((it) => (it.primary?.role === "primary" ? it.primary.id : ""));
  if (why || ids.includes("")) throw new Error(`Nothing was sent. ${why ?? "A shard has no primary that answers."}`);
  return ids;
}

/** @param {string} name @param {string} line */
async function confirm(name, line) {
  let isConfirmed = false;
  const text = [data(utf8(line)), ` counts as dangerous. Type ${name} to run it.`];
  await ask({ title: `Run ${name}?`, text, fields: [{ name: "Name of the command" }], verb: "Run", isDangerous: true }, ([typed]) => {
    isConfirmed = typed.trim().toUpperCase() === name;
    if (!isConfirmed) throw new Error(`That is not ${name}.`);
  });
  return isConfirmed;
}

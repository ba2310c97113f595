// A JSON document as a tree. A part above 1 MB is not fetched whole, but opened by the paths of its members.
//
// Versions of RedisJSON read an escape in a path differently when they write. So an edit below such a name replaces the
// nearest enclosing value whose path has none.

import { Cut, call, EDITED_BYTES_MAX, list, ok, read, session } from "../api.js";
import { decoded, label, utf8 } from "../bytes.js";
import { ask } from "../dialog.js";
import { branch, data, empty, form, growing, h, iconButton, input, load, problem, tabs } from "../dom.js";
import { checkedValue, indented, joined, members } from "../json-text.js";
import { primariesOf } from "../nodes.js";
import { cell } from "../reply.js";
import { textView } from "../string-view.js";
import { counted, size } from "../units.js";

/** @import {Check} from "../api.js" */
/** @import {Bytes} from "../bytes.js" */
/** @import {Child} from "../dom.js" */
/** @import {Key} from "./key.js" */

const WHOLE_BYTES_MAX = 2 ** 20;
/** JSON.OBJKEYS has no pages, so larger objects are not listed. */
const NAMES_MAX = 10000;
/** Smaller parts begin open. */
const OPEN_BYTES_MAX = 2000;

/** @param {Key} key */
export function showJson(key) {
  const [path, tree] = [input("Path", { class: "grow", value: key.view.path ?? "$" }), h("div", "json stack")];
  const open = () => {
    key.view.path = path.value.trim() || "$";
    return load(tree, () => new Part(key, utf8(key.view.path ?? "$")).fetch());
  };
  return [form("bar", open, path, h("button", {}, "Open path")), open()];
}

/** The value at one path. */
class Part {
  /** The value of which this is a member, if that was fetched whole. @type {{part: Part, json: Bytes, at: number} | null} */
  enclosing = null;

  /** @param {Key} key @param {Bytes} path @param {Bytes} name */
  constructor(key, path, name = path) {
    this.key = key;
    this.path = path;
    this.name = name;
  }

  /** @param {Bytes} name A string of JSON, or an index. */
  member(name) {
    return new Part(this.key, `${this.path}[${name}]`, name.replace(/^"(.*)"$/s, "$1"));
  }

  /** @returns {Promise<Child>} */
  async fetch() {
    const { key, path } = this;
    const [sizes, types] = (await key.readAll(key.command("JSON.DEBUG MEMORY", path), key.command("JSON.TYPE", path))).map(ok).map(list);
    if (sizes.length !== 1) return empty("A path must begin with $, and lead to exactly one value.");
    if (Number(sizes[0]) > WHOLE_BYTES_MAX) return this.largeView(String(types[0]), size(sizes[0]));
    const json = String(await read(key.command("JSON.GET", path), { db: key.db, whole: true })).slice(1, -1);
    if (path === "$") key.shown = [this.unchanged(json)];
    const tree = () => this.view(json, true, json.length <= OPEN_BYTES_MAX);
    return this.name === path ? tabs({ Tree: tree, Text: () => textView(indented(json), key.view) }, key.view) : tree();
  }

  /** @param {string} type @param {string} sizeText @returns {Promise<Child>} */
  async largeView(type, sizeText) {
    const { key, path } = this;
    if (type === "string") return this.longStringView();
    const length = Number(list(await key.read(type === "array" ? "JSON.ARRLEN" : "JSON.OBJLEN", path))[0]);
    const about = `This ${type} has ${counted(length, "member")} in ${sizeText}.`;
    if (type === "object" && length > NAMES_MAX) return problem(`${about} Type the path of one to open it.`, "warn");
    const names = type === "object" && list(list(await key.read("JSON.OBJKEYS", path))[0]);
    const row = (/** @type {number} */ at) => this.member(names ? JSON.stringify(names[at]) : String(at)).unfetchedView();
    return [h("p", "note", `${about} Each is fetched when you open it.`), h("div", {}, growing(names ? names.length : length, row))];
  }

  async longStringView() {
    const reply = await this.key.read("JSON.GET", this.path);
    if (!(reply instanceof Cut)) return this.view(String(reply).slice(1, -1), false, false);
    const [value, { load: loadWhole }] = [new Cut(reply.start.slice(1), reply.length - 2), reply];
    value.load = loadWhole && (async () => (await loadWhole()).slice(1, -1));
    const edit = async () => this.askForValue((await value.load?.()) ?? "");
    const isEditable = session.writes && value.length <= EDITED_BYTES_MAX;
    return h("div", "leaf", h("span", "string", cell(value)), isEditable && h("span", "actions", iconButton("edit", `Edit ${label(this.name)}`, edit)));
  }

  unfetchedView() {
    return this.branch(h("span", "name", data(this.name)), () => load(h("div"), () => this.fetch()), false);
  }

  /** @param {Bytes} json @param {boolean} isOpen @param {boolean} areMembersOpen @returns {Child} */
  view(json, isOpen, areMembersOpen) {
    const [all, name] = [members(json), h("span", "name", data(this.name))];
    const actions = session.writes && h("span", "actions", this.actions(json));
    if (all.length === 0) return h("div", "leaf", name, h("span", json.startsWith('"') ? "string" : "number", cell(json)), actions);
    const member = (/** @type {number} */ at) => Object.assign(this.member(all[at].name), { enclosing: { part: this, json, at } });
    const content = () => growing(all.length, (at) => member(at).view(all[at].json, areMembersOpen, areMembersOpen));
    return this.branch([name, h("span", "note", `${json[0]} ${all.length} ${json.at(-1)}`), actions], content, isOpen);
  }

  /** @param {Child} summary @param {() => Child} content @param {boolean} isOpenAtFirst */
  branch(summary, content, isOpenAtFirst) {
    this.key.view.open ??= new Map();
    const element = branch(summary, content, this.key.view.open.get(this.path) ?? isOpenAtFirst);
    element.addEventListener("toggle", () => this.key.view.open?.set(this.path, element.open));
    return element;
  }

  /** @param {Bytes} json @returns {Check} */
  unchanged(json) {
    return [this.key.command("JSON.GET", this.path), `[${json}]`];
  }

  /** @param {Bytes} json As it was shown. @param {Bytes | null} next Null removes the value. @returns {Promise<void>} */
  async replace(json, next) {
    const { key, path, enclosing } = this;
    if (enclosing && hasEscape(path)) {
      const all = members(enclosing.json).flatMap((it, at) => (at !== enclosing.at ? it : next === null ? [] : { ...it, json: checkedValue(next) }));
      return enclosing.part.replace(enclosing.json, joined(enclosing.json, all));
    }
    if (hasEscape(path)) await checkSeawall();
    return key.change([this.unchanged(json)], next === null ? key.command("JSON.DEL", path) : key.command("JSON.SET", path, next));
  }

  /** @param {Bytes} json */
  actions(json) {
    const [{ path }, name] = [this, label(this.name)];
    const question = { title: `Remove ${label(path)}?`, verb: "Remove", isDangerous: true };
    return [
      iconButton("edit", `Edit ${name}`, () => this.askForValue(json)),
      "[{".includes(json[0]) && iconButton("add", `Add to ${name}`, () => this.askForMember(json)),
      path !== "$" && iconButton("remove", `Remove ${name}`, () => ask(question, () => this.replace(json, null))),
    ];
  }

  /** @param {Bytes} json */
  askForValue(json) {
    return ask({ title: `Edit ${label(this.path)}`, fields: [{ name: "JSON", value: indented(json), isLong: true }] }, ([typed]) => this.replace(json, typed));
  }

  /** @param {Bytes} json */
  askForMember(json) {
    const [title, value] = [`Add to ${label(this.path)}`, { name: "JSON", isLong: true, hint: 'A string needs its quotes: "text"' }];
    if (json[0] === "[") return ask({ title, fields: [value] }, ([typed]) => this.add(json, "0", typed));
    return ask({ title, fields: [{ name: "Name" }, value] }, ([name, typed]) => {
      if (members(json).some((it) => JSON.parse(decoded(it.name)) === decoded(name))) throw new Error("That exists already. Nothing was written.");
      return this.add(json, JSON.stringify(name), typed);
    });
  }

  /** @param {Bytes} json @param {Bytes} name As for `member`. @param {Bytes} value */
  add(json, name, value) {
    const [{ key }, { path }] = [this, this.member(name)];
    if (hasEscape(path)) return this.replace(json, joined(json, [...members(json), { name, json: checkedValue(value) }]));
    return key.change([this.unchanged(json)], json[0] === "[" ? key.command("JSON.ARRAPPEND", this.path, value) : key.command("JSON.SET", path, value));
  }
}

/** @param {Bytes} path */
const hasEscape = (path) => path.includes("\\");

/** Seawall reads a path in one way for all commands. */
async function checkSeawall() {
  const primaries = primariesOf(await call("overview"));
  if (primaries.length > 0 && primaries.every((it) => it.info.seawall_version)) return;
  throw new Error("This server may take the escape in this path for another name. Open the path of an enclosing value, and edit there. Nothing was written.");
}

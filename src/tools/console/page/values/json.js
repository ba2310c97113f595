// A JSON document as a tree. A part above 1 MB is not fetched whole, but opened by the paths of its members.

import { Cut, list, ok, read, session } from "../api.js";
import { label, utf8 } from "../bytes.js";
import { ask } from "../dialog.js";
import { branch, data, empty, form, growing, h, iconButton, input, load, problem, tabs } from "../dom.js";
import { indented, members } from "../json-text.js";
import { block, cell } from "../reply.js";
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
    return this.name === path ? tabs({ Tree: tree, Text: () => block(indented(json)) }, key.view) : tree();
  }

  /** @param {string} type @param {string} sizeText @returns {Promise<Child>} */
  async largeView(type, sizeText) {
    const { key, path } = this;
    if (type === "string") return key.read("JSON.GET", path).then((it) => cell(it instanceof Cut ? new Cut(it.start.slice(1), it.length - 2) : it));
    const length = Number(list(await key.read(type === "array" ? "JSON.ARRLEN" : "JSON.OBJLEN", path))[0]);
    const about = `This ${type} has ${counted(length, "member")} in ${sizeText}.`;
    if (type === "object" && length > NAMES_MAX) return problem(`${about} Type the path of one to open it.`, "warn");
    const names = type === "object" && list(list(await key.read("JSON.OBJKEYS", path))[0]);
    const row = (/** @type {number} */ at) => this.member(names ? JSON.stringify(names[at]) : String(at)).unfetchedView();
    return [h("p", "note", `${about} Each is fetched when you open it.`), h("div", {}, growing(names ? names.length : length, row))];
  }

  unfetchedView() {
    return this.branch(h("span", "name", data(this.name)), () => load(h("div"), () => this.fetch()), false);
  }

  /** @param {Bytes} json @param {boolean} isOpen @param {boolean} areMembersOpen @returns {Child} */
  view(json, isOpen, areMembersOpen) {
    const [all, name] = [members(json), h("span", "name", data(this.name))];
    const actions = session.writes && h("span", "actions", this.actions(json));
    if (all.length === 0) return h("div", "leaf", name, h("span", json.startsWith('"') ? "string" : "number", cell(json)), actions);
    const content = () => growing(all.length, (at) => this.member(all[at].name).view(all[at].json, areMembersOpen, areMembersOpen));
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

  /** @param {Bytes} json */
  actions(json) {
    const [{ key, path }, name] = [this, label(this.name)];
    const save = (/** @type {Bytes[]} */ [typed]) => key.change([this.unchanged(json)], key.command("JSON.SET", path, typed));
    const remove = () => key.change([this.unchanged(json)], key.command("JSON.DEL", path));
    return [
      iconButton("edit", `Edit ${name}`, () => ask({ title: `Edit ${label(path)}`, fields: [{ name: "JSON", value: indented(json), isLong: true }] }, save)),
      "[{".includes(json[0]) && iconButton("add", `Add to ${name}`, () => this.askForMember(json)),
      path !== "$" && iconButton("remove", `Remove ${name}`, () => ask({ title: `Remove ${label(path)}?`, verb: "Remove", isDangerous: true }, remove)),
    ];
  }

  /** @param {Bytes} json */
  askForMember(json) {
    const [{ key, path }, title, value] = [this, `Add to ${label(this.path)}`, { name: "JSON", isLong: true, hint: 'A string needs its quotes: "text"' }];
    if (json[0] === "[") return ask({ title, fields: [value] }, ([typed]) => key.change([this.unchanged(json)], key.command("JSON.ARRAPPEND", path, typed)));
    return ask({ title, fields: [{ name: "Name" }, value] }, async ([name, typed]) => {
      const member = this.member(JSON.stringify(name));
      await key.checkAbsent(member.unchanged(""));
      await key.change([this.unchanged(json)], key.command("JSON.SET", member.path, typed));
    });
  }
}

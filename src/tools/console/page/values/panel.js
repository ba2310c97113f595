// One key: its name, TTL and size, what can be done with any key, and the view of its type.

import { ok, session } from "../api.js";
import { ask, showDialog } from "../dialog.js";
import { bar, button, data, empty, facts, h, iconButton, load, notify, problem, reload } from "../dom.js";
import { lookUp, openKey } from "../key-search.js";
import { duration, size } from "../units.js";
import { checkedTtl, Key } from "./key.js";
import { TYPES, typeBadge } from "./types.js";

/** @import {Bytes} from "../bytes.js" */
/** @import {Entry} from "../key-search.js" */
/** @import {Form} from "./elements.js" */

const NAME_BYTES_MAX = 1024;

export class Panel {
  element = h("div", "stack");

  /** @param {Bytes} name @param {(entry: Entry) => void} onEntry Gets what each reload finds. */
  constructor(name, onEntry) {
    this.key = new Key(name, () => this.reload());
    this.onEntry = onEntry;
    this.reload();
  }

  reload() {
    load(this.element, () => this.view());
  }

  refresh() {
    return reload(this.element, () => this.view());
  }

  async view() {
    return [h("a", { class: "back", href: "#/keys" }, "← All keys"), await this.content().catch((error) => [this.title(null), problem(error)])];
  }

  async content() {
    const { node, entry, typeReply } = await lookUp(this.key.db, this.key.name);
    // An open dialog keeps the Key from which it was made, and so compares with what it has shown.
    const view = entry.type === this.key.type ? this.key.view : {};
    this.key = Object.assign(new Key(entry.name, this.key.onChange), { db: this.key.db, type: String(ok(typeReply)), bytes: entry.bytes, view });
    if (this.element.isConnected) this.onEntry(entry);
    if (entry.type === "none") return [this.title(null), empty("This key does not exist.")];
    const about = facts({ TTL: entry.ttlMs >= 0 ? duration(entry.ttlMs) : entry.ttlMs < 0 && "none", Memory: entry.bytes > 0 && size(entry.bytes), Node: node });
    const value = Promise.resolve(TYPES.get(entry.type)?.show(this.key) ?? empty("The console has no view for this type. Use the prompt."));
    return [this.title(entry), h("div", "bar about", about, session.writes && this.actions(this.key, entry)), await value.catch(problem)];
  }

  /** @param {Entry | null} entry */
  title(entry) {
    return bar(entry && typeBadge(entry.type), h("h1", "grow", data(this.key.name, NAME_BYTES_MAX)), iconButton("reload", "Reload the value", () => this.reload()));
  }

  /** @param {Key} key @param {Entry} entry */
  actions(key, entry) {
    const ttl = { name: "TTL in seconds", value: entry.ttlMs >= 0 ? String(Math.ceil(entry.ttlMs / 1000)) : "", hint: "none" };
    const setTtl = (/** @type {string} */ seconds) => key.change([], seconds ? key.command("EXPIRE", seconds) : key.command("PERSIST"));
    const remove = () => key.write(key.shown, key.command("UNLINK")).finally(key.onChange).then(() => notify("Deleted."));
    return [
      button("Set TTL", () => ask({ title: "Set the TTL", fields: [ttl] }, ([typed]) => setTtl(checkedTtl(typed)))),
      button("Rename", () => ask({ title: "Rename the key", fields: [{ name: "Name", value: key.name }] }, ([name]) => this.rename(key, entry, name))),
      button("Delete", () => ask({ title: "Delete this key?", text: data(key.name), verb: "Delete", isDangerous: true }, remove), "bad"),
    ];
  }

  /** @param {Key} key @param {Entry} entry @param {Bytes} name */
  async rename(key, entry, name) {
    if (name === key.name) return;
    const [renamed] = await key.write([], key.command("RENAMENX", name)).catch((error) => {
      throw error.message.startsWith("CROSSSLOT") ? new Error("In a cluster both names must have the same hash slot, as with a common {tag}.") : error;
    });
    if (renamed === 0n) throw new Error("A key with that name exists already. Nothing was written.");
    this.onEntry({ ...entry, type: "none" });
    openKey(name, key.db);
  }
}

export function askForNewKey() {
  const choices = (/** @type {() => void} */ close) =>
    [...TYPES].map(([name, { title, create }]) => create && button(typeBadge(name), () => Promise.resolve(close()).then(() => askForContent(title, create))));
  return showDialog("Which type of key?", (close) => [h("div", "choices", choices(close)), bar(button("Cancel", close))]);
}

/** @param {string} type @param {(key: Key) => Form} create */
function askForContent(type, create) {
  const key = new Key("", () => {});
  const { fields, save } = create(key);
  return ask({ title: `New key: ${type}`, fields: [{ name: "Name" }, ...fields] }, async ([name, ...values]) => {
    if (name === "") throw new Error("The key needs a name.");
    key.name = name;
    await key.checkAbsent([key.command("TYPE"), "none"]);
    await save(values);
    openKey(name, key.db);
  });
}

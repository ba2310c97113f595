// The key whose value is shown: how the view of each type reads it and changes it.

import { edit, read, readAll, session } from "../api.js";
import { notify } from "../dom.js";

/** @import {Check, Command} from "../api.js" */
/** @import {Bytes} from "../bytes.js" */
/** @typedef {{cursor: string, skipped: number}} Position Where a page of elements begins. An empty cursor is the start. */
/** @typedef {{tab?: string, filter?: string, isReversed?: boolean, isLoaded?: boolean, parts?: Record<string, number>, pages?: Position[], path?: string, open?: Map<Bytes, boolean>}} ViewState */

export class Key {
  db = session.db;
  type = "none";
  /** Its memory, or NaN if the server does not tell. */
  bytes = Number.NaN;
  /** Where the user is within the value. It outlasts an edit. @type {ViewState} */
  view = {};
  /** What the deletion of the whole key compares, beside its type. @type {Check[]} */
  shown = [];

  /** @param {Bytes} name @param {() => void} onChange */
  constructor(name, onChange) {
    this.name = name;
    this.onChange = onChange;
  }

  /** @param {string} command As in `GET` or `XINFO GROUPS`. @param {Command} rest @returns {Command} */
  command(command, ...rest) {
    return [...command.split(" "), this.name, ...rest];
  }

  /** @param {string} command @param {Command} rest */
  read(command, ...rest) {
    return read(this.command(command, ...rest), { db: this.db });
  }

  /** The replies may be errors. @param {Command[]} commands */
  async readAll(...commands) {
    return (await readAll(commands, { db: this.db })).replies;
  }

  /** The type is always compared: a key that has expired must not come back without its TTL. @param {Check[]} checks @param {Command[]} writes */
  write(checks, ...writes) {
    return edit(this.db, this.name, [[this.command("TYPE"), this.type], ...checks], writes);
  }

  /** `write`, after which the key is shown anew. So it is after a refusal, since the value may have changed. @param {Check[]} checks @param {Command[]} writes */
  async change(checks, ...writes) {
    await this.write(checks, ...writes).finally(this.onChange);
    notify("Saved.");
  }

  /** Writes something new, unless `absence` shows that its name is taken. @param {Check} absence @param {Command[]} writes */
  async add(absence, ...writes) {
    await this.checkAbsent(absence);
    await this.change([absence], ...writes);
  }

  /** Only for a clear message. The transaction makes the same check. @param {Check} absence */
  async checkAbsent([command, expected]) {
    if (String(await read(command, { db: this.db })) !== String(expected)) throw new Error("That exists already. Nothing was written.");
  }
}

/** @param {Bytes} seconds As the user has typed them. */
export function checkedTtl(seconds) {
  // With 0 the server would delete the key or the field.
  if (!/^([1-9]\d{0,9})?$/.test(seconds.trim())) throw new Error("A TTL is a whole number of seconds, at least 1.");
  return seconds.trim();
}

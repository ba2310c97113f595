// A search for keys over all shards, which goes on in bounded steps.

import { call, fromWire, list, readAll, session } from "./api.js";

/** @import {Reply} from "./api.js" */
/** @import {Bytes} from "./bytes.js" */
/** @typedef {{name: Bytes, type: string, ttlMs: number, bytes: number}} Entry A number that the server has not told is NaN. */

/** @param {Bytes} name @param {Reply[]} replies Those of TYPE, PTTL and MEMORY USAGE. @returns {Entry} */
function entryOf(name, [type, ttl, bytes]) {
  return { name, type: typeof type === "string" ? type : "?", ttlMs: Number(ttl), bytes: Number(bytes) };
}

/** `typeReply` is an error if the user may not read the key. @param {number} db @param {Bytes} name */
export async function lookUp(db, name) {
  const { node, replies } = await readAll([["TYPE", name]], { db });
  // Each denial is a record in the audit log, so a key that is denied is asked about once.
  const exists = typeof replies[0] === "string" && replies[0] !== "none";
  const details = exists ? (await readAll([["PTTL", name], ["MEMORY", "USAGE", name]], { db })).replies : [];
  return { node, entry: entryOf(name, [replies[0], ...details]), typeReply: replies[0] };
}

/** Goes to the page of a key, or reloads it. @param {Bytes} name */
export function openKey(name, db = session.db) {
  const hash = `#/keys?${new URLSearchParams({ db: String(db), key: btoa(name) })}`;
  if (location.hash === hash) dispatchEvent(new Event("hashchange"));
  else location.hash = hash;
}

export class KeySearch {
  /** SCAN may return a key twice. @type {Map<Bytes, Entry>} */
  found = new Map();
  /** Why keys or their details may be missing. @type {Set<string>} */
  notes = new Set();
  /** Names that the user is unlikely to be allowed to read, so the server was not asked about them. @type {Set<Bytes>} */
  unchecked = new Set();
  cursors = {};
  steps = 0;
  examined = 0;
  isComplete = false;
  db = session.db;

  /** @param {Bytes} pattern @param {string} type */
  constructor(pattern = "*", type = "") {
    this.pattern = pattern;
    this.type = type;
  }

  /** A refresh does not count as the user's input. */
  async advance(isRefresh = false) {
    const step = await call(isRefresh ? "refresh-keys" : "keys", { db: this.db, pattern: btoa(this.pattern), type: this.type || null, cursors: this.cursors });
    Object.assign(this, { cursors: step.cursors, examined: this.examined + step.examined, isComplete: step.complete, notes: new Set(step.notes) });
    this.steps++;
    for (const name of step.unchecked) this.unchecked.add(atob(name));
    for (const [name, ...replies] of list(fromWire(step.keys)).map(list)) {
      this.found.set(String(name), entryOf(String(name), replies));
      for (const it of replies) if (it instanceof Error && it.message.startsWith("NOPERM")) this.notes.add(it.message);
    }
  }

  /** Among millions of keys a scan may take long to come to this one. @param {Bytes} name */
  async addExact(name) {
    const { entry } = await lookUp(this.db, name);
    if (this.type ? entry.type === this.type : !["none", "?"].includes(entry.type)) this.found.set(name, entry);
  }
}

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
  const { node, replies } = await readAll([["TYPE", name], ["PTTL", name], ["MEMORY", "USAGE", name]], { db });
  return { node, entry: entryOf(name, replies), typeReply: replies[0] };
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
  cursors = {};
  examined = 0;
  isComplete = false;
  db = session.db;

  /** @param {Bytes} pattern @param {string} type */
  constructor(pattern = "*", type = "") {
    this.pattern = pattern;
    this.type = type;
  }

  async advance() {
    const step = await call("keys", { db: this.db, pattern: btoa(this.pattern), type: this.type || null, cursors: this.cursors });
    Object.assign(this, { cursors: step.cursors, examined: this.examined + step.examined, isComplete: step.complete, notes: new Set(step.notes) });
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

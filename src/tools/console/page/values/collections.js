// Hashes, lists, sets and sorted sets.
//
// An edit adds before it removes. Otherwise the last element would take the key with it, and so its TTL.

import { list, Problem, pairs } from "../api.js";
import { h } from "../dom.js";
import { cell } from "../reply.js";
import { duration } from "../units.js";
import { checkedTtl } from "./key.js";

/** @import {Check, Command, Reply} from "../api.js" */
/** @import {Bytes} from "../bytes.js" */
/** @import {Collection} from "./elements.js" */
/** @import {Key} from "./key.js" */

/** @param {string} command @param {(reply: Reply) => Reply[][]} rowsOf @returns {Collection["scan"]} */
const scanBy = (command, rowsOf) => async (key, cursor, count, pattern) => {
  const [next, elements] = list(await key.read(command, cursor || 0, "MATCH", pattern, "COUNT", count));
  return { rows: rowsOf(elements), next: next === "0" ? null : String(next) };
};

/** @param {string} command @returns {Collection["find"]} */
const findBy = (command) => async (key, name) => {
  const value = await key.read(command, name);
  return value === null ? null : [name, value];
};

/** @param {Reply} reply */
const singles = (reply) => list(reply).map((it) => [it]);

/** A page from `count` rows and one more, which tells where the next begins. @param {Reply[][]} rows @param {number} count @param {(row: Reply[]) => unknown} cursorOf */
export function sliceOf(rows, count, cursorOf) {
  return { rows: rows.slice(0, count), next: rows.length > count ? String(cursorOf(rows[count])) : null };
}

/** Adds the TTL of each row's field or member, if the server has such. @param {string} command @param {string} keyword @returns {Collection["complete"]} */
const withTtls = (command, keyword) => async (key, rows) => {
  const [ttls] = await key.readAll(key.command(command, keyword, rows.length, ...rows.map((it) => String(it[0]))));
  return rows.map((row, at) => [...row, list(ttls)[at] ?? ""]);
};

/** @param {Reply} ttl */
const ttlCell = (ttl) => Number(ttl) > 0 && h("span", "note", duration(ttl));

/** The expiry of a field or member, and the check that it is still the same. @param {Key} key @param {Command} question @returns {Promise<{checks: Check[], unixMs: number}>} */
async function expiryOf(key, question) {
  const [reply] = await key.readAll(question);
  if (reply instanceof Problem && reply.kind === "lacking") return { checks: [], unixMs: -1 };
  return { checks: [[question, reply]], unixMs: Number(list(reply)[0]) };
}

/** Rows are a field, its value, and its TTL in milliseconds if the server has such. @type {Collection} */
export const HASH = {
  noun: ["field"],
  columns: ["Field", "Value", "TTL"],
  length: (key) => key.read("HLEN"),
  scan: scanBy("HSCAN", pairs),
  find: findBy("HGET"),
  complete: withTtls("HPTTL", "FIELDS"),
  cells: ([field, value, ttl]) => [cell(field), cell(value), ttlCell(ttl)],
  add: (key) => ({
    fields: [{ name: "Field" }, { name: "Value", isLong: true }],
    save: ([field, value]) => key.add([key.command("HEXISTS", field), 0n], key.command("HSET", field, value)),
  }),
  edit(key, [field, value, ttl]) {
    const shownTtl = Number(ttl) > 0 ? String(Math.ceil(Number(ttl) / 1000)) : "";
    return {
      fields: [{ name: "Value", value, isLong: true }, ...(ttl ? [{ name: "TTL in seconds", value: shownTtl, hint: "none" }] : [])],
      async save([typed, seconds = ""]) {
        const { checks, writes } = seconds === shownTtl ? await keptExpiry(key, field) : newExpiry(key, field, checkedTtl(seconds));
        await key.change([[key.command("HGET", field), value], ...checks], key.command("HSET", field, typed), ...writes);
      },
    };
  },
  remove: (key, [field, value]) => key.change([[key.command("HGET", field), value]], key.command("HDEL", field)),
};

/** HSET drops a field's TTL, so it is set again. @param {Key} key @param {Bytes} field @returns {Promise<{checks: Check[], writes: Command[]}>} */
async function keptExpiry(key, field) {
  const { checks, unixMs } = await expiryOf(key, key.command("HPEXPIRETIME", "FIELDS", 1, field));
  return { checks, writes: unixMs > 0 ? [key.command("HPEXPIREAT", unixMs, "FIELDS", 1, field)] : [] };
}

/** @param {Key} key @param {Bytes} field @param {string} seconds */
function newExpiry(key, field, seconds) {
  return { checks: [], writes: seconds ? [key.command("HEXPIRE", seconds, "FIELDS", 1, field)] : [] };
}

/** @type {Collection} */
export const LIST = {
  noun: ["element"],
  columns: ["Index", "Element"],
  length: (key) => key.read("LLEN"),
  async range(key, cursor, count) {
    const [first, { isReversed }] = [Number(cursor), key.view];
    const elements = list(await key.read("LRANGE", ...(isReversed ? [-1 - first - count, -1 - first] : [first, first + count])));
    const rows = (isReversed ? elements.reverse() : elements).map((it, at) => [String(isReversed ? -1 - first - at : first + at), it]);
    return sliceOf(rows, count, () => first + count);
  },
  add: (key) => ({
    fields: [{ name: "Element", isLong: true, hint: "It is added at the tail." }],
    save: ([element]) => key.change([], key.command("RPUSH", element)),
  }),
  edit: (key, [index, value]) => ({
    fields: [{ name: "Element", value, isLong: true }],
    save: ([typed]) => key.change([[key.command("LINDEX", index), value]], key.command("LSET", index, typed)),
  }),
  remove(key, [index, value]) {
    // No command removes by index, and other elements may be equal to this one.
    const [marker, direction] = [crypto.randomUUID(), Number(index) < 0 ? -1 : 1];
    return key.change([[key.command("LINDEX", index), value]], key.command("LSET", index, marker), key.command("LREM", direction, marker));
  },
};

/** @type {Collection} */
export const SET = {
  noun: ["member"],
  columns: ["Member", "TTL"],
  length: (key) => key.read("SCARD"),
  scan: scanBy("SSCAN", singles),
  find: async (key, member) => ((await key.read("SISMEMBER", member)) === 1n ? [member] : null),
  complete: withTtls("SPTTL", "MEMBERS"),
  cells: ([member, ttl]) => [cell(member), ttlCell(ttl)],
  add: (key) => ({
    fields: [{ name: "Member" }],
    save: ([member]) => key.add([key.command("SISMEMBER", member), 0n], key.command("SADD", member)),
  }),
  edit: (key, [value]) => ({
    fields: [{ name: "Member", value }],
    async save([typed]) {
      if (typed === value) return;
      await key.checkAbsent([key.command("SISMEMBER", typed), 0n]);
      const { checks, unixMs } = await expiryOf(key, key.command("SPEXPIRETIME", "MEMBERS", 1, value));
      const add = unixMs > 0 ? key.command("SADDEX", "PXAT", unixMs, "MEMBERS", 1, typed) : key.command("SADD", typed);
      await key.change([[key.command("SMISMEMBER", value, typed), [1n, 0n]], ...checks], add, key.command("SREM", value));
    },
  }),
  remove: (key, [member]) => key.change([[key.command("SISMEMBER", member), 1n]], key.command("SREM", member)),
};

/** @type {Collection} */
export const SORTED_SET = {
  noun: ["member"],
  columns: ["Member", "Score"],
  length: (key) => key.read("ZCARD"),
  scan: scanBy("ZSCAN", pairs),
  find: findBy("ZSCORE"),
  async range(key, cursor, count) {
    const reply = await key.read(key.view.isReversed ? "ZREVRANGE" : "ZRANGE", Number(cursor), Number(cursor) + count, "WITHSCORES");
    return sliceOf(pairs(reply), count, () => Number(cursor) + count);
  },
  /** ZSCAN may write a score with other digits than ZSCORE, with which an edit compares. */
  async complete(key, rows) {
    const scores = key.view.filter ? list(await key.read("ZMSCORE", ...rows.map((it) => String(it[0])))) : [];
    return rows.map(([member, score], at) => [member, scores[at] ?? score]);
  },
  add: (key) => ({
    fields: [{ name: "Member" }, { name: "Score", value: "0" }],
    save: ([member, score]) => key.add([key.command("ZSCORE", member), null], key.command("ZADD", score.trim(), member)),
  }),
  edit: (key, [member, value]) => ({
    fields: [{ name: "Score", value }],
    save: ([typed]) => key.change([[key.command("ZSCORE", member), value]], key.command("ZADD", typed.trim(), member)),
  }),
  remove: (key, [member, score]) => key.change([[key.command("ZSCORE", member), score]], key.command("ZREM", member)),
};

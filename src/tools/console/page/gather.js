// Asks several nodes. One that fails does not hide the others.

import { read } from "./api.js";
import { problem } from "./dom.js";

/** @import {Command, Reply, Server} from "./api.js" */

/** @template T @param {Server[]} nodes @param {Command | ((node: Server) => Promise<Reply>)} question @param {(reply: Reply) => T[]} rowsOf */
export async function gather(nodes, question, rowsOf) {
  const ask = Array.isArray(question) ? (/** @type {Server} */ node) => read(question, { db: 0, node: node.id, whole: true }) : question;
  const replies = await Promise.all(nodes.map((it) => ask(it).catch((error) => error)));
  const errors = nodes.flatMap((it, at) => (replies[at] instanceof Error ? problem(`${it.address}: ${replies[at].message}`, "warn") : []));
  if (errors.length === nodes.length) throw replies[0] ?? new Error("No node answers.");
  const answered = nodes.filter((_, at) => !(replies[at] instanceof Error));
  return { errors, answered, rows: answered.flatMap((node) => rowsOf(replies[nodes.indexOf(node)]).map((row) => ({ row, node }))) };
}

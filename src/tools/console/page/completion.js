// The names and the syntax of commands, from the server's COMMAND LIST and COMMAND DOCS.

import { fields, list, read } from "./api.js";
import { label } from "./bytes.js";

/** @import {Reply} from "./api.js" */
/** @typedef {{syntax: string, summary: string}} Help */

const CANDIDATES_MAX = 12;

export class Completion {
  /** As in `GET` and `CONFIG GET`. @type {string[]} */
  names = [];
  /** The whole of COMMAND DOCS takes a server milliseconds, so each command is asked for alone. @type {Map<string, Promise<Help | null>>} */
  helps = new Map();

  async loadNames() {
    const names = list(await read(["COMMAND", "LIST"], { db: 0 })).map((it) => String(it).replace("|", " ").toUpperCase());
    this.names = names.filter((it) => /^[\w. -]+$/.test(it) && !/(^|\.)_/.test(it)).sort();
  }

  /** The help for the line's command, and what its last word can become. @param {string} line */
  async of(line) {
    const words = line.trimStart().toUpperCase().split(/\s+/);
    const [begun, typed] = [words[words.length - 1], words.join(" ")];
    const name = [words.slice(0, 2).join(" "), words[0]].find((it) => this.names.includes(it));
    const help = name ? await this.help(name) : null;
    const commands = this.names.filter((it) => typed && it.startsWith(typed)).map((it) => it.split(" ")[words.length - 1]);
    const keywords = (words.length > 1 && begun && help?.syntax.slice(name?.length).match(/\b[A-Z][A-Z_-]+\b/g)) || [];
    return { help, candidates: [...new Set([...commands, ...keywords])].filter((it) => it.startsWith(begun)).slice(0, CANDIDATES_MAX) };
  }

  /** @param {string} name */
  help(name) {
    const fetch = () => read(["COMMAND", "DOCS", name.replace(" ", "|")], { db: 0 }).then((reply) => helpOf(name, fields(list(reply)[1])), () => null);
    const help = this.helps.get(name) ?? fetch();
    this.helps.set(name, help);
    return help;
  }
}

/** @param {string} name @param {Map<string, Reply>} docs @returns {Help} */
function helpOf(name, docs) {
  return { syntax: [name, ...list(docs.get("arguments")).map(syntaxOf)].join(" "), summary: label(String(docs.get("summary") ?? "")) };
}

/** @param {Reply} reply @returns {string} */
function syntaxOf(reply) {
  const argument = fields(reply);
  const [type, flags, parts] = [argument.get("type"), list(argument.get("flags")), list(argument.get("arguments")).map(syntaxOf)];
  const own = parts.join(type === "oneof" ? " | " : " ") || (type !== "pure-token" && (argument.get("display_text") ?? argument.get("name")));
  const text = [argument.get("token"), own, flags.includes("multiple") && "…"].filter(Boolean).join(" ");
  return flags.includes("optional") ? `[${text}]` : type === "oneof" ? `<${text}>` : text;
}

// The users of all nodes, and what the nodes have denied.

import { fields, inspect, list, servers } from "./api.js";
import { badge, bar, data, fill, h, iconButton, reload, table, tabs } from "./dom.js";
import { gather } from "./gather.js";
import { count, counted, time } from "./units.js";

/** @import {Server} from "./api.js" */
/** @import {Bytes} from "./bytes.js" */

/** The default of acllog-max-len. */
const DENIALS = 128;
const RULES_BYTES_MAX = 2000;
/** The rules of a user, with each selector as one. */
const RULE = /\(.*?\)(?= \(|$)|[^ ]+/gs;
/** Each rule goes into the first column that takes it. */
const COLUMNS = { state: /^(on|off|nopass|(skip-)?sanitize-payload|resetchannels|#.*)$/s, keys: /^[~%]/, channels: /^&/, commands: /^[+-]/, others: /^/ };

export class UsersPage {
  /** @type {{tab?: string}} */
  state = {};
  element = h("section", "card stack users");

  show() {
    fill(this.element, this.view());
  }

  /** A server may record each listing of its users, so only the denials are refreshed. */
  async refresh() {
    if (this.state.tab === "ACL LOG") await reload(this.element, () => this.view());
  }

  view() {
    const heading = (/** @type {string} */ text) => bar(h("span", "note grow", text), iconButton("reload", "Reload", () => this.show()));
    return tabs({ Users: () => usersView(heading), "ACL LOG": () => denialsView(heading) }, this.state);
  }
}

/** A user whose rules differ between nodes has a row for each form. @param {(text: string) => Node} heading */
async function usersView(heading) {
  const { rows, errors, answered } = await gather(await servers(), (node) => inspect("users", ["ACL", "LIST"], node), (reply) => list(reply).map(String));
  const forms = [...Map.groupBy(rows, (it) => it.row)].sort(([one], [other]) => (one < other ? -1 : 1));
  const cells = forms.map(([line, places]) => [...userCells(line), nodesCell(places.map((it) => it.node), answered)]);
  const users = new Set(forms.map(([line]) => line.split(" ")[1]));
  const text = `${counted(users.size, "user")} at ${counted(answered.length, "node")}. ACL SETUSER at the prompt changes one.`;
  return [errors, heading(text), table(["User", "State", "Passwords", "Keys", "Channels", "Commands", "Other rules", "Nodes"], cells)];
}

/** @param {Bytes} line One of ACL LIST, with a mark in place of each password's hash. */
function userCells(line) {
  const [, name, ...rest] = line.split(" ");
  const columnOf = (/** @type {Bytes} */ rule) => Object.entries(COLUMNS).find(([, form]) => form.test(rule))?.[0] ?? "";
  const rules = Map.groupBy(rest.join(" ").match(RULE) ?? [], columnOf);
  const state = rules.get("state") ?? [];
  const passwords = state.includes("nopass") ? badge("any password", "warn") : count(state.filter((it) => it.startsWith("#")).length);
  const others = ["keys", "channels", "commands", "others"].map((it) => data(rules.get(it)?.join(" ") ?? null, RULES_BYTES_MAX));
  return [data(name), state.includes("on") ? badge("on", "good") : badge("off"), passwords, ...others];
}

/** @param {Server[]} nodes @param {Server[]} all */
function nodesCell(nodes, all) {
  if (nodes.length === all.length) return all.length === 1 ? nodes[0].address : "all";
  return [badge(`only ${nodes.length} of ${all.length}`, "warn"), nodes.map((it) => h("p", "note", it.address))];
}

/** @param {(text: string) => Node} heading */
async function denialsView(heading) {
  const { rows, errors } = await gather(await servers(), ["ACL", "LOG", DENIALS], (reply) => list(reply).map(fields));
  const dated = rows.map((it) => ({ ...it, unixMs: Number(it.row.get("timestamp-last-updated") ?? Date.now() - 1000 * Number(it.row.get("age-seconds"))) }));
  const cells = dated.sort((one, other) => other.unixMs - one.unixMs).map(({ row, node, unixMs }) => [
    time(unixMs),
    data(row.get("username")),
    badge(data(row.get("reason")), row.get("reason") === "auth" ? "bad" : "warn"),
    data(row.get("object")),
    count(row.get("count")),
    data(String(row.get("client-info")).match(/ addr=([^ ]*)/)?.[1]),
    node.address,
  ]);
  const text = "Failed logins and denied requests, the newest first. A server merges those that are alike.";
  return [errors, heading(text), table(["Last time", "User", "Reason", "Object", "Count", "Client", "Node"], cells, "Nothing has been denied.")];
}

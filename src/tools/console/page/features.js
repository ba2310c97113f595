// Proxies, triggers, shared users and audit logs, from the doctor's report. What is not in use is not shown.

import { badge, h, table } from "./dom.js";
import { size } from "./units.js";

/** @typedef {{node: string, name: string, library: string, event: string, calls: number, failures: number, last_error: string | null}} Trigger */
/** @typedef {{node: string, status: "ok" | "err" | "off", records: number, dropped: number}} Audit */
/** @typedef {{node: string, registered: number, links: number, reply_bytes: number, message_bytes: number}} Proxies */
/** @typedef {{proxies?: Proxies[], triggers?: Trigger[], shared_users?: {agree: boolean, text: string}[], audit?: Audit[]}} Features */

const AUDIT_STATES = { ok: ["is written", "good"], err: ["fails", "bad"], off: ["is off", "warn"] };

/** @param {number} count */
const figure = (count) => count.toLocaleString("en");
/** A count that should be zero. @param {number} count */
const losses = (count) => (count > 0 ? badge(figure(count), "bad") : "0");

/** @param {Features} features */
export function featuresView({ proxies, triggers, shared_users: users, audit }) {
  const parts = {
    Proxies: proxies && table(["Primary", "Proxies", "Connections", "Remembered replies", "Kept messages"], proxies.map(proxyCells)),
    Triggers: triggers && table(["Trigger", "Library", "Event", "Calls", "Failures", "Last error", "Node"], triggers.map(triggerCells)),
    "Shared users": users?.map((it) => h("p", {}, it.agree ? badge("agreed", "good") : badge("not agreed", "warn"), " ", it.text)),
    "Audit log": audit && table(["Node", "State", "Records", "Dropped"], audit.map(auditCells)),
  };
  return Object.entries(parts).map(([title, content]) => content && h("div", "stack feature", h("h3", {}, title), content));
}

/** @param {Proxies} it */
const proxyCells = (it) => [it.node, figure(it.registered), figure(it.links), size(it.reply_bytes), size(it.message_bytes)];

/** @param {Trigger} it */
const triggerCells = (it) => [it.name, it.library, it.event, figure(it.calls), losses(it.failures), it.last_error, it.node];

/** @param {Audit} audit */
function auditCells({ node, status, records, dropped }) {
  const [text, tone] = AUDIT_STATES[status];
  return [node, badge(text, tone), figure(records), losses(dropped)];
}

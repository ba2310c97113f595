// Triggers, shared users and audit logs, from the doctor's report. What is not in use is not shown.

import { badge, h, table } from "./dom.js";

/** @typedef {{node: string, name: string, library: string, event: string, calls: number, failures: number, last_error: string | null}} Trigger */
/** @typedef {{node: string, status: "ok" | "err" | "off", records: number, dropped: number}} Audit */
/** @typedef {{triggers?: Trigger[], shared_users?: {agree: boolean, text: string}[], audit?: Audit[]}} Features */

const AUDIT_STATES = { ok: ["is written", "good"], err: ["fails", "bad"], off: ["is off", "warn"] };

/** @param {number} count */
const figure = (count) => count.toLocaleString("en");
/** A count that should be zero. @param {number} count */
const losses = (count) => (count > 0 ? badge(figure(count), "bad") : "0");

/** @param {Features} features */
export function featuresView({ triggers, shared_users: users, audit }) {
  const parts = {
    Triggers: triggers && table(["Trigger", "Library", "Event", "Calls", "Failures", "Last error", "Node"], triggers.map(triggerCells)),
    "Shared users": users?.map((it) => h("p", {}, it.agree ? badge("agreed", "good") : badge("not agreed", "warn"), " ", it.text)),
    "Audit log": audit && table(["Node", "State", "Records", "Dropped"], audit.map(auditCells)),
  };
  return Object.entries(parts).map(([title, content]) => content && h("div", "stack feature", h("h3", {}, title), content));
}

/** @param {Trigger} it */
const triggerCells = (it) => [it.name, it.library, it.event, figure(it.calls), losses(it.failures), it.last_error, it.node];

/** @param {Audit} audit */
function auditCells({ node, status, records, dropped }) {
  const [text, tone] = AUDIT_STATES[status];
  return [node, badge(text, tone), figure(records), losses(dropped)];
}

// The report of `seawall doctor`.

import { call } from "./api.js";
import { badge, branch, empty, facts, h } from "./dom.js";
import { featuresView } from "./features.js";
import { time } from "./units.js";

/** @import {Features} from "./features.js" */
/** @typedef {{severity: string, check: string, nodes: string[], problem: string, risk: string, fix: string}} Finding */
/**
 * @typedef {object} Report
 * @property {{answer: string, shards: {why: string}[]}} write
 * @property {Record<string, {text: string}[]>} losses
 * @property {Finding[]} findings
 * @property {{what: string, why: string}[]} not_checked
 */

const FAILURES = { crash: "What a crash loses", power_loss: "What a power loss loses", partition: "What a partition loses" };
/** The checks whose findings stay open when the report is replaced. @type {Set<string>} */
const opened = new Set();

/** @param {string[]} texts */
const paragraphs = (texts) => [...new Set(texts)].map((it) => h("p", {}, it));

export async function doctorView() {
  /** @type {Report & Features} */
  const { write, losses, findings, not_checked: gaps, ...features } = await call("doctor");
  const answer = badge(write.answer, { yes: "good", no: "bad" }[write.answer] ?? "warn");
  const outlook = Object.entries(FAILURES).map(([name, title]) => h("div", {}, h("h3", {}, title), paragraphs(losses[name].map((it) => it.text))));
  return [
    h("div", "outlook", h("div", {}, h("h3", {}, "Would a write succeed? ", answer), paragraphs(write.shards.map((it) => it.why))), outlook),
    h("div", "findings", findings.length > 0 ? findings.map(findingView) : empty("The doctor has no findings.")),
    featuresView(features),
    h("div", gaps.some((it) => /NOPERM|WRONGPASS/.test(it.why)) ? "note denied" : "note", paragraphs([...gaps.map((it) => `Not checked: ${it.what}: ${it.why}`), `Examined at ${time(Date.now())}.`])),
  ];
}

/** @param {Finding} finding */
function findingView({ severity, check, nodes, problem, risk, fix }) {
  const summary = [badge(severity, severity === "danger" ? "bad" : "warn"), h("span", "grow", nodes.length === 1 && !problem.includes(nodes[0]) && `${nodes[0]}: `, problem)];
  const element = branch(summary, () => facts({ Risk: risk, Fix: fix, Nodes: nodes.join(", "), Check: check }), opened.has(check));
  element.addEventListener("toggle", () => (element.open ? opened.add(check) : opened.delete(check)));
  return element;
}

// The overview: a picture of the deployment, a few figures, the changes that this tab has seen, and the doctor.

import { call } from "./api.js";
import { sparkline } from "./chart.js";
import { doctorView } from "./doctor.js";
import { badge, bar, button, empty, fill, h, load, problem, ROWS_MAX, table } from "./dom.js";
import { hasPrimary, membersOf, peerTone, primariesOf, stateOf, summaryOf, withData, withFormerPrimaries } from "./nodes.js";
import { Picture } from "./picture.js";
import { count, counted, duration, size, sum, time } from "./units.js";

/** @import {Member, Overview, Shard, State} from "./nodes.js" */

/** Each poll asks all nodes, so a large deployment is polled less often. */
const [POLL_MS, POLL_MS_PER_NODE] = [1000, 100];
/** The doctor asks much more than a poll, and an audit log records that. It examines again after this time, with a change of a node and without. */
const [DOCTOR_AFTER_CHANGE_MS, DOCTOR_MS] = [3000, 300000];
const SAMPLES_MAX = 120;
/** Sums over the primaries. @type {[string, (node: Member) => unknown, (sum: number) => string][]} */
const FIGURES = [
  ["Keys", (node) => sum(Object.values(node.keys), Number), count],
  ["Memory", (node) => node.info.used_memory, size],
  ["Commands a second", (node) => node.info.instantaneous_ops_per_sec, count],
  ["Clients", (node) => node.info.connected_clients, count],
];

export class OverviewPage {
  isPolling = false;
  examination = { isDue: true, begunAt: 0 };
  /** @type {number[][]} */
  samples = [];
  /** By address. @type {Map<string, State>} */
  states = new Map();
  /** @type {Shard[]} */
  shown = [];
  /** @type {Picture[]} */
  pictures = [];
  headline = h("div", "headline", h("h1", {}, "Finding the nodes…"));
  figures = h("div", "figures");
  shards = h("div", "shards");
  regions = h("section", { class: "card stack wide regions", hidden: true });
  changes = h("ol", { class: "changes", "aria-live": "polite" });
  doctor = h("div", "stack doctor", empty("Examining…"));
  details = h(
    "div",
    { class: "details", hidden: true },
    this.figures,
    this.shards,
    h("section", "card stack", h("h2", {}, "Changes"), this.changes, empty("When a node fails or changes its role while this page is open, it is listed here.")),
    this.regions,
    h("section", "card stack wide", bar(h("h2", "grow", "Doctor"), button("Examine again", () => this.examine())), this.doctor),
  );
  element = h("div", "stack", this.headline, this.details);

  constructor() {
    document.addEventListener("visibilitychange", () => this.show());
    addEventListener("resize", () => this.shown.length > 0 && this.showShards(this.shown));
  }

  async show() {
    if (this.isPolling) return;
    this.isPolling = true;
    while (this.element.isConnected && !document.hidden) {
      this.update(await call("overview").catch((error) => ({ problem: error.message, shards: [] })));
      await new Promise((resolve) => setTimeout(resolve, Math.max(POLL_MS, POLL_MS_PER_NODE * this.states.size)));
    }
    this.isPolling = false;
  }

  /** @param {Overview} overview */
  update(overview) {
    overview.shards = withFormerPrimaries(overview.shards, this.shown);
    this.details.classList.toggle("stale", Boolean(overview.problem));
    fill(this.headline, overview.problem ? [h("h1", "warn", "The nodes cannot be shown"), problem(overview.problem, "warn")] : headline(overview));
    if (overview.problem) return;
    this.details.hidden = false;
    this.shown = overview.shards;
    this.showFigures(primariesOf(overview), withData(overview.shards).every(hasPrimary));
    this.showShards(overview.shards);
    this.showRegions(primariesOf(overview).filter((it) => it.region));
    this.noteChanges(overview.shards);
    const { isDue, begunAt } = this.examination;
    // Each denial is a record in the audit log, so an examination that has met one is not repeated without a reason.
    const pauseMs = isDue ? DOCTOR_AFTER_CHANGE_MS : this.doctor.querySelector(".denied") ? Infinity : DOCTOR_MS;
    if (!this.doctor.ariaBusy && Date.now() - begunAt > pauseMs) this.examine();
    this.doctor.classList.toggle("stale", this.examination.isDue);
  }

  examine() {
    this.examination = { isDue: false, begunAt: Date.now() };
    load(this.doctor, doctorView);
  }

  /** A sum that lacks a shard would look like a loss of data. @param {Member[]} primaries @param {boolean} isComplete */
  showFigures(primaries, isComplete) {
    const sample = FIGURES.map(([, amount]) => sum(primaries, amount));
    if (isComplete) this.samples = [...this.samples.slice(1 - SAMPLES_MAX), sample];
    const graph = (/** @type {number} */ at) => sparkline(this.samples.map((it) => it[at]));
    const values = FIGURES.map(([, , text], at) => (isComplete ? text(sample[at]) : "–"));
    fill(this.figures, FIGURES.map(([name], at) => h("div", "card figure", h("p", "note", name), h("strong", {}, values[at]), graph(at))));
  }

  /** @param {Shard[]} shards */
  showShards(shards) {
    if (this.pictures.length !== shards.length) {
      this.pictures = shards.map((_, at) => this.pictures[at] ?? new Picture());
      fill(this.shards, this.pictures.map((it) => it.element));
    }
    const other = shards.length > 1 ? "Without slots" : shards[0].name || "Nodes";
    for (const [at, shard] of shards.entries()) this.pictures[at].show(shard, shard.slots.length > 0 ? `Shard ${at + 1}` : other);
  }

  /** @param {Member[]} primaries */
  showRegions(primaries) {
    this.regions.hidden = primaries.length === 0;
    fill(this.regions, primaries.map(regionView));
  }

  /** @param {Shard[]} shards */
  noteChanges(shards) {
    const before = this.states;
    this.states = new Map(shards.flatMap((shard) => membersOf(shard).map((it) => [it.address, stateOf(it, shard)])));
    for (const address of before.size > 0 ? new Set([...before.keys(), ...this.states.keys()]) : []) {
      const { tone, text } = this.states.get(address) ?? { tone: "warn", text: "is no longer listed" };
      if (text === before.get(address)?.text) continue;
      this.changes.prepend(h("li", tone, h("time", "note", time(Date.now()).slice(-8)), h(tone === "bad" || text === "is the primary" ? "strong" : "span", {}, h("span", "data", address), ` ${text}`)));
      this.changes.children[ROWS_MAX]?.remove();
      this.examination.isDue = true;
    }
  }
}

/** @param {Overview} overview */
function headline({ title, shards }) {
  const [nodes, { tone, text }] = [shards.flatMap(membersOf), summaryOf(shards)];
  const parts = [title, shards.length > 1 && counted(shards.length, "shard"), nodes.length > 1 && counted(nodes.length, "node")];
  return [h("h1", tone, text), h("p", "note", [...parts, ...new Set(nodes.map((it) => it.product))].filter(Boolean).join(" · "))];
}

/** @param {Member} primary */
function regionView({ region, peers, info }) {
  const rows = peers.map((it) => [it.name, badge(it.state, peerTone(it)), duration(it.lag_ms), duration(it.unconfirmed_ms), `${count(it.clock_offset_ms)} ms`, it.last_error]);
  const problem = info.region_problem ? [h("p", {}, badge(info.region_problem, "bad"))] : [];
  return [h("h2", {}, `Region ${region}`), ...problem, table(["Peer", "Link", "Lag", "Unconfirmed", "Clock offset", "Last error"], rows, "It has no peers.")];
}

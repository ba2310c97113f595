// A time series: a chart, its samples, and its settings.

import { fields, list, ok } from "../api.js";
import { chart } from "../chart.js";
import { badge, bar, button, data, facts, h, load, ROWS_MAX, tabs } from "../dom.js";
import { infoTable } from "../reply.js";
import { counted, time } from "../units.js";
import { sliceOf } from "./collections.js";
import { showElements } from "./elements.js";

/** @import {Reply} from "../api.js" */
/** @import {Collection} from "./elements.js" */
/** @import {Key} from "./key.js" */

/** The server reads each sample of a range to aggregate it. So a chart spans about this many at most. */
const SAMPLES_MAX = 100000n;

/** @param {Key} key @param {string[]} row @returns {import("../api.js").Check} */
const unchanged = (key, [at, value]) => [key.command("TS.RANGE", at, at), [[BigInt(at), value]]];

/** @type {Collection} */
export const SAMPLES = {
  noun: ["sample"],
  columns: ["Timestamp", "Time", "Value"],
  length: async (key) => fields(await key.read("TS.INFO")).get("totalSamples"),
  async range(key, cursor, count) {
    const [command, from, to] = key.view.isReversed ? ["TS.RANGE", cursor || "-", "+"] : ["TS.REVRANGE", "-", cursor || "+"];
    return sliceOf(list(await key.read(command, from, to, "COUNT", count + 1)).map(list), count, ([at]) => at);
  },
  cells: ([at, value]) => [data(at), time(at), data(value)],
  add: (key) => ({
    fields: [{ name: "Value" }, { name: "Timestamp in milliseconds", hint: "now" }],
    save: ([value, at]) => key.change([], key.command("TS.ADD", at.trim() || "*", value.trim(), "ON_DUPLICATE", "BLOCK")),
  }),
  edit: (key, row) => ({
    fields: [{ name: "Value", value: row[1] }],
    save: ([typed]) => key.change([unchanged(key, row)], key.command("TS.ADD", row[0], typed.trim(), "ON_DUPLICATE", "LAST")),
  }),
  remove: (key, row) => key.change([unchanged(key, row)], key.command("TS.DEL", row[0], row[0])),
};

/** @param {Key} key */
export async function showSeries(key) {
  const info = await key.read("TS.INFO");
  const [lastAt, last] = list(await key.read("TS.GET"));
  const latest = facts({ "Last sample": last !== undefined && `${last} at ${time(lastAt)}` });
  const labels = list(fields(info).get("labels")).slice(0, ROWS_MAX).map(list).map(([name, value]) => badge([data(name), " = ", data(value)]));
  const views = { Chart: () => [new Plot(key, fields(info)).element, latest, bar(labels)], Samples: () => showElements(SAMPLES)(key), Info: () => infoTable(info) };
  return tabs(views, key.view);
}

/** Math.min and Math.max take no bigint. @param {bigint} value @param {bigint} low @param {bigint} high */
const clamped = (value, low, high) => [low, value, high].sort((one, other) => Number(one - other))[1];

class Plot {
  element = h("div", "stack");

  /** @param {Key} key @param {Map<string, Reply>} info */
  constructor(key, info) {
    const [first, last, total] = ["firstTimestamp", "lastTimestamp", "totalSamples"].map((it) => BigInt(String(info.get(it))));
    this.key = key;
    this.series = { first, last, total, widest: total > SAMPLES_MAX ? ((last - first) * SAMPLES_MAX) / total : last - first };
    this.show(last, last - first);
  }

  /** @param {bigint} wantedEnd @param {bigint} wantedSpan */
  show(wantedEnd, wantedSpan) {
    const { first, last, total, widest } = this.series;
    const span = clamped(wantedSpan, 0n, widest);
    const end = clamped(wantedEnd, first + span, last);
    const controls = [
      button("Earlier", () => this.show(end - span / 2n - 1n, span), { disabled: end - span <= first }),
      button("Zoom out", () => this.show(end, span * 2n + 1n), { disabled: span >= widest }),
      button("Zoom in", () => this.show(end, span / 2n), { disabled: span < 2n }),
      button("Later", () => this.show(end + span / 2n + 1n, span), { disabled: end >= last }),
    ];
    load(this.element, async () => [chart(await this.points(end - span, end)), bar(h("span", "note grow", counted(total, "sample")), controls)]);
  }

  /** The samples, or buckets of them if they are many. The band between minima and maxima keeps a spike visible. @param {bigint} from @param {bigint} to */
  async points(from, to) {
    const samples = list(await this.key.read("TS.RANGE", from, to, "COUNT", ROWS_MAX + 1));
    const bucketMs = (to - from) / BigInt(ROWS_MAX - 1) + 1n;
    const commands = ["avg", "min", "max"].map((it) => this.key.command("TS.RANGE", from, to, "AGGREGATION", it, bucketMs));
    const replies = samples.length > ROWS_MAX ? (await this.key.readAll(...commands)).map(ok) : [samples, samples, samples];
    const [means, lows, highs] = replies.map((reply) => new Map(list(reply).map(list).map(([at, value]) => [at, Number(value)])));
    return [...means].map(([at, value]) => ({ at: Number(at), value, low: lows.get(at) ?? value, high: highs.get(at) ?? value }));
  }
}

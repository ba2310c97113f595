// Line charts. The drawing stretches to its box, so the labels stand outside it.

import { empty, fill, h, svg } from "./dom.js";
import { time } from "./units.js";

/** @typedef {{at: number, value: number, low: number, high: number}} Point `low` and `high` bound the samples of a bucket. */

const BOX = { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true };
const TICKS = 6;

/** @param {number} number */
const rounded = (number) => String(Number(number.toPrecision(7)));

/** From a range to 0..100. Halves keep the difference of extreme values finite. @param {number} first @param {number} last */
const scale = (first, last) => (/** @type {number} */ it) => 100 * ((it / 2 - first / 2) / (last / 2 - first / 2)) || 0;

/** @param {number[]} values */
export function sparkline(values) {
  const all = values.length === 1 ? [...values, ...values] : values;
  const [x, y] = [scale(0, all.length - 1), scale(1.25 * Math.max(1, ...all), 0)];
  const points = all.map((value, at) => `${x(at)},${y(value)}`).join(" ");
  return svg("svg", { ...BOX, class: "graph" }, svg("polygon", { points: `0,100 ${points} 100,100` }), svg("polyline", { points }));
}

/** Round values from above `high` to below `low`. @param {number} low @param {number} high */
function ticks(low, high) {
  const rough = (high - low || Math.abs(high) || 1) / TICKS;
  const step = [1, 2, 5, 10].map((it) => it * 10 ** Math.floor(Math.log10(rough))).find((it) => it >= rough) ?? rough;
  const [top, bottom] = [Math.floor(high / step) + 1, Math.floor(low / step)];
  const all = Array.from({ length: Math.min(top - bottom + 1, 2 * TICKS) }, (_, at) => (top - at) * step);
  return all.length > 1 && all.every(Number.isFinite) ? all : [high, low];
}

/** @param {Point[]} samples */
export function chart(samples) {
  const points = samples.filter((it) => [it.value, it.low, it.high].every(Number.isFinite));
  return points.length === 0 ? empty("There are no samples to plot in this range.") : new Chart(points).element();
}

class Chart {
  /** @param {Point[]} points */
  constructor(points) {
    this.points = points;
    this.levels = ticks(Math.min(...points.map((it) => it.low)), Math.max(...points.map((it) => it.high)));
    this.ends = [points[0].at, points[points.length - 1].at];
    this.x = scale(this.ends[0], this.ends[1]);
    this.y = scale(this.levels[0], this.levels[this.levels.length - 1]);
    this.marker = h("span", "marker");
    this.readout = h("output");
    this.marked = 0;
    this.mark(points.length - 1);
  }

  element() {
    const plot = h("div", { class: "plot", tabindex: 0, role: "img", "aria-label": "Chart. The arrow keys move through its points." }, this.drawing(), this.marker);
    plot.onpointermove = (event) => this.markNear((100 * (event.clientX - plot.getBoundingClientRect().left)) / plot.clientWidth);
    plot.onkeydown = ({ key }) => this.mark(this.marked + Number(key === "ArrowRight") - Number(key === "ArrowLeft"));
    const levels = h("div", "levels note", this.levels.map((it) => h("span", {}, rounded(it))));
    return h("figure", "chart", this.readout, levels, plot, h("div", "ends note", this.ends.map((it) => h("span", {}, time(it)))));
  }

  drawing() {
    const line = (/** @type {keyof Point} */ name) => this.points.map((it) => `${this.x(it.at)},${this.y(it[name])}`);
    const grid = svg("path", { d: this.levels.map((it) => `M0 ${this.y(it)}H100`).join("") });
    const band = svg("polygon", { points: [...line("high"), ...line("low").reverse()].join(" ") });
    return svg("svg", { ...BOX, class: "graph" }, grid, band, svg("polyline", { points: line("value").join(" ") }));
  }

  /** @param {number} x */
  markNear(x) {
    const distances = this.points.map((it) => Math.abs(this.x(it.at) - x));
    this.mark(distances.indexOf(Math.min(...distances)));
  }

  /** @param {number} place */
  mark(place) {
    this.marked = Math.max(0, Math.min(place, this.points.length - 1));
    const { at, value, low, high } = this.points[this.marked];
    Object.assign(this.marker.style, { left: `${this.x(at)}%`, top: `${this.y(value)}%` });
    const range = low < high ? `, the mean of ${rounded(low)} to ${rounded(high)}` : "";
    fill(this.readout, h("strong", {}, rounded(value)), h("span", "note", ` at ${time(at)}${range}`));
  }
}

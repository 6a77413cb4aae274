// Small charts of the last five minutes. The samples live in the page; the node keeps no history.

import { h } from "./dom.js";
import { UNKNOWN, duration } from "./format.js";

const KEPT_MS = 5 * 60_000;
const MIN_RATE_INTERVAL_MS = 500; // over less, a rate is mostly noise
const MAX_RATE_INTERVAL_MS = 20_000; // over more, it says little about the present

/** Values over time. */
export class Series {
  points = [];

  /** Undefined: it is not known now, and an old value must not pass for the current one. */
  add(value) {
    const time = performance.now();
    const kept = this.points.filter((point) => point.time > time - KEPT_MS);
    this.points = value === undefined ? [] : [...kept, { time, value }];
  }

  get last() {
    return this.points.at(-1)?.value;
  }
  get peak() {
    return Math.max(0, ...this.points.map((point) => point.value));
  }
  get spanMs() {
    return this.points.length ? this.points.at(-1).time - this.points[0].time : 0;
  }
}

/** How fast a sum of counters grows, per second. A counter that is new, missing or reset does not count. */
export class Rate extends Series {
  #before = new Map();
  #time = -Infinity;

  /** `counters`: [id, value] pairs. */
  observe(counters) {
    const elapsedMs = performance.now() - this.#time;
    if (elapsedMs < MIN_RATE_INTERVAL_MS) return;
    const steps = counters.map(([id, value]) => value - this.#before.get(id)).filter((step) => step >= 0);
    if (steps.length && elapsedMs < MAX_RATE_INTERVAL_MS) this.add((steps.reduce((a, b) => a + b) * 1000) / elapsedMs);
    else this.points = []; // an old rate must not pass for the current one
    this.#before = new Map(counters);
    this.#time = performance.now();
  }
}

/** The bare line, on a scale from zero to the peak. */
export function sparkline({ points, peak, spanMs }) {
  const x = (point) => (100 * (point.time - points[0].time)) / spanMs;
  const y = (point) => 96 - (88 * point.value) / (peak || 1);
  const line = points.map((point) => `${x(point).toFixed(1)},${y(point).toFixed(1)}`).join(" ");
  return h(
    "svg",
    { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true },
    spanMs > 0 && [h("polygon", { points: `0,100 ${line} 100,100` }), h("polyline", { points: line })],
  );
}

/** A card with the latest value and the line. */
export function chart(title, series, format) {
  const scale =
    series.spanMs > 0
      ? [`last ${duration(Math.ceil(series.spanMs / 1000) * 1000)}`, `peak ${format(series.peak)}`]
      : [series.last === undefined ? "not known" : "measuring…"];
  return h(
    "figure",
    { class: "card" },
    h("figcaption", { class: "muted" }, title),
    h("strong", {}, series.last === undefined ? UNKNOWN : format(series.last)),
    sparkline(series),
    h(
      "small",
      {},
      scale.map((text) => h("span", {}, text)),
    ),
  );
}

// The charts of /ui/history: one line for each store, over at most the last hour.

import { element, formatBytes, formatMicros, formatNumber, formatSpan, storeColor } from "./render.js";

/**
 * A sample covers the `span_ms` that ended `age_ms` ago. A latency or round trip of 0 is not known.
 * @typedef {{age_ms: number, span_ms: number, requests: number, errors: number, median_us: number, p99_us: number,
 *            cpu_ms: number, resident_bytes: number, round_trip_us: number}} Sample
 * @typedef {Record<string, Sample[]>} History By store, oldest first.
 * @typedef {{title: string, value: (sample: Sample) => number | undefined, format: (value: number) => string}} Chart
 */

const WINDOWS_MS = [300_000, 900_000, 1_800_000, 3_600_000];
const [WIDTH, HEIGHT] = [1000, 100];

/** @type {Chart[]} */
const CHARTS = [
  { title: "Requests a second", value: (sample) => 1000 * sample.requests / sample.span_ms, format: formatNumber },
  { title: "Latency, median", value: (sample) => sample.median_us || undefined, format: formatMicros },
  { title: "Latency, 99th percentile", value: (sample) => sample.p99_us || undefined, format: formatMicros },
  { title: "Errors a second", value: (sample) => 1000 * sample.errors / sample.span_ms, format: formatNumber },
  { title: "CPU, of one core", value: (sample) => 100 * sample.cpu_ms / sample.span_ms, format: (value) => `${formatNumber(value)} %` },
  { title: "Resident memory", value: (sample) => sample.resident_bytes, format: formatBytes },
  { title: "Round trip to a majority", value: (sample) => sample.round_trip_us || undefined, format: formatMicros },
];

/** @param {string} tag @param {Record<string, string>} attributes */
function svg(tag, attributes) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

/**
 * The line breaks where a value is not known.
 * @param {Chart} chart @param {Sample[]} samples @param {number} windowMs @param {number} top
 */
function line(chart, samples, windowMs, top) {
  let drawing = false;
  return samples.map((sample) => {
    const value = chart.value(sample);
    const continues = drawing;
    drawing = value !== undefined;
    if (value === undefined) return "";
    const point = `${(WIDTH * (1 - sample.age_ms / windowMs)).toFixed(1)} ${(HEIGHT * (1 - value / top)).toFixed(1)}`;
    return continues ? `L${point}` : `M${point}h0`;
  }).join("");
}

/** @param {Chart} chart @param {[string, Sample[]][]} stores @param {number} windowMs */
function figure(chart, stores, windowMs) {
  const peak = stores.reduce((most, [, samples]) => Math.max(most, ...samples.map((sample) => chart.value(sample) ?? 0)), 0);
  const plot = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img",
    "aria-label": `${chart.title}: at most ${chart.format(peak)}` });
  for (const [id, samples] of stores) {
    const path = svg("path", { d: line(chart, samples, windowMs, peak || 1), "data-store": id });
    path.style.stroke = `var(${storeColor(id)})`;
    const last = samples.at(-1);
    const now = last && chart.value(last);
    const tip = svg("title", {});
    tip.textContent = `Store ${id}${now === undefined ? "" : `: now ${chart.format(now)}`}`;
    path.append(tip);
    plot.append(path);
  }
  return element("figure", "", element("figcaption", "", chart.title, element("span", "muted", `0 to ${chart.format(peak)}`)), plot,
    element("div", "axis muted", element("span", "", `${formatSpan(windowMs)} ago`), element("span", "", "now")));
}

/** @param {History} history */
export function charts(history) {
  const oldest = Math.max(0, ...Object.values(history).map((samples) => samples[0]?.age_ms ?? 0));
  const windowMs = WINDOWS_MS.find((span) => span >= oldest) ?? WINDOWS_MS[WINDOWS_MS.length - 1];
  /** @type {[string, Sample[]][]} */
  const stores = Object.entries(history).map(([id, samples]) => [id, samples.filter((sample) => sample.age_ms <= windowMs)]);
  if (stores.every(([, samples]) => samples.length === 0)) return [element("p", "muted", "Stores take their first sample after 10 s.")];
  return CHARTS.map((chart) => figure(chart, stores, windowMs));
}

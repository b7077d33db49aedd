// The replay lag of each standby over time. The lines differ in their dashes as well as in their colors.

import { html, nothing, svg } from "../../vendor/lit-html.js";
import { formatBytes, formatTime } from "../format.js";
import { update } from "../store.js";
import { choice, emptyHistory, panel } from "./parts.js";

const RANGES = [[1, "1 min"], [5, "5 min"], [15, "15 min"]];
const SERIES_STYLES = 6;
const MIN_SCALE_BYTES = 1024;

/** The agent takes a sample at least every 10 seconds, so a longer gap means that it was not running. */
const MAX_GAP_MS = 15_000;

export function lagPanel(state) {
  const end = Math.max(Date.parse(state.cluster.time), state.lag.at(-1)?.time ?? 0);
  const start = end - state.lagMinutes * 60_000;
  const samples = state.lag
    .filter(({ time }) => time >= start - MAX_GAP_MS)
    .map(({ time, bytes }) => ({ time, x: (time - start) / (end - start), bytes: new Map(Object.entries(bytes)) }));

  // The style of a line depends on the position among all members, so that it survives a leader change.
  const series = state.cluster.members
    .map(({ name }, index) => ({ name, style: `series-${index % SERIES_STYLES}` }))
    .filter(({ name }) => samples.some(({ bytes }) => bytes.has(name)));
  const tools = choice("Time range", RANGES, state.lagMinutes, (lagMinutes) => update({ lagMinutes }));
  return panel(
    { id: "lag", title: "Replay lag", subtitle: "WAL that a standby has not replayed", tools },
    series.length > 0
      ? chart({ start, end, samples, series, pointer: state.lagPointer })
      : emptyHistory(state.hasHistory, "database", "No standby has reported its position in this time."),
  );
}

function chart({ start, end, samples, series, pointer }) {
  const peak = Math.max(...samples.flatMap(({ bytes }) => [...bytes.values()]));
  const scale = 2 ** Math.ceil(Math.log2(Math.max(peak, MIN_SCALE_BYTES)));
  const selected = pointer === null ? samples.at(-1) : findNearest(samples, pointer);
  const line = ({ name, style }) => svg`<path class="line ${style}" d=${tracePath(samples, name, scale)}></path>`;
  const cursor = svg`<path class="cursor" d="M${selected.x * 100} 0V100"></path>`;
  return html`
    <div class="chart">
      <div class="y-axis" aria-hidden="true">
        ${[scale, scale / 2, 0].map((bytes) => html`<span>${formatBytes(bytes)}</span>`)}
      </div>
      <div class="plot" @pointermove=${trackPointer} @pointerleave=${() => update({ lagPointer: null })}>
        <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img"
          aria-label="The highest replay lag in this time is ${formatBytes(peak)}.">
          <path class="grid" d="M0 0H100M0 50H100M0 100H100"></path>
          ${pointer === null ? nothing : cursor}
          ${series.map(line)}
        </svg>
      </div>
      <div class="x-axis" aria-hidden="true">
        ${[start, (start + end) / 2, end].map((time) => html`<span>${formatTime(time)}</span>`)}
      </div>
    </div>
    <ul class="legend">
      <li class="muted">${pointer === null ? "Now" : formatTime(selected.time)}</li>
      ${series.map((entry) => legendEntry(entry, selected))}
    </ul>`;
}

/** Returns SVG path data in a square of 100 by 100. The line is interrupted where the lag is unknown. */
function tracePath(samples, name, scale) {
  const segment = ({ time, x, bytes }, index) => {
    if (!bytes.has(name)) {
      return "";
    }

    const previous = samples[index - 1];
    const continues = previous?.bytes.has(name) && time - previous.time <= MAX_GAP_MS;
    return `${continues ? "L" : "M"}${(x * 100).toFixed(2)} ${(100 - (bytes.get(name) / scale) * 100).toFixed(2)}`;
  };
  return samples.map(segment).join("");
}

function legendEntry({ name, style }, sample) {
  return html`
    <li>
      <svg viewBox="0 0 24 4" aria-hidden="true"><path class="line ${style}" d="M0 2H24"></path></svg>
      <span class="member-name">${name}</span>
      <span class="muted">${sample.bytes.has(name) ? formatBytes(sample.bytes.get(name)) : "no value"}</span>
    </li>`;
}

function findNearest(samples, x) {
  return samples.reduce((best, sample) => (Math.abs(sample.x - x) < Math.abs(best.x - x) ? sample : best));
}

function trackPointer(event) {
  const { left, width } = event.currentTarget.getBoundingClientRect();
  update({ lagPointer: (event.clientX - left) / width });
}

// The merged event journal of all members, newest first.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatDate, formatIdentifier, formatTime } from "../format.js";
import { update } from "../store.js";
import { icon } from "./icons.js";
import { choice, emptyHistory, panel } from "./parts.js";
import { describeInitiator, phaseChart } from "./phases.js";

const INITIAL_COUNT = 8;

const FILTERS = {
  changes: { text: "Changes", accepts: ({ finding }) => !finding },
  leader: { text: "Leader changes", accepts: ({ kind }) => kind === "leader_change" },
  warnings: { text: "Warnings", accepts: ({ warning }) => warning },
  all: { text: "All", accepts: () => true },
};

const KIND_ICONS = new Map([
  ["leader_change", "switchover"],
  ["restart", "restart"],
  ["pause", "pause"],
  ["resume", "resume"],
  ["problem_resolved", "good"],
  ["bootstrap", "database"],
]);

export function eventsPanel({ cluster, journal, hasHistory, eventFilter, showsAllEvents }) {
  const events = journal.events.filter(FILTERS[eventFilter].accepts).reverse();
  const shown = showsAllEvents ? events : events.slice(0, INITIAL_COUNT);
  const options = Object.entries(FILTERS).map(([value, { text }]) => [value, text]);
  const tools = choice("Events to show", options, eventFilter, (value) => update({ eventFilter: value }));
  const empty = emptyHistory(hasHistory, "neutral", "No events.");
  return panel({ id: "events", title: "Events", subtitle: describeSources(cluster.members), tools }, html`
    ${shown.length > 0 ? html`<ol class="timeline">${shown.map(entry)}</ol>` : empty}
    ${journal.problems.map((problem) => html`<p class="muted panel-note">The event journal of ${problem}</p>`)}
    ${events.length > INITIAL_COUNT ? toggle(showsAllEvents, events.length) : nothing}`);
}

function describeSources(members) {
  const missing = members.filter(({ state, agent }) => state === null || agent?.startsWith("Patroni"));
  return missing.length > 0
    ? `No current journal is available from ${missing.map(({ name }) => name).join(", ")}`
    : "From the journals of all members";
}

function entry(event) {
  const normalTone = event.kind === "leader_change" ? "accent" : "neutral";
  const iconName = event.warning ? "warning" : KIND_ICONS.get(event.kind);
  return html`
    <li class="tone-${event.warning ? "warning" : normalTone}">
      <time datetime=${event.time} title=${event.time}>
        ${formatTime(event.time)}<span class="muted small">${formatDate(event.time)}</span>
      </time>
      <span class="timeline-marker">${icon(iconName ?? "neutral")}</span>
      <div class="timeline-content">
        <p>
          <strong>${formatIdentifier(event.kind)}</strong>
          <span class="chip small">${event.member}</span>
          <span class="muted small">${describeInitiator(event.initiator)}</span>
        </p>
        <p>${event.message}</p>
        ${event.reason ? html`<p class="muted">Reason: ${event.reason}</p>` : nothing}
        ${event.election ? html`<p class="muted">Election: ${event.election}</p>` : nothing}
        ${event.phases ? phaseChart(event.phases) : nothing}
      </div>
    </li>`;
}

function toggle(showsAll, count) {
  return html`
    <button type="button" class="button panel-note" @click=${() => update({ showsAllEvents: !showsAll })}>
      ${showsAll ? "Show fewer" : `Show all ${count}`}
    </button>`;
}

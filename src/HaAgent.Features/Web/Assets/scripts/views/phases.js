// The phases of a leader change, as a waterfall chart.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatAge, formatIdentifier, formatMilliseconds, formatTime } from "../format.js";
import { state } from "../store.js";
import { emptyHistory, panel } from "./parts.js";

const PHASE_DESCRIPTIONS = new Map([
  ["detection", "Until the failure was noticed, or the lease expired"],
  ["fence", "Until the old primary had stopped and released the leader lock"],
  ["lock", "Until the new leader had acquired the leader lock"],
  ["promotion", "Until PostgreSQL accepted writes"],
  ["sync", "Until a synchronous standby acknowledged commits"],
  ["routing", "Until clients were routed to the new primary"],
  ["challenge", "Until no member had reported the old host alive, and the standby had taken the leader lock"],
]);

export function lastLeaderChangePanel({ cluster, journal, hasHistory }) {
  const heading = { id: "last-change", title: "Last leader change" };
  const change = journal.events.findLast(({ kind }) => kind === "leader_change");
  if (!change) {
    const text = "The next switchover or failover appears here, phase by phase.";
    return panel(heading, emptyHistory(hasHistory, "switchover", text));
  }

  const age = formatAge(Date.parse(cluster.time) - Date.parse(change.time));
  const subtitle = `${formatTime(change.time)}, ${age} ago, ${describeInitiator(change.initiator)}`;
  return panel({ ...heading, subtitle }, html`
    <div class="change-summary">
      <p class="handover">
        ${change.previous_leader ? html`<span class="chip">${change.previous_leader}</span> → ` : nothing}
        <span class="chip tone-accent">${change.member}</span>
      </p>
      ${typeof change.gap_ms === "number" ? gap(change) : nothing}
    </div>
    ${change.phases ? phaseChart(change.phases) : nothing}
    <p class="muted small panel-note">${change.message}</p>
    ${change.election ? html`<p class="muted small">Election: ${change.election}</p>` : nothing}`);
}

export function describeInitiator({ type, rule, operator, address }) {
  if (rule) {
    return state.showsRuleIds ? `by rule ${rule}` : "decided by the agent";
  }

  if (type === "agent") {
    return "observed by the agent";
  }

  // The name of a request from this page ends with the browser's address. The other address is the serving agent's.
  const name = operator ?? (type === "external" ? "another program" : "an operator");
  const preposition = name.includes(" (web page, ") ? "through" : "from";
  return address && !name.endsWith(`, ${address})`) ? `by ${name} ${preposition} ${address}` : `by ${name}`;
}

export function phaseChart(phases) {
  const total = Math.max(1, sumMilliseconds(phases));
  const order = [...PHASE_DESCRIPTIONS.keys()];
  const row = ({ name, ms }, index) => {
    const position = `--start: ${sumMilliseconds(phases.slice(0, index)) / total}; --length: ${ms / total}`;
    return html`
      <tr title=${PHASE_DESCRIPTIONS.get(name) ?? nothing}>
        <th scope="row">${formatIdentifier(name)}</th>
        <td class="phase-track"><div><span class="series-${order.indexOf(name)}" .style=${position}></span></div></td>
        <td class="number">${formatMilliseconds(ms)}</td>
      </tr>`;
  };
  return html`<table class="phases" aria-label="Phases of the leader change"><tbody>${phases.map(row)}</tbody></table>`;
}

function gap({ gap_ms: milliseconds, gap_estimated: isEstimated, gap_is_upper_bound: isUpperBound }) {
  const qualifier = isUpperBound ? "at most" : "about";
  return html`
    <p class="gap">
      ${isEstimated ? html`<span class="muted small">${qualifier}</span>` : nothing}
      <span class="figure-value">${formatMilliseconds(milliseconds)}</span>
      <span class="muted small">without writes</span>
    </p>`;
}

function sumMilliseconds(phases) {
  return phases.reduce((sum, { ms }) => sum + ms, 0);
}

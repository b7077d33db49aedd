// The state of the cluster at a glance: banners, the summary, four figures and the problems.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatAge, formatBytes, formatCount, formatDate, formatTime, UNKNOWN } from "../format.js";
import { dataAgeMs, isStale } from "../store.js";
import { icon } from "./icons.js";
import { notice } from "./parts.js";

/** Returns the most important fact about the cluster, as { tone, text }. */
export function assessHealth(state) {
  const { cluster } = state;
  if (isStale(state)) {
    return { tone: "critical", text: "State unknown" };
  }

  if (!cluster.is_dcs_available) {
    return { tone: "critical", text: "DCS unavailable" };
  }

  if (cluster.why.leader === null) {
    return { tone: "critical", text: "No leader" };
  }

  const leaderState = cluster.members.find(({ name }) => name === cluster.why.leader)?.state;
  if (!["running", "streaming", "in archive recovery"].includes(leaderState)) {
    return { tone: "critical", text: leaderState ? "Leader not running" : "Leader not responding" };
  }

  if (cluster.is_paused) {
    return { tone: "warning", text: "Paused" };
  }

  if (cluster.why.successors.length === 0) {
    return { tone: "warning", text: "No failover candidate" };
  }

  const needsAttention = findProblems(state).length > 0;
  return needsAttention ? { tone: "warning", text: "Needs attention" } : { tone: "good", text: "Healthy" };
}

export function banners(state) {
  const { cluster } = state;
  if (isStale(state)) {
    return notice("critical", html`
      <strong>This page is stale.</strong> ${state.connectionError} The data is from ${formatTime(cluster.time)}
      <span aria-hidden="true">(${formatAge(dataAgeMs(state))} ago)</span>. The page keeps trying to reach
      ${cluster.served_by}, and the page of another member may be current.`, "warning");
  }

  return [
    cluster.is_dcs_available ? nothing : dcsBanner(cluster),
    cluster.scheduled_switchover ? scheduleBanner(cluster.scheduled_switchover) : nothing,
  ];
}

function scheduleBanner(time) {
  return notice("accent", `A switchover is scheduled for ${formatDate(time)}, ${formatTime(time)}.`, "switchover");
}

function dcsBanner({ served_by: servedBy, dcs_last_seen: lastSeen }) {
  const detail = lastSeen
    ? `The roles and the configuration are those of ${formatTime(lastSeen)}. The states of the members are current.`
    : "This agent has not read it since it started.";
  return notice("critical", html`<strong>The DCS is unavailable from ${servedBy}.</strong> ${detail}`);
}

export function overview(state) {
  const { cluster } = state;
  const health = assessHealth(state);
  const problems = findProblems(state);
  return html`
    <section class="panel overview" id="overview" aria-label="Overview">
      <div class="overview-main">
        <div class="health tone-${health.tone}" role="status">
          <span class="health-icon">${icon(health.tone)}</span>
          <div>
            <h2 id="health">${health.text}</h2>
            <p class="muted">${cluster.why.summary}</p>
          </div>
        </div>
        <dl class="figures">${figures(cluster)}</dl>
      </div>
      ${problems.length > 0 ? problemList(problems) : nothing}
    </section>`;
}

function findProblems({ cluster, journal }) {
  const journalProblems = journal.problems.map((problem) => `The event journal of ${problem}`);
  return [...new Set([...cluster.why.findings, ...journalProblems])];
}

function figures({ why, members, is_dcs_available: isDcsAvailable }) {
  const absent = isDcsAvailable ? "none" : UNKNOWN;
  const timeline = members.find(({ name }) => name === why.leader)?.timeline;
  const standbys = members.filter(({ role }) => !role.endsWith("leader"));
  const streaming = standbys.filter(({ upstream }) => upstream !== null);
  const hasSuccessor = why.successors.length > 0;
  const protection = why.are_commits_protected ? "commits are protected" : "commits are not protected";
  return [
    figure("leader", "Leader", why.leader ?? absent, timeline ? `timeline ${timeline}` : ""),
    figure("successor", "Next leader", why.successors.join(" or ") || absent, hasSuccessor ? "after a failover" : ""),
    figure("risk", "WAL at risk", formatRisk(why), hasSuccessor ? protection : ""),
    figure("streaming", "Streaming", `${streaming.length} of ${standbys.length}`, "standbys"),
  ];
}

/** Without the leader's position, the figure is a lower bound. */
function formatRisk({ bytes_at_risk: bytes, leader, members }) {
  const isLowerBound = bytes > 0 && !members.find(({ name }) => name === leader)?.lsn;
  return `${isLowerBound ? "≥ " : ""}${formatBytes(bytes)}`;
}

function figure(id, label, value, detail) {
  return html`
    <div class="figure">
      <dt>${label}</dt>
      <dd class="figure-value" id=${id} title=${value}>${value}</dd>
      <dd class="muted small">${detail}</dd>
    </div>`;
}

function problemList(problems) {
  return html`
    <div class="problems tone-warning" id="problems">
      <h3>${formatCount(problems.length, "problem")}</h3>
      <ul>${problems.map((problem) => html`<li>${icon("warning")}<span>${problem}</span></li>`)}</ul>
    </div>`;
}

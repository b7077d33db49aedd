// The state of the cluster at a glance: banners, the verdict, the three answers and the components.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatAge, formatDate, formatTime, UNKNOWN } from "../format.js";
import { getVerdict, getWorstTone, listDistinct, listFaults, listFindings, referTo } from "../health.js";
import { dataAgeMs, isStale } from "../store.js";
import { icon } from "./icons.js";
import { notice } from "./parts.js";

const COMPARED_CAUSE_LENGTH = 100;

const QUESTIONS = {
  writes: "Can applications write?",
  failover: "Would a failover work?",
  restore: "Could the data be restored?",
};

const ANSWERS = {
  yes: { tone: "good", text: "Yes" },
  unknown: { tone: "unknown", text: "Unknown" },
  at_risk: { tone: "warning", text: "At risk" },
  no: { tone: "critical", text: "No" },
};

export function banners(state) {
  const { cluster } = state;
  if (isStale(state)) {
    return outdatedBanner(html`
      <strong>This page is stale.</strong> ${state.connectionError} The data is from ${formatTime(cluster.time)}
      <span aria-hidden="true">(${formatAge(dataAgeMs(state))} ago)</span>. The page keeps trying to reach
      ${cluster.served_by}, and the page of another member may be current.`, "warning");
  }

  const label = cluster.is_dcs_available ? nothing : html`<strong>Last known:</strong> `;
  return [
    cluster.is_dcs_available ? nothing : dcsBanner(cluster),
    listStandingOrders(cluster).map(([iconName, text]) => notice("accent", html`${label}${text}`, iconName)),
  ];
}

/** Returns what operators have requested and is still in force, each as [icon, text]. */
function listStandingOrders({ is_paused: isPaused, scheduled_switchover: switchover, members, why }) {
  const when = (time) => `${formatDate(time)}, ${formatTime(time)}`;
  return [
    ...(isPaused ? [["pause", "The cluster is paused, so it does not fail over."]] : []),
    ...(switchover ? [["switchover", `A switchover is scheduled for ${when(switchover)}.`]] : []),
    ...members.filter((member) => member.scheduled_restart)
      .map(({ name, scheduled_restart: time }) => ["restart", `A restart of ${name} is scheduled for ${when(time)}.`]),
    ...why.operations.map((text) => ["restart", `Operation: ${text}.`]),
  ];
}

function dcsBanner({ served_by: servedBy, dcs_name: dcs, dcs_last_seen: lastSeen }) {
  const detail = lastSeen
    ? `The roles and the configuration are those of ${formatTime(lastSeen)}. The states of the members are current.`
    : "Its agent has not read the DCS since it started, so it does not know the other members.";
  return outdatedBanner(html`<strong>${servedBy} cannot reach ${dcs}.</strong> ${detail}`);
}

function outdatedBanner(content, iconName) {
  return html`<div class="outdated">${notice("critical", content, iconName)}</div>`;
}

export function overview(state) {
  const { cluster } = state;
  const { tone, text } = getVerdict(state);
  const answers = cluster.why.health.answers
    .map((answer) => replaceCause(answer, cluster.why.health.problems))
    .map((answer) => (isStale(state) ? markOutdated(answer) : answer));
  return html`
    <section class="panel overview" id="overview" aria-label="Overview">
      <div class="health tone-${tone}" role="status">
        <span class="health-icon">${icon(tone)}</span>
        <div>
          <h2 id="health">${text}</h2>
          <p class="muted">${cluster.why.summary}</p>
        </div>
      </div>
      <dl class="tiles answers">${answers.map(answerTile)}</dl>
      <dl class="tiles">
        ${componentTile("poolers", "Poolers", describeComponent(cluster, "pooler_"))}
        ${componentTile("standbys", "Standbys", describeStandbys(cluster))}
        ${componentTile("archive", "WAL archive", describeComponent(cluster, "archive_"))}
        ${componentTile("dcs", "DCS", describeComponent(cluster, "dcs_"))}
      </dl>
    </section>`;
}

/** Refers to a cause that the open part of the findings shows. The agent shortens a long cause. */
function replaceCause(answer, problems) {
  for (const { causes } of problems.filter((problem) => !problem.is_about_setup)) {
    const start = answer.reason.indexOf(causes[0].cause.split("; ")[0].slice(0, COMPARED_CAUSE_LENGTH));
    if (start >= 0) {
      return { ...answer, reason: answer.reason.slice(0, start) + referTo(causes) };
    }
  }

  return answer;
}

function markOutdated(answer) {
  return { ...answer, answer: UNKNOWN, reason: `last known: ${answer.reason}`, advice: null };
}

function answerTile({ question, severity, answer, reason, advice, command }) {
  // A cluster without an archive must not look like one that is down.
  const tone = answer === "no" && severity !== "critical" ? "warning" : ANSWERS[answer].tone;
  return html`
    <div class="answer tone-${tone}" id="answer-${question}">
      <dt>${QUESTIONS[question]}</dt>
      <dd class="figure-value">${icon(tone)}${ANSWERS[answer].text}</dd>
      <dd class="small">${reason}</dd>
      ${advice ? html`<dd class="small muted">${advice} ${command ? html`<code>${command}</code>` : nothing}</dd>` : nothing}
    </div>`;
}

function componentTile(id, label, { tone = "neutral", text }) {
  return html`
    <div class="component tone-${tone}" id=${id}>
      <dt>${icon(tone)}${label}</dt>
      <dd class="small">${text}</dd>
    </div>`;
}

/** PostgreSQL reports "streaming" until a broken connection times out, so the faults take precedence. */
function describeStandbys(cluster) {
  const standbys = cluster.members.filter(({ role }) => !role.endsWith("leader"));
  const faults = standbys.flatMap(({ name }) => listFaults(cluster, name));
  if (faults.length > 0) {
    return { tone: getWorstTone(faults), text: `problems on ${listDistinct(faults, "member").join(", ")}` };
  }

  if (cluster.members.length === 0) {
    return { tone: "unknown", text: UNKNOWN };
  }

  const streaming = standbys.filter(({ state }) => state === "streaming").length;
  const tone = streaming > 0 && streaming === standbys.length ? "good" : "neutral";
  return { tone, text: `${streaming} of ${standbys.length} streaming` };
}

/** A fault hides the warnings about the setup. */
function describeComponent(cluster, idPrefix) {
  const findings = listFindings(cluster).filter(({ id }) => id.startsWith(idPrefix));
  const faults = findings.filter((finding) => finding.is_fault);
  const shown = faults.length > 0 ? faults : findings.filter((finding) => !finding.is_silenced);
  const withoutFindings = cluster.members.length > 0 ? "no problem reported" : UNKNOWN;
  return { tone: getWorstTone(shown), text: shown.length > 0 ? referTo(shown) : withoutFindings };
}

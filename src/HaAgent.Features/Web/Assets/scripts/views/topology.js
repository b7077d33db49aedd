// The replication tree. It is a nested list, whose connecting lines charts.css draws.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatBytes, formatRole } from "../format.js";
import { areWritesFailing, getWorstTone, listDistinct, listFaults, listFindings } from "../health.js";
import { icon } from "./icons.js";
import { badge, panel } from "./parts.js";

const LINKS = new Map([
  ["sync_standby", "sync"],
  ["quorum_standby", "quorum"],
]);

export function topologyPanel({ cluster }) {
  const [connected, detached] = buildTrees(cluster.members.map((member) => applyFindings(member, cluster)));
  const subtitle = cluster.is_dcs_available ? "Who streams from whom" : "The roles are the last known ones";
  return panel({ id: "topology", title: "Topology", subtitle }, html`
    <div class="topology" tabindex="0" role="group" aria-label="Replication tree">
      ${connected ? html`<ul class="tree"><li>${subtree(connected)}</li></ul>` : nothing}
      ${detached.length > 0 ? detachedTrees(detached) : nothing}
    </div>`);
}

function applyFindings(member, cluster) {
  const faults = listFaults(cluster, member.name);
  const findings = listFindings(cluster).filter((finding) => finding.member === member.name);
  // No WAL arrives, even if PostgreSQL still lists the connection.
  const upstream = findings.some(({ id }) => id === "not_streaming") ? null : member.upstream;
  const isWorking = member.role === "leader"
    ? member.state === "running" && !areWritesFailing(cluster)
    : member.state === "streaming" && upstream === member.upstream;
  return { ...markDemoted(member, cluster), faults, upstream, isWorking };
}

/** Without the DCS, the last known leader may have been demoted since. Its own response shows that. */
export function markDemoted(member, { why, is_dcs_available: isDcsAvailable }) {
  const reportedRole = why.members.find(({ name }) => name === member.name)?.role;
  const isDemoted = !isDcsAvailable && member.role === "leader" && ["replica", "demoted"].includes(reportedRole);
  return isDemoted ? { ...member, role: "demoted" } : member;
}

/** Returns the leader's tree, if any, and the trees of the other members. Each member occurs once, even in a cycle. */
function buildTrees(members) {
  const remaining = new Set(members);
  const take = (member) => {
    remaining.delete(member);
    const standbys = [...remaining].filter(({ upstream }) => upstream === member.name)
      .sort((a, b) => (a.site ?? "").localeCompare(b.site ?? ""));
    return { member, standbys: standbys.map(take) };
  };

  const leader = members.find(isLeader);
  const connected = leader && take(leader);
  const detached = [];
  while (remaining.size > 0) {
    const candidates = [...remaining];
    detached.push(take(candidates.find(({ upstream }) => upstream === null) ?? candidates[0]));
  }

  return [connected, detached];
}

function detachedTrees(trees) {
  return html`
    <div class="detached">
      <h3>Not streaming from a leader</h3>
      <ul class="tree">${trees.map((tree) => html`<li>${subtree(tree)}</li>`)}</ul>
    </div>`;
}

function subtree({ member, standbys }) {
  return html`${node(member)}${standbys.length > 0 ? html`<ul>${standbys.map(branch)}</ul>` : nothing}`;
}

function branch(tree) {
  const link = LINKS.get(tree.member.role) ?? "async";
  return html`<li><span class="link link-${link}"><span>${link}</span></span>${subtree(tree)}</li>`;
}

function node(member) {
  const timeline = member.timeline === null ? null : `TL ${member.timeline}`;
  const lag = member.replay_lag_bytes === null ? null : `lag ${formatBytes(member.replay_lag_bytes)}`;
  return html`
    <div class="node role-${member.role}" title=${member.agent ?? nothing}>
      <p class="node-title">
        <span class="member-name">${icon(isLeader(member) ? "leader" : "database")}${member.name}</span>
        <span class="node-role">${formatRole(member.role)}</span>
      </p>
      <p class="muted small">${[member.address, timeline].filter(Boolean).join(" · ")}</p>
      <p class="node-badges">
        ${member.site ? badge("neutral", member.site) : nothing}
        ${stateBadge(member)}
        ${faultBadges(member.faults)}
        ${lag ? html`<span class="muted small">${lag}</span>` : nothing}
        ${member.agent?.startsWith("Patroni") ? badge("neutral", member.agent) : nothing}
      </p>
      ${member.tags.length > 0 ? html`<p class="node-tags">${member.tags.map(tag)}</p>` : nothing}
    </div>`;
}

function tag(text) {
  return html`<span class="tag">${text}</span>`;
}

function stateBadge(member) {
  if (member.state === null) {
    return badge("unknown", member.role === "left" ? "no member key" : "no response");
  }

  if (member.role === "demoted") {
    return badge("critical", "accepts no writes");
  }

  if (member.faults.length > 0 && ["running", "streaming"].includes(member.state)) {
    return nothing;
  }

  return badge(member.isWorking ? "good" : "neutral", member.state);
}

function faultBadges(faults) {
  return listDistinct(faults, "id").map((id) =>
    badge(getWorstTone(faults.filter((fault) => fault.id === id)), id.replaceAll("_", " ")));
}

function isLeader({ role }) {
  return role.endsWith("leader");
}

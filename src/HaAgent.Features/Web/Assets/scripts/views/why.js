// The table of "haagentctl why": who would be promoted, and which conditions each other member fails.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatBytes, formatRole } from "../format.js";
import { getWorstTone, listFaults } from "../health.js";
import { update } from "../store.js";
import { badge, choice, panel, ruleTag } from "./parts.js";
import { markDemoted } from "./topology.js";

/** The verdicts in the order of the table. They describe an election, so only a fault gives one a warning color. */
const VERDICTS = {
  leader: { tone: "accent", icon: "leader", text: "Leader", detail: "Holds the leader lock." },
  successor: { tone: "accent", icon: "promote", text: "Next leader", detail: "Meets every condition of the election." },
  yields: { tone: "neutral", icon: "yields", text: "Would yield" },
  ineligible: { tone: "neutral", icon: "yields", text: "Not eligible" },
  unknown: { tone: "unknown", icon: "unknown", text: "Unknown" },
};

export function whyPanel({ cluster, showsRuleIds }) {
  const order = Object.keys(VERDICTS);
  const members = cluster.why.members.toSorted((a, b) => order.indexOf(a.verdict) - order.indexOf(b.verdict));
  const subtitle = [cluster.why.forecast, cluster.why.early_takeover].filter(Boolean).join(" ");
  const tools = choice("Details", [[true, "Rule IDs"]], showsRuleIds, () => update({ showsRuleIds: !showsRuleIds }));
  return panel({ id: "why", title: "Who would be promoted, and why not", subtitle, tools }, html`
    <table class="why-table">
      <thead>
        <tr>
          <th scope="col">Member</th>
          <th scope="col">Verdict</th>
          <th scope="col" class="number">Receive lag</th>
          <th scope="col">Why, and what it is doing</th>
        </tr>
      </thead>
      <tbody>${members.map((member) => row(member, members, cluster))}</tbody>
    </table>`);
}

function row(member, members, cluster) {
  const verdict = VERDICTS[member.verdict];
  const faultTone = getWorstTone(listFaults(cluster, member.name));
  const listed = cluster.members.find(({ name }) => name === member.name);
  const role = listed && markDemoted(listed, cluster).role;
  const conditions = member.failed_conditions;
  return html`
    <tr>
      <th scope="row">
        <span class="member-name">${member.name}</span>
        <span class="muted small">${formatRole(role)}</span>
      </th>
      <td class="why-verdict">${badge(faultTone ?? verdict.tone, verdict.text, faultTone ?? verdict.icon)}</td>
      <td class="why-lag number">${typeof member.lag_bytes === "number" ? lag(member) : nothing}</td>
      <td class="why-detail">
        ${conditions.length > 0 ? conditions.map(failedCondition) : html`<p>${verdict.detail}</p>`}
        ${member.missing ? html`<p class="muted small">${member.missing}</p>` : nothing}
        ${member.rule ? currentRule(member, members) : nothing}
      </td>
    </tr>`;
}

function lag({ lag_bytes: bytes }) {
  return html`<span>${formatBytes(bytes)}</span>`;
}

function failedCondition({ rule, condition, actual, limit }) {
  return html`
    <div class="condition">
      <p><strong>${condition}</strong> ${rule ? ruleTag(rule) : nothing}</p>
      <dl>
        <dt>Actual</dt>
        <dd>${actual}</dd>
        <dt>Required</dt>
        <dd>${limit}</dd>
      </dl>
    </div>`;
}

function currentRule({ name, rule, rule_description: description, reason }, members) {
  const first = members.find((member) => member.reason === reason);
  const text = first.name === name ? reason : `The same as ${first.name}.`;
  return html`<p class="muted small">${ruleTag(rule, description)} ${text}</p>`;
}

// The whole page, in reading order.

import { html, nothing } from "../../vendor/lit-html.js";
import { getVerdict } from "../health.js";
import { isStale } from "../store.js";
import { configPanel } from "./config.js";
import { actionDialog, outcomeNotices } from "./dialog.js";
import { eventsPanel } from "./events.js";
import { header } from "./header.js";
import { lagPanel } from "./lag.js";
import { banners, overview } from "./overview.js";
import { emptyState } from "./parts.js";
import { lastLeaderChangePanel } from "./phases.js";
import { problemsPanel } from "./problems.js";
import { topologyPanel } from "./topology.js";
import { whyPanel } from "./why.js";

export function page(state) {
  return html`
    ${header(state)}
    <main>${state.cluster ? content(state) : placeholder(state)}</main>
    ${state.cluster ? footer(state) : nothing}
    ${actionDialog(state)}`;
}

export function pageTitle(state) {
  return state.cluster ? `${state.cluster.scope}: ${getVerdict(state).text} · HaAgent` : "HaAgent";
}

function content(state) {
  return html`
    <div class="banners" role="alert">${banners(state)}${outcomeNotices(state)}</div>
    <div class="dashboard ${isStale(state) ? "stale" : ""}">
      ${overview(state)}
      ${problemsPanel(state)}
      ${state.cluster.members.length > 0 ? memberPanels(state) : configPanel(state)}
    </div>`;
}

/** Without any known member, these panels would claim that there are no events and no standbys. */
function memberPanels(state) {
  return html`
    <div class="row">${whyPanel(state)}${lastLeaderChangePanel(state)}</div>
    <div class="row">${topologyPanel(state)}${lagPanel(state)}</div>
    <div class="row align-top">
      ${eventsPanel(state)}
      ${configPanel(state)}
    </div>`;
}

function placeholder({ connectionError }) {
  return connectionError
    ? emptyState("critical", `${connectionError} The page keeps trying.`)
    : emptyState("database", "Loading the cluster…");
}

function footer({ cluster, access }) {
  return html`
    <footer class="page-footer muted">
      <span>HaAgent ${cluster.agent_version} on ${cluster.served_by}. ${access?.read_only_reason}</span>
      <a href="openapi.json">OpenAPI description</a>
    </footer>`;
}

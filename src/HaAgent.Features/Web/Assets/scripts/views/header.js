// The bar at the top: the cluster name, the state of the connection, the actions and the theme.

import { html, nothing } from "../../vendor/lit-html.js";
import { previewAction } from "../actions.js";
import { formatIdentifier } from "../format.js";
import { canAct, isStale, update } from "../store.js";
import { saveTheme, THEMES } from "../theme.js";
import { icon } from "./icons.js";
import { badge } from "./parts.js";

export function header(state) {
  return html`
    <header class="top-bar">
      <div class="top-bar-content">
        <div class="brand">
          <img src="logo.svg" alt="" width="28" height="28">
          <span class="brand-name">HaAgent</span>
          ${state.cluster ? html`<h1>${state.cluster.scope}</h1>${connection(state)}` : nothing}
        </div>
        <div class="top-bar-actions">${state.cluster && state.access ? actions(state) : nothing}</div>
        ${themeButton(state.theme)}
      </div>
    </header>`;
}

function connection(state) {
  return isStale(state) ? badge("critical", "Stale", "warning") : html`<span class="live">Live</span>`;
}

function actions(state) {
  if (!canAct(state)) {
    return badge("neutral", "Read-only", "lock");
  }

  // The dialog for a restart opens with a standby, so that restarting the primary takes a deliberate choice.
  const { members, why, is_paused: isPaused } = state.cluster;
  const standby = members.find(({ name, role }) => name !== why.leader && role !== "left") ?? members[0];
  const isDisabled = isStale(state) || !state.cluster.is_dcs_available;
  const button = (name, member) => html`
    <button type="button" class="button" id="action-${name}" ?disabled=${isDisabled}
      @click=${() => previewAction(name, member)}>${icon(name)}${formatIdentifier(name)}</button>`;
  return [button("switchover"), button("restart", standby?.name), button(isPaused ? "resume" : "pause")];
}

function themeButton(theme) {
  const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length];
  const label = `Theme: ${theme}. Change to ${next}.`;
  const change = () => {
    saveTheme(next);
    update({ theme: next });
  };
  return html`
    <button type="button" class="button icon-only" id="theme" title=${label} aria-label=${label} @click=${change}>
      ${icon(theme)}
    </button>`;
}

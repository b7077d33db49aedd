// The problems, each with its cause first. Those that are not urgent are collapsed.

import { html, nothing } from "../../vendor/lit-html.js";
import { formatCount, formatIdentifier } from "../format.js";
import { listDistinct, TONES } from "../health.js";
import { update } from "../store.js";
import { badge, panel } from "./parts.js";

export function problemsPanel({ cluster, copiedCommand }) {
  const { problems, silenced } = cluster.why.health;
  if (problems.length + silenced.length === 0) {
    return nothing;
  }

  const urgent = problems.filter((problem) => !problem.is_about_setup);
  const setup = problems.filter((problem) => problem.is_about_setup);
  const entries = (groups) => groups.map((group) => problemEntry(group, copiedCommand));
  const subtitle = urgent.length > 0 && '"haagentctl doctor" adds confidential details, such as server messages';
  return panel({ id: "problems", title: "Findings", subtitle }, html`
    <ul id="urgent">${entries(urgent)}</ul>
    ${collapsed("setup", "setup warning", entries(setup))}
    ${collapsed("silenced", "silenced finding", silenced.map(findingEntry))}`);
}

function collapsed(id, noun, entries) {
  return html`
    <details id=${id} ?hidden=${entries.length === 0}>
      <summary>${formatCount(entries.length, noun)}</summary>
      <ul>${entries}</ul>
    </details>`;
}

function problemEntry({ severity, causes, symptoms }, copiedCommand) {
  const [{ id, cause, advice, docs }] = causes;
  const commands = listDistinct(causes, "command").map((command) => commandLine(command, command === copiedCommand));
  return html`
    <li class="problem">
      <div>
        <p>${badge(TONES[severity], formatIdentifier(severity))} <strong>${cause}</strong> ${idTag(id)}</p>
        <p class="evidence">${causes.map(({ member, evidence }) => html`<span>${chip(member)} ${evidence}</span>`)}</p>
        ${symptoms.length > 0 ? html`<h3>Effects</h3><ul>${symptoms.map(findingEntry)}</ul>` : nothing}
      </div>
      <div>
        <p>${advice}</p>
        ${commands}
        <p class="muted small">See ${docs}</p>
      </div>
    </li>`;
}

function findingEntry({ id, member, cause, evidence }) {
  return html`<li class="finding">${chip(member)} ${cause}${evidence ? ` (${evidence})` : ""} ${idTag(id)}</li>`;
}

function chip(member) {
  return member ? html`<span class="chip small">${member}</span>` : nothing;
}

function idTag(id) {
  return html`<span class="tag">${id}</span>`;
}

function commandLine(command, isCopied) {
  // navigator.clipboard does not exist on a page without TLS.
  const copy = ({ currentTarget }) => {
    getSelection().selectAllChildren(currentTarget.previousElementSibling);
    update({ copiedCommand: document.execCommand("copy") ? command : null });
  };
  const label = isCopied ? "Copied" : "Copy";
  return html`
    <div class="command">
      <code>${command}</code>
      <button type="button" class="button" aria-label="${label}: ${command}" @click=${copy}>${label}</button>
    </div>`;
}

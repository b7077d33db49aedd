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
  const entries = (groups) => groups.map((group, index) => problemEntry(group, groups[index - 1], copiedCommand));
  const subtitle = urgent.length > 0 && '"haagentctl doctor" adds confidential details, such as server messages';
  return panel({ id: "problems", title: "Findings", subtitle }, html`
    <ul id="urgent">${entries(urgent)}</ul>
    ${collapsed("setup", "setup warning", entries(setup))}
    ${collapsed("silenced", "silenced finding", findingEntries(silenced))}`);
}

function collapsed(id, noun, entries) {
  return html`
    <details id=${id} ?hidden=${entries.length === 0}>
      <summary>${formatCount(entries.length, noun)}</summary>
      <ul>${entries}</ul>
    </details>`;
}

function problemEntry({ severity, causes, symptoms }, previous, copiedCommand) {
  const [{ id, cause, advice, docs }] = causes;
  const isAdviceRepeated = previous?.causes[0].id === id && previous.causes[0].advice === advice;
  const commands = listDistinct(causes, "command").map((command) => commandLine(command, command === copiedCommand));
  return html`
    <li class="problem">
      <div>
        <p>${badge(TONES[severity], formatIdentifier(severity))} <strong>${cause}</strong> ${idTag(id)}</p>
        <p class="evidence">${groupBy(causes, "evidence").map(evidenceEntry)}</p>
        ${symptoms.length > 0 ? html`<h3>Effects</h3><ul>${findingEntries(symptoms)}</ul>` : nothing}
      </div>
      <div>
        ${isAdviceRepeated ? nothing : html`<p>${advice}</p>`}
        ${commands}
        ${isAdviceRepeated ? nothing : html`<p class="muted small">See ${docs}</p>`}
      </div>
    </li>`;
}

function evidenceEntry(findings) {
  return html`<span>${chips(findings)} ${findings[0].evidence}</span>`;
}

/** Lists each sentence once, with all members that report it. */
function findingEntries(findings) {
  return groupBy(findings, "cause").map((same) => {
    const [{ id, cause }] = same;
    const evidence = listDistinct(same, "evidence").join("; ");
    return html`<li class="finding">${chips(same)} ${cause}${evidence ? ` (${evidence})` : ""} ${idTag(id)}</li>`;
  });
}

function groupBy(findings, field) {
  return [...Map.groupBy(findings, (finding) => finding[field]).values()];
}

function chips(findings) {
  return listDistinct(findings, "member").map((member) => html`<span class="chip small">${member}</span> `);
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

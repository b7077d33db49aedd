// The dialog that shows the dry run of an action and asks for its confirmation.

import { html, nothing } from "../../vendor/lit-html.js";
import { closeAction, confirmAction, dismissOutcome, previewAction } from "../actions.js";
import { formatRole, formatTime } from "../format.js";
import { icon } from "./icons.js";
import { notice } from "./parts.js";

const ACTIONS = {
  switchover: { title: "Switch over", confirm: "Switch over", memberLabel: "New leader" },
  restart: { title: "Restart PostgreSQL", confirm: "Restart", memberLabel: "Member" },
  pause: { title: "Pause the cluster", confirm: "Pause" },
  resume: { title: "Resume the cluster", confirm: "Resume" },
};

const CHECKS = {
  ok: { tone: "good", text: "Passed:" },
  warning: { tone: "warning", text: "Warning:" },
  failed: { tone: "critical", text: "Failed:" },
};

let revealedMessage = null;

export function actionDialog(state) {
  return html`
    <dialog aria-labelledby="dialog-title" @close=${closeAction}>${state.action ? form(state) : nothing}</dialog>`;
}

/** The progress or the result of each action whose dialog has been closed. */
export function outcomeNotices({ outcomes }) {
  return outcomes.map((outcome) => {
    const { name, member, message, endedAt } = outcome;
    const { tone, text } = message ?? { tone: "accent", text: "In progress…" };
    const dismiss = html`<button type="button" class="button" @click=${() => dismissOutcome(outcome)}>Dismiss</button>`;
    return html`
      <div class="notice outcome tone-${tone}">
        ${icon(message ? tone : name)}
        <p><strong>${ACTIONS[name].title}${member ? ` (${member})` : ""}:</strong> ${text}</p>
        ${message ? [html`<span class="muted small">${formatTime(endedAt)}</span>`, dismiss] : nothing}
      </div>`;
  });
}

/** Opens or closes the dialog. The browser then keeps the keyboard focus inside it, and restores it afterwards. */
export function syncDialog(action) {
  const dialog = document.querySelector("dialog");
  if (action && !dialog.open) {
    dialog.showModal();
  } else if (!action && dialog.open) {
    dialog.close();
  }

  // On a small screen, the buttons are always visible, but a new message may be below the visible part of the dialog.
  if (action?.message && action.message !== revealedMessage) {
    revealedMessage = action.message;
    dialog.querySelector("#action-message").scrollIntoView({ block: "nearest" });
  }
}

function form({ action, cluster, access }) {
  const { title, memberLabel } = ACTIONS[action.name];
  const isOpen = action.step !== "done";
  const isAllowed = action.preview?.result.would_succeed === true;
  return html`
    <form @submit=${submit}>
      <h2 id="dialog-title">${title}</h2>
      ${isOpen && memberLabel ? memberField(memberLabel, action, cluster) : nothing}
      ${isOpen ? dryRun(action) : nothing}
      ${isOpen ? confirmationFields(access.needs_password, isAllowed) : nothing}
      <div id="action-message" role="alert">
        ${action.message ? notice(action.message.tone, action.message.text) : nothing}
      </div>
      <div class="dialog-buttons">
        <button type="button" class="button" id="close" @click=${closeAction}>
          ${action.step === "running" || !isOpen ? "Close" : "Cancel"}
        </button>
        ${isOpen ? confirmButton(action, isAllowed) : nothing}
      </div>
    </form>`;
}

/** These are radio buttons, because a drop-down list cuts long names off. */
function memberField(label, action, cluster) {
  const isSwitchover = action.name === "switchover";
  const members = cluster.members.filter(({ role }) => role !== "left" && !(isSwitchover && role.endsWith("leader")));
  const option = (name, text) => html`
    <label>
      <input type="radio" name="member" .checked=${name === action.member}
        @change=${() => previewAction(action.name, name)}>${text}
    </label>`;
  return html`
    <fieldset ?disabled=${action.step === "running"}>
      <legend>${label}</legend>
      ${isSwitchover ? option(null, "The best candidate") : nothing}
      ${members.map(({ name, role }) => option(name, `${name} (${formatRole(role)})`))}
    </fieldset>`;
}

function dryRun({ step, preview }) {
  if (!preview) {
    return step === "checking" ? html`<p class="dry-run muted">Checking…</p>` : nothing;
  }

  const { would_succeed: wouldSucceed, summary, checks, steps } = preview.result;
  return html`
    <div class="dry-run" id="dry-run" aria-live="polite">
      <h3>Dry run</h3>
      ${wouldSucceed ? html`<p><strong>${summary}</strong></p>` : notice("critical", summary)}
      <ul class="checks">${checks.map(check)}</ul>
      ${steps.length > 0 ? html`<h3>Steps</h3><ol>${steps.map((text) => html`<li>${text}</li>`)}</ol>` : nothing}
    </div>`;
}

function check({ status, text }) {
  const { tone, text: label } = CHECKS[status];
  return html`
    <li class="tone-${tone}">${icon(tone)}<p><span class="visually-hidden">${label}</span> ${text}</p></li>`;
}

function confirmationFields(needsPassword, isAllowed) {
  const credentials = html`
    <label>REST API user <input name="username" autocomplete="username" autocapitalize="none" required></label>
    <label>Password <input name="password" type="password" autocomplete="current-password" required></label>`;
  return html`
    <div class="fields" ?hidden=${!isAllowed}>
      <label class="wide">Reason, for the event journal (optional) <input name="reason" maxlength="500"></label>
      ${needsPassword ? credentials : nothing}
    </div>`;
}

function confirmButton({ name, step }, isAllowed) {
  return html`
    <button type="submit" class="button primary" id="confirm" ?disabled=${step !== "ready" || !isAllowed}>
      ${step === "running" ? "In progress…" : ACTIONS[name].confirm}
    </button>`;
}

function submit(event) {
  event.preventDefault();
  const { reason, username, password } = Object.fromEntries(new FormData(event.target));
  confirmAction(reason, username === undefined ? null : { username, password });
}

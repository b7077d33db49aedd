// The steps of an action: dry run, confirmation, result. state.action has these fields:
//
//   name     "switchover", "restart", "pause" or "resume"
//   member   the member to restart, or the candidate; null lets the leader choose
//   step     "checking", "ready", "running" or "done"
//   preview  the dry run; null until it has arrived
//   message  the result or an error, as { tone, text }; null if there is none

import { describeFailure, getJson, postAction } from "./api.js";
import { state, update } from "./store.js";

/** Opens the dialog, or repeats its dry run. */
export async function previewAction(name, member = null) {
  const action = { name, member, step: "checking", preview: null, message: null };
  update({ action });
  try {
    advance(action, { step: "ready", preview: await getJson(`actions/${name}`, { member }) });
  } catch (error) {
    advance(action, { step: "ready", message: { tone: "critical", text: describeFailure(error) } });
  }
}

/** Carries out the action whose dry run is shown. The credentials are used for this one request and not kept. */
export async function confirmAction(reason, credentials) {
  const action = { ...state.action, step: "running", message: null };
  update({ action });
  const body = { leader: action.preview.leader, member: action.member, reason };
  const { status, text } = await postAction(action.name, body, credentials);
  if (status === 401) {
    advance(action, { step: "ready", message: { tone: "critical", text: "The user name or the password is wrong." } });
    return;
  }

  advance(action, { step: "done", message: { tone: status === 200 ? "good" : "critical", text } });
}

export function closeAction() {
  update({ action: null });
}

/** Ignores a response that arrives after the operator has closed the dialog or chosen another member. */
function advance(action, changes) {
  if (state.action === action) {
    update({ action: { ...action, ...changes } });
  }
}

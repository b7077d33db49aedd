// The steps of an action: dry run, confirmation, result. state.action has these fields:
//
//   name     "switchover", "restart", "pause" or "resume"
//   member   the member to restart, or the candidate; null lets the leader choose
//   step     "checking", "ready", "running" or "done"
//   preview  the dry run; null until it has arrived
//   message  the result or an error, as { tone, text }; null if there is none
//   endedAt  when the result of a confirmation arrived
//
// When the dialog of a running or finished action is closed, the action moves to state.outcomes.

import { describeFailure, getJson, postAction } from "./api.js";
import { state, update } from "./store.js";

/** Matches lags, ages and LSNs, which change all the time. Digits in a name, as in "node-2", do not match. */
const MEASUREMENT = /(?<=^|[ (])\d[\d.,/A-F]*( (bytes?|[kMGT]?B|ms|s|min|h))?(?=$|[ ,.;:)])/g;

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

  // An earlier result, such as "The cluster is paused", may be about to become wrong.
  update({ action, outcomes: state.outcomes.filter(({ step }) => step === "running") });
  const changes = await checkAndSend(action, reason, credentials);
  advance(action, { ...changes, endedAt: Date.now() });
}

export function closeAction() {
  const { action, outcomes } = state;
  const isKept = action?.step === "running" || action?.step === "done";
  update({ action: null, outcomes: isKept ? [...outcomes, action] : outcomes });
}

export function dismissOutcome(outcome) {
  update({ outcomes: state.outcomes.filter((other) => other !== outcome) });
}

/** Repeats the dry run, because the dialog may have been open for long. Returns the changes to the action. */
async function checkAndSend({ name, member: chosen, preview: confirmed }, reason, credentials) {
  // The operator has confirmed a plan that names the best candidate, so no other one may be promoted.
  const { successors } = confirmed.result;
  const member = chosen ?? (successors.length === 1 ? successors[0] : null);
  let preview;
  try {
    preview = await getJson(`actions/${name}`, { member });
  } catch (error) {
    const text = `Nothing was done, because the plan could not be checked again. ${describeFailure(error)}`;
    return { step: "ready", message: { tone: "critical", text } };
  }

  // For a named candidate, the passed checks are worded differently, and the warnings about the others are absent.
  const isCompared = ({ status }) => status !== "ok" || member === chosen;
  const known = listStatements(confirmed, isCompared);
  if (listStatements(preview, isCompared).some((statement) => !known.includes(statement))) {
    const text = "Nothing was done, because the cluster has changed since the dry run.";
    return { step: "ready", member, preview, message: { tone: "warning", text } };
  }

  const { status, text } = await postAction(name, { leader: preview.leader, member, reason }, credentials);
  if (status === 401) {
    const refusal = "Nothing was done, because the user name or the password is wrong.";
    return { step: "ready", message: { tone: "critical", text: refusal } };
  }

  return { step: "done", message: { tone: status === 200 ? "good" : "critical", text } };
}

function listStatements({ leader, result }, isCompared) {
  const texts = [result.summary, ...result.steps, ...result.checks.filter(isCompared).map(({ text }) => text)];
  return [leader, result.would_succeed, ...texts.map((text) => text.replace(MEASUREMENT, ""))];
}

/** Ignores a dry run that arrives after the operator has closed the dialog or chosen another member. */
function advance(action, changes) {
  const replace = (current) => (current === action ? { ...action, ...changes } : current);
  update({ action: replace(state.action), outcomes: state.outcomes.map(replace) });
}

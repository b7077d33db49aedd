// Reads the agent's assessment of the cluster. The page has no checks of its own.

import { isStale } from "./store.js";

/** The tone of each severity, from the best to the worst. */
export const TONES = { ok: "good", unknown: "unknown", warning: "warning", critical: "critical" };

/** Returns the headline of the page, as { tone, text }. */
export function getVerdict(state) {
  const { status, answers, problems } = state.cluster.why.health;
  if (isStale(state)) {
    return { tone: "unknown", text: "State unknown" };
  }

  if (status === "ok" && answers.every(({ answer }) => answer === "yes")) {
    return { tone: "good", text: "Healthy" };
  }

  if (state.cluster.is_dcs_available === false && !state.cluster.dcs_last_seen) {
    return { tone: "critical", text: "The DCS cannot be reached" };
  }

  // Without the DCS, this member may be the one that is cut off, so it cannot prove that there is no primary.
  const noPrimary = listFindings(state.cluster).find(({ id }) => id === "no_primary");
  if (noPrimary) {
    const isProven = noPrimary.severity === "critical";
    return { tone: "critical", text: isProven ? "There is no primary" : "No primary can be reached" };
  }

  if (areWritesFailing(state.cluster)) {
    return { tone: "critical", text: "Applications cannot write" };
  }

  const urgent = problems.filter((problem) => !problem.is_about_setup);
  if (urgent.some(({ severity }) => severity !== "unknown")) {
    return { tone: TONES[status], text: "Needs attention" };
  }

  if (urgent.length > 0 || answers.some(({ severity }) => severity === "unknown")) {
    return { tone: "unknown", text: "Not fully checked" };
  }

  if (problems.length > 0) {
    return { tone: "neutral", text: "Running, with setup warnings" };
  }

  const hasUnknown = answers.some(({ answer }) => answer === "unknown");
  return { tone: "neutral", text: `Running, with ${hasUnknown ? "unknown answers" : "silenced findings"}` };
}

export function areWritesFailing({ why }) {
  return why.health.answers.some(({ question, answer }) => question === "writes" && answer === "no");
}

/** Returns the findings, each cause before its symptoms. A silenced finding is still true. */
export function listFindings({ why: { health } }) {
  return [...health.problems.flatMap(({ causes, symptoms }) => [...causes, ...symptoms]), ...health.silenced];
}

/** A member that only notices the fault of another one, of a route or of the DCS is not faulty itself. */
export function listFaults({ why: { health } }, memberName) {
  return health.problems
    .filter(({ causes }) => causes.some(({ member }) => member === memberName) && !isOfService(causes))
    .flatMap(({ causes, symptoms }) => [...causes, ...symptoms])
    .concat(health.silenced.filter((finding) => !isOfService([finding])))
    .filter((finding) => finding.is_fault && finding.member === memberName);
}

function isOfService(causes) {
  const [{ id }] = causes;
  return /^(pooler|haproxy|client)_/.test(id) || (id.startsWith("dcs_") && causes.length > 1);
}

/** Returns a reference to findings, because only the panel "Findings" has their sentences. */
export function referTo(findings) {
  return `see ${listDistinct(findings, "id").join(", ")} below`;
}

/** Returns the tone of the worst finding; undefined if there is none. */
export function getWorstTone(findings) {
  return TONES[Object.keys(TONES).findLast((worst) => findings.some(({ severity }) => severity === worst))];
}

/** Returns the values of one field of the findings, each once. */
export function listDistinct(findings, field) {
  return [...new Set(findings.map((finding) => finding[field]).filter(Boolean))];
}

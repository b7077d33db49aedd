// Keeps the state current. The agent holds each request for the cluster until it has a newer snapshot.

import { describeFailure, getJson } from "./api.js";
import { state, update } from "./store.js";

const RETRY_DELAY_MS = 1000;
const SLOW_INTERVAL_MS = 30_000;
const LAG_HISTORY_MS = 15 * 60_000;

let loadedEventsVersion = null;

export function startPolling() {
  repeat(pollCluster, 0);
  repeat(async () => update({ access: await getJson("access") }), SLOW_INTERVAL_MS);
}

async function repeat(poll, intervalMs) {
  while (true) {
    await waitUntilVisible();
    try {
      await poll();
      await sleep(intervalMs);
    } catch {
      // pollCluster reports a lost connection.
      await sleep(RETRY_DELAY_MS);
    }
  }
}

async function pollCluster() {
  try {
    const cluster = await getJson("cluster", { after: state.cluster?.version });
    update({ cluster, receivedAt: Date.now(), connectionError: null });
    await Promise.all([loadLag(Date.parse(cluster.time)), loadEvents(cluster.events_version)]);
    if (!state.hasHistory) {
      update({ hasHistory: true });
    }
  } catch (error) {
    update({ connectionError: describeFailure(error) });
    throw error;
  }
}

async function loadLag(now) {
  // Samples from the future exist after the agent's clock was set back.
  const kept = state.lag.filter(({ time }) => time > now - LAG_HISTORY_MS && time <= now);
  const added = await getJson("lag", { after: kept.at(-1)?.time });
  update({ lag: [...kept, ...added] });
}

async function loadEvents(version) {
  if (version !== loadedEventsVersion) {
    update({ journal: await getJson("events") });
    loadedEventsVersion = version;
  }
}

/** A forgotten tab must not make the agent poll the members every second. */
async function waitUntilVisible() {
  while (document.hidden) {
    await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}

function sleep(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

// The state of the page. openapi.json describes the values that come from the agent.

import { loadTheme } from "./theme.js";

const STALE_AFTER_MS = 5000;

export const state = {
  /** The last response to GET api/cluster, and when it arrived by the browser's clock. */
  cluster: null,
  receivedAt: 0,
  /** Why the last request for the cluster failed; null if it succeeded. */
  connectionError: null,
  journal: { events: [], problems: [] },
  lag: [],
  /** Whether the journal and the lag samples have arrived. Until then, their empty lists mean nothing. */
  hasHistory: false,
  access: null,

  theme: loadTheme(),
  lagMinutes: 5,
  /** The position of the pointer on the lag chart, from 0 (left) to 1 (right); null if it is elsewhere. */
  lagPointer: null,
  eventFilter: "changes",
  showsAllEvents: false,
  showsRuleIds: false,
  copiedCommand: null,
  /** The action in the open dialog, as actions.js describes it; null if the dialog is closed. */
  action: null,
  /** The confirmed actions whose dialogs have been closed, until the operator dismisses their results. */
  outcomes: [],
};

let listener = () => {};

export function onChange(callback) {
  listener = callback;
}

export function update(changes) {
  Object.assign(state, changes);
  listener();
}

export function dataAgeMs({ receivedAt }) {
  return Date.now() - receivedAt;
}

export function isStale(current) {
  return current.connectionError !== null || dataAgeMs(current) > STALE_AFTER_MS;
}

export function canAct(current) {
  return current.access?.read_only_reason === null;
}

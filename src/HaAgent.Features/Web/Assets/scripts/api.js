// Requests to the agent. The paths are relative, so the page also works below a prefix of a reverse proxy.

const READ_TIMEOUT_MS = 8000;

// The dry run of a switchover observes WAL replay and the poolers.
const DRY_RUN_TIMEOUT_MS = 25000;

/** Returns the parsed response. Parameters that are null or undefined are omitted. Throws on any failure. */
export async function getJson(path, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => (value ?? null) !== null));
  const timeout = path.startsWith("actions/") ? DRY_RUN_TIMEOUT_MS : READ_TIMEOUT_MS;
  const response = await fetch(`api/${path}?${query}`, { signal: AbortSignal.timeout(timeout) });
  if (!response.ok) {
    throw new Error(`The agent responded with status ${response.status}.`);
  }

  return response.json();
}

/** Sends an action and returns { status, text }. The status is null if no response arrived. */
export async function postAction(name, body, credentials) {
  const headers = { "Content-Type": "application/json" };
  if (credentials) {
    headers.Authorization = `Basic ${toBase64(`${credentials.username}:${credentials.password}`)}`;
  }

  try {
    const response = await fetch(`api/actions/${name}`, { method: "POST", headers, body: JSON.stringify(body) });
    const text = await response.text();
    return { status: response.status, text: text || `The agent responded with status ${response.status}.` };
  } catch {
    return { status: null, text: "The connection was lost, so the result is unknown. Check the cluster first." };
  }
}

export function describeFailure(error) {
  if (error.name === "TimeoutError") {
    return "The agent does not respond.";
  }

  // fetch reports every network error as a TypeError.
  return error instanceof TypeError ? "The agent is unreachable." : error.message;
}

function toBase64(text) {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)));
}

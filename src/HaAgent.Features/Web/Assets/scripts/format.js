// Formats values for display. Sizes use PostgreSQL's units, in which 1 kB is 1024 bytes.

export const UNKNOWN = "unknown";

const SIZE_UNITS = ["B", "kB", "MB", "GB", "TB"];

const ROLE_NAMES = new Map([
  ["leader", "Leader"],
  ["standby_leader", "Standby leader"],
  ["sync_standby", "Sync standby"],
  ["quorum_standby", "Quorum standby"],
  ["replica", "Replica"],
  ["demoted", "Former leader"],
  ["left", "Left the cluster"],
]);

export function formatBytes(bytes) {
  if (typeof bytes !== "number") {
    return UNKNOWN;
  }

  const exponent = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), SIZE_UNITS.length - 1);
  const value = bytes / 1024 ** exponent;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${SIZE_UNITS[exponent]}`;
}

/** Returns a duration such as "1,250 ms", or from 10 seconds on, such as "59.1 s". */
export function formatMilliseconds(milliseconds) {
  return milliseconds < 10000 ? `${milliseconds.toLocaleString("en-US")} ms` : `${(milliseconds / 1000).toFixed(1)} s`;
}

/** Returns a rounded duration such as "42 s" or "3 h". */
export function formatAge(milliseconds) {
  const seconds = Math.max(0, Math.round(milliseconds / 1000));
  if (seconds < 90) {
    return `${seconds} s`;
  }

  if (seconds < 90 * 60) {
    return `${Math.round(seconds / 60)} min`;
  }

  return seconds < 48 * 3600 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}

/** Returns the time of day in the browser's time zone, such as "14:05:09". */
export function formatTime(time) {
  return new Date(time).toLocaleTimeString("en-GB");
}

export function formatDate(time) {
  return new Date(time).toLocaleDateString("en-GB", { day: "numeric", month: "short", year: "numeric" });
}

export function formatRole(role) {
  return ROLE_NAMES.get(role) ?? role;
}

export function formatCount(count, noun) {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Turns an identifier such as "leader_change" into "Leader change". */
export function formatIdentifier(identifier) {
  return identifier.charAt(0).toUpperCase() + identifier.slice(1).replaceAll("_", " ");
}

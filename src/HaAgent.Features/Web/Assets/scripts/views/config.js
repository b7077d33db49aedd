// The timing in force, and the dynamic configuration with one row for each setting.

import { html } from "../../vendor/lit-html.js";
import { panel } from "./parts.js";

export function configPanel({ cluster }) {
  const { timing } = cluster;
  const inForce = [
    ["failover_profile", timing.failover_profile],
    ["ttl", `${timing.ttl} s`],
    ["loop_wait", `${timing.loop_wait} s`],
    ["retry_timeout", `${timing.retry_timeout} s`],
  ];
  const isKnown = cluster.is_dcs_available || cluster.dcs_last_seen;
  const stored = flatten(cluster.config).filter(([path]) => path !== "haagent.managed_keys");
  return panel({ id: "config", title: "Configuration", subtitle: "Secrets are masked" }, html`
    <h3>In force on this member</h3>
    <dl class="settings">${inForce.map(setting)}</dl>
    <h3>Stored in the DCS</h3>
    ${isKnown ? html`<dl class="settings">${stored.map(setting)}</dl>` : html`<p class="muted">Unknown</p>`}`);
}

/** Returns [path, text] for each value in nested objects. */
function flatten(section, prefix = "") {
  return Object.keys(section).sort().flatMap((key) => {
    const value = section[key];
    const isSection = value !== null && typeof value === "object" && !Array.isArray(value);
    return isSection && Object.keys(value).length > 0
      ? flatten(value, `${prefix}${key}.`)
      : [[prefix + key, formatValue(value)]];
  });
}

function formatValue(value) {
  if (Array.isArray(value) && value.length > 0) {
    return value.map(formatValue).join("\n");
  }

  return typeof value === "string" ? value : JSON.stringify(value);
}

function setting([path, text]) {
  return html`<div><dt>${path}</dt><dd>${text}</dd></div>`;
}

// Line icons on a grid of 16 by 16. They are decorative: each one accompanies a text or has a labeled button.

import { html } from "../../vendor/lit-html.js";

const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5z";

const PATHS = {
  good: `${CIRCLE}M5.4 8.2l1.8 1.8 3.4-3.7`,
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3.2M8 11.6v.1",
  critical: `${CIRCLE}M5.9 5.9l4.2 4.2M10.1 5.9l-4.2 4.2`,
  neutral: `${CIRCLE}M8 7.4v3.6M8 5.1v.1`,
  unknown: `${CIRCLE}M6.3 6.4a1.75 1.75 0 1 1 2.6 1.5c-.6.3-.9.7-.9 1.3M8 11.2v.1`,
  leader: "M2.5 12.5l-.75-8 3.5 3L8 3l2.75 4.5 3.5-3-.75 8z",
  promote: `${CIRCLE}M8 11V5.2M5.6 7.4L8 5l2.4 2.4`,
  yields: `${CIRCLE}M5.5 8h5`,
  database: "M3 4c0-2.7 10-2.7 10 0v8c0 2.7-10 2.7-10 0zM3 4c0 2.7 10 2.7 10 0M3 8c0 2.7 10 2.7 10 0",
  switchover: "M2.5 5h11M11 2.5L13.5 5 11 7.5M13.5 11h-11M5 8.5L2.5 11 5 13.5",
  restart: "M13.25 8a5.25 5.25 0 1 1-1.7-3.9l1.7 1.6M13.25 2.5v3.2H10",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  resume: "M4.5 3l8 5-8 5z",
  lock: "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  auto: `${CIRCLE}M8 1.75v12.5M8 5h5.4M8 8h6.2M8 11h5.4`,
  light: "M8 5.25a2.75 2.75 0 1 0 0 5.5a2.75 2.75 0 0 0 0-5.5zM8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1"
    + "M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
  dark: "M13.5 9.5A5.75 5.75 0 0 1 6.5 2.5a5.75 5.75 0 1 0 7 7z",
};

export function icon(name) {
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${PATHS[name]}></path></svg>`;
}

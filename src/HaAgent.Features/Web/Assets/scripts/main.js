// The entry point of the page. Data flows one way: polling.js and actions.js change the state in store.js, and each
// change renders views/page.js again. lit-html inserts every value as text, so no name or message can become markup.

import { render } from "../vendor/lit-html.js";
import { startPolling } from "./polling.js";
import { onChange, state } from "./store.js";
import { applyTheme } from "./theme.js";
import { syncDialog } from "./views/dialog.js";
import { page, pageTitle } from "./views/page.js";

function draw() {
  applyTheme(state.theme);
  document.title = pageTitle(state);
  render(page(state), document.body);
  syncDialog(state.action);
}

onChange(draw);
draw();
startPolling();

// The age of the data must be updated even if nothing arrives.
setInterval(draw, 1000);

// Shows the view that the address names, and keeps it up to date.

import { NO_ANSWER, Problem, get, useToken } from "./api.js";
import { data } from "./data.js";
import { byId, h, patch } from "./dom.js";
import { date } from "./format.js";
import { groups } from "./groups.js";
import { heat } from "./heat.js";
import { overview } from "./overview.js";
import { card, notice, valuesOf } from "./parts.js";

const REFRESH_MILLISECONDS = 2000;
const VIEWS = [
  { name: "overview", title: "Overview", render: overview },
  { name: "groups", title: "Groups", render: groups },
  { name: "heat", title: "Heat map", render: heat },
  { name: "data", title: "Data", render: data },
];

const main = byId("view");
let timer = 0;

/** Counts the refreshes, so that a slow one cannot undo a later one. */
let turn = 0;

/** @type {number | undefined} */
let shownAt;

/** @param {string} tone @param {string} text */
function showConnection(tone, text) {
  byId("connection").className = tone;
  patch(byId("connection"), text);
  main.classList.toggle("old", tone === "failure");
}

/** @param {string} [reason] */
function signIn(reason) {
  const onsubmit = (/** @type {Event} */ event) => {
    useToken(valuesOf(event).token.trim());
    if (reason) refresh();
    else history.back();
  };
  return card(
    "Sign in",
    reason && notice("warning", reason),
    h(
      "form",
      { class: "row", onsubmit },
      h("label", {}, "Token", h("input", { name: "token", type: "password", autocomplete: "off", pattern: "[ -~]+" })),
      h("button", { class: "main" }, "Use token"),
      h("a", { href: "sign-in" }, "Or sign in to the application"),
    ),
  );
}

async function refresh() {
  clearTimeout(timer);
  const own = ++turn;
  const [, name, query] = /^#?([^?]*)(.*)$/s.exec(location.hash) ?? [];
  const view = VIEWS.find((one) => one.name === name) ?? VIEWS[0];
  document.title = `${view.title} · Orleans.Raft`;
  patch(
    byId("views"),
    VIEWS.map((one) => h("a", { href: `#${one.name}`, "aria-current": one === view && "page" }, one.title)),
  );
  try {
    const cluster = await get("cluster");
    const place = Object.fromEntries(new URLSearchParams(query));
    const content = name === "sign-in" ? signIn() : await view.render(cluster, place);
    if (own !== turn) return;
    // Typed text must not pass from one view's fields to another's.
    const shown = [name, place.show, place.type, place.index, place.key, place.appKey].join();
    if (main.dataset.view !== shown) main.replaceChildren();
    main.dataset.view = shown;
    patch(main, content);
    shownAt = Date.now();
    showConnection("good", "Live");
  } catch (failure) {
    if (own === turn) showFailure(failure);
  } finally {
    if (own === turn && !document.hidden) timer = setTimeout(refresh, REFRESH_MILLISECONDS);
  }
}

/** @param {unknown} failure */
function showFailure(failure) {
  // An answer that breaks off fails in the browser, not with a problem.
  if (!(failure instanceof Problem) || failure.status === NO_ANSWER || failure.status === 502) {
    showConnection("failure", `Connection lost${shownAt ? `; this is from ${date(shownAt)}` : ""}. Trying again…`);
    if (!(failure instanceof Problem)) reportError(failure);
    return;
  }
  showConnection("warning", "Not live");
  patch(main, [401, 403].includes(failure.status) ? signIn(failure.message) : notice("failure", failure.message));
}

addEventListener("hashchange", refresh);
addEventListener("refresh", refresh);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
refresh();

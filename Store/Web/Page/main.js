// Shows the view that the address names, and keeps it up to date.

import { NO_ANSWER, Problem, get, useToken } from "./api.js";
import { data } from "./data.js";
import { byId, h, patch } from "./dom.js";
import { date } from "./format.js";
import { groups } from "./groups.js";
import { heat } from "./heat.js";
import { overview } from "./overview.js";
import { card, notice, valuesOf } from "./parts.js";
import { space } from "./space.js";

const REFRESH_MILLISECONDS = 2000;

/** The server gives the cluster's parts half of this time to answer. */
const LATE_MILLISECONDS = 3000;
const LATE_VIEW_MILLISECONDS = 5000;
const VIEWS = [
  { name: "overview", title: "Overview", render: overview },
  { name: "groups", title: "Groups", render: groups },
  { name: "heat", title: "Heat map", render: heat },
  { name: "data", title: "Data", render: data },
  { name: "space", title: "Space", render: space },
];

const main = byId("view");
let timer = 0;

/** Runs while an answer is awaited. @type {number | undefined} */
let watchdog;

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

/** What the page shows is old, so it must no longer say that all is well. @param {string} reason */
function showOld(reason) {
  showConnection("failure", `${reason}${shownAt ? `; this is from ${date(shownAt)}` : ""}. Trying again…`);
  const verdict = document.getElementById("verdict");
  if (verdict) patch(verdict, notice("warning", "The server does not answer, so the cluster's state is unknown."));
}

/** @param {number} milliseconds */
const expectAnswer = (milliseconds) => setTimeout(() => showOld("No answer"), milliseconds);

/** Shows a view. The keyboard's focus stays in it, and the answer to a choice is scrolled into the window.
 * @param {string} identity @param {import("./dom.js").Child} content */
function present(identity, content) {
  const focused = main.contains(document.activeElement) ? document.activeElement : null;
  const isOtherView = main.dataset.view !== identity;
  // Typed text must not pass from one view's fields to another's.
  if (isOtherView) main.replaceChildren();
  main.dataset.view = identity;
  const chosen = () => /** @type {HTMLElement | null} */ (main.querySelector("[data-choice]"));
  const lastChoice = chosen()?.dataset.choice;
  patch(main, content);
  if (focused && !focused.isConnected) {
    const isSame = (/** @type {Element} */ other) =>
      other.getAttribute("name") === focused.getAttribute("name") && other.textContent === focused.textContent;
    const next = [...main.querySelectorAll(focused.localName)].find(isSame) ?? main.querySelector("h2");
    if (next instanceof HTMLElement) next.focus({ preventScroll: !isOtherView });
  }
  if (chosen()?.dataset.choice !== lastChoice) chosen()?.scrollIntoView({ block: "nearest" });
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
  watchdog ??= expectAnswer(LATE_MILLISECONDS);
  try {
    const cluster = await get("cluster");
    if (own !== turn) return;
    clearTimeout(watchdog);
    watchdog = expectAnswer(LATE_VIEW_MILLISECONDS);
    const place = Object.fromEntries(new URLSearchParams(query));
    const content = name === "sign-in" ? signIn() : await view.render(cluster, place);
    if (own !== turn) return;
    present([name, place.show, place.type, place.index, place.key, place.appKey].join(), content);
    shownAt = Date.now();
    showConnection("good", "Live");
  } catch (failure) {
    if (own === turn) showFailure(failure);
  } finally {
    if (own === turn) {
      clearTimeout(watchdog);
      watchdog = undefined;
      if (!document.hidden) timer = setTimeout(refresh, REFRESH_MILLISECONDS);
    }
  }
}

/** @param {unknown} failure */
function showFailure(failure) {
  // An answer that breaks off fails in the browser, not with a problem.
  if (!(failure instanceof Problem) || failure.status === NO_ANSWER || failure.status === 502) {
    showOld("Connection lost");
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

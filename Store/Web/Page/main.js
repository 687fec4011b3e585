// Shows the view that the address names, and keeps it up to date.

import { NO_ANSWER, Problem, get } from "./api.js";
import { showCaller, signIn } from "./caller.js";
import { data } from "./data.js";
import { byId, h, patch } from "./dom.js";
import { date } from "./format.js";
import { groups } from "./groups.js";
import { heat } from "./heat.js";
import { overview } from "./overview.js";
import { notice, quiet } from "./parts.js";
import { space } from "./space.js";

const REFRESH_MILLISECONDS = 2000;

/** The server gives the cluster's parts half of this time to answer. */
const LATE_MILLISECONDS = 3000;
const LATE_VIEW_MILLISECONDS = 3000;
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

/** Counts the questions about the cluster, so that a slow answer cannot undo a later one. */
let turn = 0;

/** Stands for the view that waits for its data. Any other one is outdated. @type {object | undefined} */
let awaitedView;

/** @type {number | undefined} */
let shownAt;

/** @param {string} tone @param {string} text */
function showConnection(tone, text) {
  byId("connection").className = tone;
  patch(byId("connection"), text);
  main.classList.toggle("old", tone !== "good");
}

/** What the page shows is old, so it must no longer say that all is well. @param {string} reason */
function showOld(reason) {
  showConnection("failure", `${reason}${shownAt ? `; this is from ${date(shownAt)}` : ""}. Trying again…`);
  patch(byId("verdict"), notice("warning", "The server does not answer, so the cluster's state is unknown."));
}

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

function readAddress() {
  const [, name, query] = /^#?([^?]*)(.*)$/s.exec(location.hash) ?? [];
  const view = VIEWS.find((one) => one.name === name) ?? VIEWS[0];
  const place = Object.fromEntries(new URLSearchParams(query));
  return { view, place, identity: [view.name, place.show, place.type, place.index, place.key, place.appKey].join() };
}

function refresh() {
  const { view } = readAddress();
  document.title = `${view.title} · Orleans.Raft`;
  patch(
    byId("views"),
    VIEWS.map((one) => h("a", { href: `#${one.name}`, "aria-current": one === view && "page" }, one.title)),
  );
  awaitedView = undefined;
  askCluster();
}

/** Keeps the verdict up to date, also while a view waits for groups that cannot serve. */
async function askCluster() {
  clearTimeout(timer);
  const own = ++turn;
  watchdog ??= setTimeout(() => showOld("No answer"), LATE_MILLISECONDS);
  try {
    /** @type {Cluster} */
    const cluster = await get("cluster");
    if (own !== turn) return;
    patch(byId("verdict"), notice(cluster.verdict.level, cluster.verdict.text));
    showCaller(cluster.caller);
    if (byId("connection").className === "failure") showConnection("warning", "Waiting for the store…");
    if (!awaitedView) showView(cluster);
  } catch (failure) {
    if (own === turn) showFailureOfCluster(failure);
  } finally {
    if (own === turn) {
      clearTimeout(watchdog);
      watchdog = undefined;
      if (!document.hidden) timer = setTimeout(askCluster, REFRESH_MILLISECONDS);
    }
  }
}

/** @param {Cluster} cluster */
async function showView(cluster) {
  const own = {};
  awaitedView = own;
  const { view, place, identity } = readAddress();
  // Only the question about the cluster tells whether the server answers.
  const say = (/** @type {string} */ tone, /** @type {string} */ text) =>
    byId("connection").className === "failure" || showConnection(tone, text);
  const late = setTimeout(() => {
    if (awaitedView !== own) return;
    say("warning", "Waiting for the store…");
    if (main.dataset.view !== identity) present(identity, quiet("The store has not sent this yet."));
  }, LATE_VIEW_MILLISECONDS);
  try {
    const content = await view.render(cluster, place);
    if (awaitedView !== own) return;
    present(identity, content);
    shownAt = Date.now();
    say("good", "Live");
  } catch (failure) {
    if (!(failure instanceof Problem)) reportError(failure);
    if (awaitedView !== own) return;
    say("warning", "Not live");
    if (!isLost(failure)) showProblem(identity, /** @type {Problem} */ (failure));
    else if (main.dataset.view !== identity) present(identity, quiet("The store has not sent this yet."));
  } finally {
    clearTimeout(late);
    if (awaitedView === own) awaitedView = undefined;
  }
}

/** An answer that breaks off fails in the browser, not with a problem. @param {unknown} failure */
const isLost = (failure) => !(failure instanceof Problem) || failure.status === NO_ANSWER || failure.status === 502;

/** @param {string} identity @param {Problem} problem */
function showProblem(identity, problem) {
  present(identity, [401, 403].includes(problem.status) ? signIn(problem) : notice("failure", problem.message));
  main.classList.remove("old");
}

/** @param {unknown} failure */
function showFailureOfCluster(failure) {
  awaitedView = undefined;
  if (isLost(failure)) {
    showOld("Connection lost");
    if (!(failure instanceof Problem)) reportError(failure);
    return;
  }
  const problem = /** @type {Problem} */ (failure);
  showConnection("warning", "Not live");
  patch(byId("verdict"), []);
  if ([401, 403].includes(problem.status)) showCaller(undefined);
  showProblem(readAddress().identity, problem);
}

addEventListener("hashchange", refresh);
addEventListener("refresh", refresh);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
refresh();

// Who uses the page: their role, the buttons that it allows, and signing in and out.

import { hasToken, useToken } from "./api.js";
import { byId, h, patch } from "./dom.js";
import { button, card, notice, valuesOf } from "./parts.js";

/** @typedef {import("./api.js").Problem} Problem */

const dialog = /** @type {HTMLDialogElement} */ (byId("sign-in"));

/** Missing while the server refuses the caller. @type {Caller | undefined} */
let caller;

export const mayWrite = () => caller?.mayWrite ?? false;

/** A button that changes keys or states, unless the caller may not. @param {Parameters<typeof button>} parts */
export const writeButton = (...parts) => mayWrite() && button(...parts);

/** A button for one of the cluster's actions, unless the caller may not. @param {Parameters<typeof button>} parts */
export const adminButton = (...parts) => (caller?.mayAdminister ?? false) && button(...parts);

/** @param {Caller} rights */
const roleOf = ({ mayWrite, mayAdminister }) => (mayAdminister ? "Administrator" : mayWrite ? "Writer" : "Reader");

/** @param {Caller | undefined} known */
export function showCaller(known) {
  caller = known;
  const role = known && (known.name ? `${known.name} · ${roleOf(known)}` : roleOf(known));
  patch(byId("caller"), [
    role && h("span", { class: "quiet" }, role),
    (hasToken() || known?.maySignOut) && button("Sign out", signOut),
    known && !hasToken() && !known.name && !known.mayAdminister && button("Sign in", () => offerSignIn(undefined)),
  ]);
}

/** The reload removes all that the page has read. It also shows the role again if the session has not ended. */
async function signOut() {
  if (hasToken()) useToken("");
  else await fetch("sign-out", { method: "POST", redirect: "manual" }).catch(reportError);
  location.reload();
}

/** @param {Problem | undefined} refusal @param {boolean} isAboveEdit Whether this page must stay, with its text. */
export function signIn(refusal, isAboveEdit = false) {
  const onsubmit = (/** @type {Event} */ event) => {
    useToken(valuesOf(event).token.trim());
    dialog.close();
    dispatchEvent(new Event("refresh"));
  };
  return card(
    "Sign in",
    refusal && notice("warning", refusal.message),
    h(
      "form",
      { class: "row", onsubmit },
      h("label", {}, "Token", h("input", { name: "token", type: "password", autocomplete: "off", pattern: "[ -~]+" })),
      h("button", { class: "main" }, "Use token"),
      refusal?.isOfApplication &&
        h("a", { href: "sign-in", target: isAboveEdit && "_blank" }, "Or sign in to the application"),
      isAboveEdit && button("Back", () => dialog.close()),
    ),
  );
}

/** Asks above whatever is open. @param {Problem | undefined} refusal */
export function offerSignIn(refusal) {
  dialog.replaceChildren(signIn(refusal, true));
  dialog.showModal();
}

// A token must not stay in the page.
dialog.addEventListener("close", () => dialog.replaceChildren());

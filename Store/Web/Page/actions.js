// The dialog in which an action says what it will do, and then does it.

import { Problem, pause, post, send } from "./api.js";
import { offerSignIn } from "./caller.js";
import { byId, h, patch } from "./dom.js";
import { button, input, notice, row, select, valuesOf } from "./parts.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {Record<string, string>} Values */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb
 * @property {boolean} [isDangerous]
 * @property {boolean} [isEdit] Whether its fields hold a person's work, which must not be lost by accident.
 * @property {Child[]} [fields]
 * @property {(values: Values) => Promise<Child> | Child} plan
 * @property {(values: Values, report: (progress: string) => boolean) => Promise<string>} run
 *   The report returns false once nobody is looking.
 */

const FOLLOW_MILLISECONDS = 400;
const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));

/** Whether closing the dialog would lose typed text. */
let hasUnsavedText = () => false;

addEventListener("beforeunload", (event) => dialog.open && hasUnsavedText() && event.preventDefault());

/** @param {unknown} failure */
function describe(failure) {
  if (!(failure instanceof Problem)) return notice("failure", `${failure}`);
  if ([401, 403].includes(failure.status))
    return notice("failure", [failure.message, " ", button("Sign in", () => offerSignIn(failure))]);
  return notice("failure", failure.isUnknown ? `${failure.message} The change may have been made.` : failure.message);
}

/** The second half of a double click on "Review" must not confirm. @param {Event} event */
function ignoreSecondClick(event) {
  if (event instanceof MouseEvent && event.detail > 1) event.preventDefault();
}

/** @param {Action} action */
export function offer({ title, verb, isDangerous, isEdit, fields = [], plan, run }) {
  const message = h("div", { role: "status" });
  const buttons = row();
  const form = h("form", { class: "card" }, h("h2", { id: "dialog-title" }, title), fields, message, buttons);
  /** The values that the shown plan is for. @type {string | undefined} */
  let planned;
  let isBusy = false;
  let isDone = false;
  const typed = () => JSON.stringify(Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (form))));
  let saved = typed();

  /** @param {Child} said @param {string} [next] The verb of the next step, if there is one. */
  function show(said, next) {
    patch(message, said);
    const close = button(next ? "Cancel" : "Close", () => dialog.close());
    const style = isDangerous && next === verb ? "main danger" : "main";
    patch(buttons, [close, next && h("button", { class: style, onclick: ignoreSecondClick }, next)]);
    if (!form.contains(document.activeElement)) form.querySelector("button")?.focus();
  }

  /** @param {Values} values */
  async function step(values) {
    if (isBusy || isDone) return;
    isBusy = true;
    try {
      if (planned === JSON.stringify(values)) {
        const report = (/** @type {string} */ progress) => {
          show(h("p", {}, progress));
          return dialog.open && form.isConnected;
        };
        planned = undefined;
        isDone = true;
        report("Working…");
        const result = await run(values, report);
        saved = JSON.stringify(values);
        isDone = typed() === saved;
        if (isDone) show(notice("good", result));
        else show(notice("warning", "The reviewed change is made, but not what you have typed since."), "Review");
        return;
      }
      const said = await plan(values);
      planned = typed() === JSON.stringify(values) ? JSON.stringify(values) : undefined;
      if (planned === undefined) show([], "Review");
      else show(notice("warning", said), verb);
    } catch (failure) {
      planned = undefined;
      isDone = false;
      show(describe(failure), "Review");
    } finally {
      isBusy = false;
      dispatchEvent(new Event("refresh"));
    }
  }

  /** @param {Event} event */
  function askBeforeClosing(event) {
    if (!hasUnsavedText()) return;
    event.preventDefault();
    if (isBusy) return;
    planned = undefined;
    show(notice("warning", "Your text is not saved. Cancel discards it."), "Review");
  }

  hasUnsavedText = () => Boolean(isEdit) && typed() !== saved;
  dialog.oncancel = askBeforeClosing;
  // A browser lets a page refuse only the first of two requests to close a dialog.
  dialog.onkeydown = (event) => void (event.key === "Escape" && askBeforeClosing(event));
  form.onsubmit = (event) => step(valuesOf(event));
  form.oninput = () => {
    planned = undefined;
    isDone = false;
    if (!isBusy) show([], "Review");
  };
  dialog.replaceChildren(form);
  show([], fields.length > 0 ? "Review" : undefined);
  dialog.showModal();
  if (fields.length === 0) step({});
}

/** Offers one of /v1/actions.
 * @param {string} name @param {string} title @param {(values: Values) => object | Promise<object>} bodyOf
 * @param {Child[]} fields */
export function offerAction(name, title, bodyOf, ...fields) {
  const path = `actions/${name}`;
  // The action does what its plan has said, even if the cluster has changed since.
  let body = {};
  offer({
    title,
    verb: title.split(" ")[0],
    fields,
    plan: async (values) => {
      body = await bodyOf(values);
      return (await post(path, { dryRun: true }, body)).text;
    },
    run: async (_, report) => {
      let outcome = await post(path, {}, body);
      while (outcome.status === "under-way" && report(`${outcome.text} (It continues if you close this.)`)) {
        await pause(FOLLOW_MILLISECONDS);
        outcome = await post(path, { repeat: true }, body);
      }
      return outcome.status === "done" ? "Done." : outcome.text;
    },
  });
}

export function offerPromotion() {
  /** @param {Values} values @param {boolean} dryRun */
  const ask = async ({ thisHistory }, dryRun) => (await post("actions/promote", { dryRun, thisHistory }, {})).text;
  const choice = " If the destination holds another timeline, this cluster will not have its writes.";
  offer({
    title: "Promote this standby",
    verb: "Promote",
    isDangerous: true,
    fields: [
      select("If the destination holds another timeline of the store", "thisHistory", "false", [
        ["false", "Refuse the promotion"],
        ["true", "Promote this standby's timeline anyway"],
      ]),
    ],
    plan: async (values) => (await ask(values, true)) + (values.thisHistory === "true" ? choice : ""),
    run: (values) => ask(values, false),
  });
}

/** @param {Cluster} cluster */
export function offerDemotion({ name = "orleans-raft", nodes }) {
  const ask = async (/** @type {boolean} */ dryRun) => (await post("actions/demote", { dryRun }, {})).text;
  offer({
    title: `Demote ${name}`,
    verb: "Demote",
    isDangerous: true,
    fields: [
      h("p", {}, `The cluster on ${nodes.map((node) => node.name).join(", ")} will never serve again.`),
      input(`Type its name, ${name}`, "cluster", undefined),
    ],
    plan: ({ cluster }) => {
      if (cluster.trim() !== name.trim()) throw new Problem(400, "That is not this cluster's name.");
      return ask(true);
    },
    run: () => ask(false),
  });
}

/** @param {Cluster} cluster */
export function offerBackup(cluster) {
  if (cluster.backup.scheduled) {
    offerAction("backup", "Take a backup now", () => ({}));
    return;
  }
  offer({
    title: "Download a backup",
    verb: "Download",
    plan: () =>
      "No backups are scheduled, so this browser saves a full one. It is not encrypted, and kv restore " +
      "reads it. Writes pause for a moment at its start.",
    run: async () => {
      const href = URL.createObjectURL(await (await send("backup", {}, { method: "POST" })).blob());
      h("a", { href, download: `orleans-raft-${new Date().toISOString().slice(0, 10)}.backup` }).click();
      dialog.addEventListener("close", () => URL.revokeObjectURL(href), { once: true });
      return "The backup is among your downloads.";
    },
  });
}

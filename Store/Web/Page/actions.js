// The dialog in which an action says what it will do, and then does it.

import { Problem, pause, post, send } from "./api.js";
import { byId, h, patch } from "./dom.js";
import { button, input, notice, row, select, valuesOf } from "./parts.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {Record<string, string>} Values */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb
 * @property {boolean} [isDangerous]
 * @property {Child[]} [fields]
 * @property {(values: Values) => Promise<Child> | Child} plan
 * @property {(values: Values, report: (progress: string) => boolean) => Promise<string>} run
 *   The report returns false once nobody is looking.
 */

const FOLLOW_MILLISECONDS = 400;
const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));

/** @param {unknown} failure */
function describe(failure) {
  if (!(failure instanceof Problem)) return notice("failure", `${failure}`);
  if ([401, 403].includes(failure.status))
    return notice("failure", [
      failure.message,
      " ",
      h("a", { href: "#sign-in", onclick: () => dialog.close() }, "Sign in"),
    ]);
  return notice("failure", failure.isUnknown ? `${failure.message} The change may have been made.` : failure.message);
}

/** The second half of a double click on "Review" must not confirm. @param {Event} event */
function ignoreSecondClick(event) {
  if (event instanceof MouseEvent && event.detail > 1) event.preventDefault();
}

/** @param {Action} action */
export function offer({ title, verb, isDangerous, fields = [], plan, run }) {
  const message = h("div", { role: "status" });
  const buttons = row();
  const form = h("form", { class: "card" }, h("h2", { id: "dialog-title" }, title), fields, message, buttons);
  /** The values that the shown plan is for. @type {string | undefined} */
  let planned;
  let isBusy = false;
  let isDone = false;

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
        show(notice("good", await run(values, report)));
        return;
      }
      show(notice("warning", await plan(values)), verb);
      planned = JSON.stringify(values);
    } catch (failure) {
      planned = undefined;
      isDone = false;
      show(describe(failure), "Review");
    } finally {
      isBusy = false;
      dispatchEvent(new Event("refresh"));
    }
  }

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
 * @param {string} name @param {string} title @param {(values: Values) => object} bodyOf @param {Child[]} fields */
export function offerAction(name, title, bodyOf, ...fields) {
  const path = `actions/${name}`;
  offer({
    title,
    verb: title.split(" ")[0],
    fields,
    plan: async (values) => (await post(path, { dryRun: true }, bodyOf(values))).text,
    run: async (values, report) => {
      let outcome = await post(path, {}, bodyOf(values));
      while (outcome.status === "under-way" && report(`${outcome.text} (It continues if you close this.)`)) {
        await pause(FOLLOW_MILLISECONDS);
        outcome = await post(path, { repeat: true }, bodyOf(values));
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

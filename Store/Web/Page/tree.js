// Shows the values of a state: in a few words for a table, or whole as a tree.

import { mayWrite } from "./caller.js";
import { h } from "./dom.js";
import { count, shorten, size, visible } from "./format.js";
import { entriesOf, headOf, isInsideExact, itemsOf, pairsOf, textOf, wrappedIn } from "./json.js";
import { quiet } from "./parts.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./json.js").Entry} Entry */
/** @typedef {import("./json.js").State} State */
/** @typedef {import("./json.js").Value} Value */

const MOST_ENTRIES = 200;
const MOST_LINES = 3000;
const MOST_LETTERS = 2000;
const OPEN_ENTRIES = 12;
const OPEN_DEPTH = 2;

/** @param {string} text */
const remark = (text) => h("span", { class: "quiet" }, text);

/** @param {string} text @param {number} most */
const cut = (text, most) => visible(shorten(text, most), true);

/** @param {Value} value The size of a value that is stored in Base64. */
export function binarySize(value) {
  const base64 = /^(\$binary$|System\.Byte\[\],)/.test(headOf(value, "$type") ?? "") && textOf(wrappedIn(value));
  return typeof base64 === "string" ? Math.floor((base64.replace(/=+$/, "").length * 3) / 4) : undefined;
}

/** @param {Value} value */
export const unwrapped = (value) => (binarySize(value) === undefined ? (wrappedIn(value) ?? value) : value);

/** @param {Value} value */
export const hasEntries = (value) =>
  value.kind !== "leaf" &&
  binarySize(value) === undefined &&
  headOf(value, "$ref") === undefined &&
  entriesOf(value).length > 0;

/** @param {State} state @param {Partial<Entry>} entry @param {number} letters @returns {Child} */
export function summary(state, { value: stored, implied }, letters) {
  if (!stored) return remark(implied ?? "");
  const value = unwrapped(stored);
  if (value.kind === "leaf") return textOf(value) === "" ? remark("empty") : cut(textOf(value) ?? value.token, letters);
  if (binarySize(value) !== undefined) return remark(`binary, ${size(binarySize(value))}`);
  if (headOf(value, "$type") === "$same") return remark("the list that holds this");
  const first = state.byId.get(headOf(value, "$ref") ?? "");
  if (first) return remark(`same as ${cut(first.path.replaceAll("/$values", "").slice(1), letters) || "the state"}`);
  const entries = entriesOf(value);
  if (itemsOf(value)) return remark(count(entries.length, "item"));
  if (pairsOf(value)?.length) return remark(count(entries.length >> 1, "pair"));
  const leaves = entries.filter((entry) => entry.value?.kind === "leaf").slice(0, 8);
  const text = leaves.map(({ name, value }) => `${name}: ${textOf(value) ?? value?.token}`).join(", ");
  return remark(text ? cut(text, Math.min(letters, 60)) : entries.length > 0 ? "…" : "empty");
}

/** @param {State} state @param {(entry: Entry, names: string[]) => void} edit Also gets the names that lead there. */
export function tree(state, edit) {
  let linesLeft = MOST_LINES;

  /** @param {Entry} entry @param {string[]} names @returns {Child} */
  function line(entry, names) {
    const value = entry.value && unwrapped(entry.value);
    const name = h("span", { class: "name" }, cut(entry.name, 200));
    if (value && hasEntries(value)) {
      const open = names.length <= OPEN_DEPTH && entriesOf(value).length <= OPEN_ENTRIES;
      return h("details", { open }, h("summary", {}, name, summary(state, entry, 60)), branch(value, names));
    }
    const isEditable = mayWrite() && (!entry.value || entry.value.kind === "leaf") && !isInsideExact(state, entry);
    const change = h(
      "button",
      { type: "button", onclick: () => edit(entry, names), "aria-label": `Edit ${entry.name}` },
      "Edit",
    );
    return h("div", {}, name, h("span", { class: "value" }, summary(state, entry, MOST_LETTERS)), isEditable && change);
  }

  /** @param {Value} owner @param {string[]} names */
  function branch(owner, names) {
    const entries = entriesOf(owner);
    const shown = entries.slice(0, names.length === 0 ? MOST_LINES : Math.max(0, Math.min(MOST_ENTRIES, linesLeft)));
    linesLeft -= shown.length;
    return h(
      "ul",
      {},
      shown.map((entry) => h("li", {}, line(entry, [...names, entry.name]))),
      shown.length < entries.length && h("li", {}, quiet(`${entries.length - shown.length} more are in the raw JSON.`)),
    );
  }

  const root = unwrapped(state.root);
  return h(
    "div",
    { class: "tree", role: "group", "aria-label": "The state" },
    hasEntries(root) ? branch(root, []) : summary(state, { value: root }, MOST_LETTERS),
  );
}

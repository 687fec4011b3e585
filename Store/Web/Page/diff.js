// Finds the members that differ between two versions of a state. Numbers are compared as they are written.

import { size } from "./format.js";
import { ANY_DEFAULT, entriesOf, headOf, itemsOf, textOf, wrappedIn } from "./json.js";
import { binarySize, hasEntries, unwrapped } from "./tree.js";

/** @typedef {import("./json.js").State} State */
/** @typedef {import("./json.js").Value} Value */

/** A member of one version. One that $defaults names has no value.
 * @typedef {{state: State, value?: Value, implied?: string}} Side */

/** A member that was added has no old text, and one that was removed has no new text.
 * @typedef {{path: string[], was?: string, now?: string}} Change */

/** @param {Side | undefined} side */
const branchOf = (side) => (side?.value && hasEntries(unwrapped(side.value)) ? unwrapped(side.value) : undefined);

/** Describes a member that has no members of its own. @param {Side} side @returns {{text: string, content?: string}} */
function leafOf({ state, value: stored, implied = ANY_DEFAULT }) {
  if (!stored) return { text: implied };
  const value = unwrapped(stored);
  if (value.kind === "leaf") return { text: textOf(value) === undefined ? value.token : JSON.stringify(textOf(value)) };
  const bytes = binarySize(value);
  if (bytes !== undefined) return { text: `binary, ${size(bytes)}`, content: textOf(wrappedIn(value)) };
  if (headOf(value, "$type") === "$same") return { text: "the list that holds this" };
  // The number of an $id changes when an earlier object is added, but its path does not.
  const first = state.byId.get(headOf(value, "$ref") ?? "");
  return { text: first ? `same as ${first.path.replaceAll("/$values", "").slice(1) || "the state"}` : "empty" };
}

/** @param {Side | undefined} side @returns {[string, Side][]} */
function membersOf(side) {
  const branch = branchOf(side);
  return side && branch ? entriesOf(branch).map((entry) => [entry.name, { ...entry, state: side.state }]) : [];
}

/** Yields changes lazily, so that a test for equality stops at the first.
 * @param {string[]} path @param {Side | undefined} was @param {Side | undefined} now @returns {Generator<Change>} */
function* compare(path, was, now) {
  if (was?.implied && now?.implied && [was.implied, now.implied].includes(ANY_DEFAULT)) return;
  const [oldBranch, newBranch] = [branchOf(was), branchOf(now)];
  const oldLeaf = was && !oldBranch ? leafOf(was) : undefined;
  const newLeaf = now && !newBranch ? leafOf(now) : undefined;
  const isFilledOrEmptied = (oldBranch && newLeaf?.text === "empty") || (newBranch && oldLeaf?.text === "empty");
  if (!isFilledOrEmptied && (oldLeaf?.text !== newLeaf?.text || oldLeaf?.content !== newLeaf?.content))
    yield { path, was: oldLeaf?.text, now: newLeaf?.text };
  const [oldType, newType] = [oldBranch, newBranch].map((branch) => branch && headOf(branch, "$type"));
  if (oldType && newType && oldType !== newType) yield { path: [...path, "(type)"], was: oldType, now: newType };

  const [olds, news] = [membersOf(was), membersOf(now)];
  if (oldBranch && newBranch && itemsOf(oldBranch) && itemsOf(newBranch)) dropEqualEnds(olds, news);
  const [oldByName, newByName] = [new Map(olds), new Map(news)];
  for (const name of new Set([...newByName.keys(), ...oldByName.keys()]))
    yield* compare([...path, name], oldByName.get(name), newByName.get(name));
}

/** Keeps one inserted or removed item from making all later items look changed.
 * @param {[string, Side][]} olds @param {[string, Side][]} news */
function dropEqualEnds(olds, news) {
  while (olds.length !== news.length && olds.length > 0 && news.length > 0) {
    if (!compare([], olds.at(-1)?.[1], news.at(-1)?.[1]).next().done) return;
    olds.pop();
    news.pop();
  }
}

/** @param {State | undefined} was Nothing for a cleared state. @param {State | undefined} now @returns {Change[]} */
export const changesBetween = (was, now) => [
  ...compare([], was && { state: was, value: was.root }, now && { state: now, value: now.root }),
];

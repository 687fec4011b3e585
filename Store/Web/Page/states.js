// Grain states: their types, and the states of one type as a table.

import { get, lately } from "./api.js";
import { h } from "./dom.js";
import { bytesOf, number, shorten, show, size, visible } from "./format.js";
import { entriesOf, isDictionary, itemsOf, parse } from "./json.js";
import { card, code, input, link, pager, quiet, search, table } from "./parts.js";
import { queryOf, state } from "./state.js";
import { summary } from "./tree.js";

const MOST_COLUMNS = 6;
const MOST_LETTERS = 40;

/** @param {StateName} state @returns {Place} */
const kindOf = (state) => ({
  type: show(bytesOf(state, "type")),
  name: state.name,
  provider: state.provider,
  service: state.service,
});

/** A grain's key as the application writes it, if a silo has told that. @param {{appKey?: string}} grain */
export const keyOf = (grain) => (grain.appKey === undefined ? show(bytesOf(grain, "key")) : visible(grain.appKey));

/** @param {StateName} state @param {string} text */
export const stateLink = (state, text = keyOf(state)) =>
  link(h("code", {}, shorten(text, 300)), "data", {
    ...kindOf(state),
    key: show(bytesOf(state, "key")),
  });

/** @returns {{answer?: Census, failure?: Error}} */
export const census = () => lately("state-counts");

/** Counts the states of some kinds, or of all. Nothing while that is unknown. @param {StateName[]} [kinds] */
export function countOf(kinds) {
  const { answer } = census();
  if (!answer || answer.hasOldKeys) return undefined;
  const wanted = kinds && new Set(kinds.map((kind) => JSON.stringify(kindOf(kind))));
  const rows = answer.rows.filter(({ kind }) => wanted?.has(JSON.stringify(kindOf(kind))) ?? true);
  const count = rows.reduce((sum, one) => sum + one.count, 0);
  return { count, text: rows.some((one) => one.estimated) ? `≈ ${number(count)}` : count.toLocaleString("en") };
}

/** @param {Place} place @param {Cluster} cluster */
export function states(place, cluster) {
  if (place.type === undefined) return types();
  return (place.key ?? place.appKey) === undefined ? list(place) : state(place, cluster);
}

async function types() {
  /** @type {{rows: StateName[]}} */
  const { rows } = await get("state-types");
  const { answer, failure } = census();
  const counts = Map.groupBy(answer?.hasOldKeys ? [] : (answer?.rows ?? []), (one) => JSON.stringify(kindOf(one.kind)));
  return card(
    "Grain types",
    table(
      "Grain types",
      rows,
      {
        Type: (kind) => link(code(bytesOf(kind, "type")), "data", kindOf(kind)),
        State: (kind) => kind.name,
        Count: (kind) => {
          const [found] = counts.get(JSON.stringify(kindOf(kind))) ?? [];
          return found?.estimated ? `≈ ${number(found.count)}` : (found?.count.toLocaleString("en") ?? "–");
        },
        Storage: (kind) => kind.provider,
        Service: (kind) => kind.service,
      },
      "No grain has stored a state.",
    ),
    failure && quiet(`The states could not be counted. ${failure.message}`),
  );
}

/** Joins the members of all states, in their order. A state stores those with a default value last.
 * @param {import("./json.js").Entry[][]} states */
function columnsOf(states) {
  /** @type {string[]} */
  const names = [];
  for (const entries of states) {
    const stored = entries.filter((entry) => entry.value).slice(0, MOST_COLUMNS);
    stored.forEach(({ name }, position) => {
      if (!names.includes(name)) names.splice(names.indexOf(stored[position - 1]?.name) + 1, 0, name);
    });
  }
  const defaults = states.flat().filter((entry) => !entry.value);
  return [...new Set([...names, ...defaults.map((entry) => entry.name)])].slice(0, MOST_COLUMNS);
}

/** @param {StateName} name */
function withMembers(name) {
  const state = parse(name.json ?? "");
  const isObject = state?.root.kind === "object" && !itemsOf(state.root) && !isDictionary(state.root);
  return { name, state, entries: isObject ? entriesOf(state.root) : undefined };
}

/** @param {Place} place */
async function list(place) {
  /** @type {{rows: StateName[], next?: string}} */
  const { rows, next } = await get("states", { ...queryOf(place), json: true, after: place.after, limit: 25 });
  const shown = rows.map(withMembers);
  const unread = h("span", { class: "quiet" }, "…");
  /** @type {[string, (row: typeof shown[0]) => import("./dom.js").Child][]} */
  const members = columnsOf(shown.map((one) => one.entries ?? [])).map((column) => [
    visible(shorten(column, MOST_LETTERS)),
    ({ state, entries }) => {
      const entry = entries?.find((one) => one.name === column);
      return state ? entry && summary(state, entry, MOST_LETTERS) : unread.cloneNode(true);
    },
  ]);
  if (shown.some((one) => one.state && !one.entries))
    members.push([
      "Value",
      ({ state, entries }) => state && !entries && summary(state, { value: state.root }, MOST_LETTERS),
    ]);
  if (new Set(rows.map((one) => one.name)).size > 1) members.unshift(["State", (one) => one.name.name]);
  const kind = { integer: "an integer", guid: "a GUID" }[rows[0]?.keyKind ?? ""];
  return card(
    `States of ${place.type}`,
    search(
      "data",
      { ...place, after: undefined },
      "Open",
      kind
        ? input(`Grain key (${kind})`, "appKey", undefined)
        : input(rows[0]?.keyKind ? "Grain key" : "Stored key (integers in hexadecimal)", "key", undefined),
    ),
    table(
      "States",
      shown,
      [
        [rows[0]?.keyKind ? "Key" : "Stored key", (one) => stateLink(one.name)],
        ...members,
        ["Size", (one) => size(one.name.bytes)],
      ],
      "There are none.",
    ),
    shown.some((one) => !one.state) && quiet("A state that is not JSON, or is above 64 KiB, shows no members here."),
    pager("data", place, next),
  );
}

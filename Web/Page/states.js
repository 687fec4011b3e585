// Grain states: their types, one state as JSON, and queries on indexes.

import { offer } from "./actions.js";
import { Problem, get, send } from "./api.js";
import { h } from "./dom.js";
import { bytesOf, indent, number, show, size, typed } from "./format.js";
import { badge, button, card, code, input, link, notice, pager, quiet, row, search, table } from "./parts.js";

/** A browser is slow with more text than this. */
const MOST_SHOWN_BYTES = 1 << 20;

/** @param {StateName} state @returns {Place} */
const kindOf = (state) => ({
  type: show(bytesOf(state, "type")),
  name: state.name,
  provider: state.provider,
  service: state.service,
});

/** @param {StateName} state */
const stateLink = (state) =>
  link(code(bytesOf(state, "key")), "data", { ...kindOf(state), key: show(bytesOf(state, "key")) });

/** @param {Place} place */
const queryOf = ({ type, name, provider, service }) => ({
  typeBase64: btoa(typed(type ?? "")),
  name,
  provider,
  service,
});

/** @param {Place} place */
export function states(place) {
  if (place.type === undefined) return types();
  return place.key === undefined ? list(place) : one(place, place.key);
}

async function types() {
  /** @type {{rows: StateName[]}} */
  const { rows } = await get("state-types");
  return card(
    "Grain types",
    table(
      "Grain types",
      rows,
      {
        Type: (kind) => link(code(bytesOf(kind, "type")), "data", kindOf(kind)),
        State: (kind) => kind.name,
        Storage: (kind) => kind.provider,
        Service: (kind) => kind.service,
      },
      "No grain has stored a state.",
    ),
  );
}

/** @param {Place} place */
async function list(place) {
  /** @type {{rows: StateName[], next?: string}} */
  const { rows, next } = await get("states", { ...queryOf(place), after: place.after, limit: 25 });
  return card(
    `States of ${place.type}`,
    search(
      "data",
      { ...place, after: undefined },
      "Open",
      input("Grain key (integers in hexadecimal)", "key", undefined),
    ),
    table(
      "States",
      rows,
      { Key: stateLink, State: (state) => state.name, Size: (state) => size(state.bytes) },
      "There are none.",
    ),
    pager("data", place, next),
  );
}

/** @type {{id: string, version: string, content: Blob} | undefined} */
let lastRead;

/** Downloads a state only if it has changed. @param {import("./api.js").Query} query */
async function read(query) {
  const id = JSON.stringify(query);
  const known = lastRead?.id === id ? lastRead : undefined;
  const response = await send("state", query, { headers: known ? { "If-None-Match": known.version } : {} });
  if (known && response.status === 304) return known;
  // A proxy that compresses may have made the tag weak.
  const version = `"${/\d+/.exec(response.headers.get("ETag") ?? "")?.[0]}"`;
  lastRead = { id, version, content: await response.blob() };
  return lastRead;
}

/** @param {Place} place @param {string} key */
async function one(place, key) {
  const query = { ...queryOf(place), keyBase64: btoa(typed(key)) };
  const title = `${place.type}/${key}`;
  const back = link(`All states of ${place.type}`, "data", { ...place, key: undefined });
  const state = await read(query).catch((failure) => {
    if (failure instanceof Problem && failure.status === 404) return undefined;
    throw failure;
  });
  if (!state) return card(title, quiet("There is no such state."), back);
  const { version, content } = state;
  const isShown = content.type === "application/json" && content.size <= MOST_SHOWN_BYTES;
  const json = isShown ? indent(await content.text()) : "";
  const consequence = `unless it has changed since version ${version}. If the grain is active, its next write fails.`;
  const change = async (/** @type {string} */ method, /** @type {string | undefined} */ body) => {
    await send("state", query, { method, body, headers: { "If-Match": version } });
    return "Done.";
  };
  const edit = () =>
    offer({
      title: `Edit ${title}`,
      verb: "Save",
      fields: [h("label", {}, "State as JSON", h("textarea", { name: "json", rows: 14, spellcheck: "false" }, json))],
      plan: () => `This replaces the state and updates its indexes, ${consequence}`,
      run: (values) => change("PUT", values.json),
    });
  const clear = () =>
    offer({
      title: `Delete ${title}`,
      verb: "Delete",
      plan: () => `This clears the state and its index entries, ${consequence}`,
      run: () => change("DELETE", undefined),
    });
  return card(
    title,
    quiet(`State ${place.name ?? ""}, version ${version}, ${size(content.size)}`),
    isShown
      ? h("pre", { class: "scrolls", tabindex: 0, role: "group", "aria-label": "The state" }, json)
      : quiet(content.type === "application/json" ? "It is too large to show; use kv state get." : "It is not JSON."),
    row(isShown && button("Edit", edit), button("Delete", clear), back),
  );
}

/** Text that is no JSON stands for a string. @param {string | undefined} text */
function asJson(text) {
  try {
    JSON.parse(text ?? "");
    return text;
  } catch {
    return text && JSON.stringify(text);
  }
}

/** @param {Place} place */
export async function indexes(place) {
  /** @type {{rows: {name: string, class: string, service: string, unique: boolean, stage: string, visited: number, problems: string[]}[]}} */
  const { rows } = await get("indexes");
  return [
    card(
      "Indexes",
      table(
        "Indexes",
        rows,
        {
          Index: (index) =>
            link(index.name, "data", {
              show: "indexes",
              index: index.name,
              class: index.class,
              service: index.service,
            }),
          Class: (index) => index.class,
          Unique: (index) => (index.unique ? "yes" : "no"),
          Stage: (index) => [
            badge({ ready: "good", failed: "failure" }[index.stage] ?? "warning", index.stage),
            index.stage === "building" && ` ${number(index.visited)} states so far`,
            index.problems.map(quiet),
          ],
        },
        "There is none. Silos add them with AddStateIndex.",
      ),
    ),
    place.index !== undefined && (await query(place)),
  ];
}

/** @param {Place} place */
async function query(place) {
  const index = { index: place.index, class: place.class, service: place.service };
  const values = { equals: asJson(place.equals), from: asJson(place.from), before: asJson(place.before) };
  const found = await get("query", { ...index, ...values, after: place.after, limit: 25 }).then(
    (/** @type {{rows: StateName[], next?: string}} */ { rows, next }) => [
      table("Matches", rows, { Key: stateLink, Type: (state) => code(bytesOf(state, "type")) }, "No state matches."),
      pager("data", place, next),
    ],
    (failure) => notice("failure", failure.message),
  );
  return card(
    `Query ${place.index}`,
    search(
      "data",
      { show: "indexes", ...index },
      "Find",
      input("Equals", "equals", place.equals),
      input("Or from", "from", place.from),
      input("To before", "before", place.before),
    ),
    quiet(
      'A value is text, a number, {"date":"2030-01-31"}, {"time":"00:10:00"}, {"guid":"…"}, or a tuple such as ' +
        '[1, "a"]. An enum is its number. Put digits in quotes to mean text.',
    ),
    found,
  );
}

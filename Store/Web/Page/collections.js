// Grains' collections: their types, the grains that have entries, and the entries of one grain.

import { get } from "./api.js";
import { h } from "./dom.js";
import { bytesOf, compact, indent, shorten, show, size, typed, visible } from "./format.js";
import { address, block, card, code, facts, input, link, pager, quiet, search, table, tabs } from "./parts.js";
import { queryOf } from "./state.js";
import { keyOf } from "./states.js";

/** @typedef {{name: string, service: string, keyKind?: string, appKey?: string, count: number}} Collection */
/** @typedef {{key: string, bytes: number, json?: string}} ListedEntry */

const LIMIT = 50;
const MOST_LETTERS = 120;

/** @param {Collection} collection @returns {Place} */
const placeOf = (collection) => ({
  show: "collections",
  type: show(bytesOf(collection, "type")),
  name: collection.name,
  service: collection.service,
});

/** @param {Place} place */
export function collections(place) {
  if (place.type === undefined) return types();
  return (place.key ?? place.appKey) === undefined ? grains(place) : entries(place);
}

async function types() {
  /** @type {{rows: Collection[]}} */
  const { rows } = await get("collection-types");
  return card(
    "Collections",
    table(
      "Collections",
      rows,
      {
        Type: (kind) => link(code(bytesOf(kind, "type")), "data", placeOf(kind)),
        Collection: (kind) => kind.name,
        Service: (kind) => kind.service,
      },
      "No grain has stored an entry.",
    ),
  );
}

/** @param {Collection} collection */
function grainLink(collection) {
  const place = { ...placeOf(collection), key: show(bytesOf(collection, "key")) };
  return link(h("code", {}, shorten(keyOf(collection), MOST_LETTERS)), "data", place);
}

/** @param {Place} place */
async function grains(place) {
  /** @type {{rows: Collection[], next?: string}} */
  const { rows, next } = await get("collections", { ...queryOf(place), after: place.after, limit: LIMIT });
  const isSpelled = rows[0]?.keyKind !== undefined;
  const field = input(isSpelled ? "Grain key" : "Stored key", isSpelled ? "appKey" : "key", undefined);
  return card(
    `Grains of ${place.type} with ${place.name ?? "entries"}`,
    search("data", { ...place, after: undefined }, "Open", field),
    table("Grains", rows, { Key: grainLink, Entries: (one) => one.count.toLocaleString("en") }, "There are none."),
    pager("data", place, next),
  );
}

/** @param {ListedEntry} entry */
function shownValue({ key, json }) {
  if (json === undefined) return h("span", { class: "quiet" }, "…");
  const line = visible(compact(json));
  const start = h("code", {}, shorten(line, MOST_LETTERS));
  if (line.length <= MOST_LETTERS) return start;
  return h("details", {}, h("summary", {}, start), block(`Value of ${key}`, visible(indent(json), true)));
}

/** @param {Place} place */
async function entries(place) {
  const { appKey, after, reverse } = place;
  const keyBase64 = place.key === undefined ? undefined : btoa(typed(place.key));
  const query = { ...queryOf(place), keyBase64, appKey, after, reverse, limit: LIMIT };
  /** @type {{rows: ListedEntry[], count: number, next?: string}} */
  const { rows, count, next } = await get("entries", query);
  const spelled = appKey ?? (await get("app-key", { typeBase64: query.typeBase64, keyBase64 })).appKey;
  return card(
    `Entries of ${place.type}/${visible(spelled ?? place.key)}`,
    facts([
      ["Collection", place.name],
      ["Entries", count.toLocaleString("en")],
    ]),
    tabs("Order", [
      ["Lowest first", address("data", { ...place, after: undefined, reverse: undefined }), reverse === undefined],
      ["Highest first", address("data", { ...place, after: undefined, reverse: "true" }), reverse !== undefined],
    ]),
    table(
      "Entries",
      rows,
      {
        Key: (entry) => h("code", {}, shorten(visible(entry.key), MOST_LETTERS)),
        Value: shownValue,
        Size: (entry) => size(entry.bytes),
      },
      "There are none.",
    ),
    rows.some((entry) => entry.json === undefined) && quiet("A value that is not JSON, or is above 64 KiB, is hidden."),
    pager("data", place, next),
  );
}

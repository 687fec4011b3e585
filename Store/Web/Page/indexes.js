// The indexes of states, their builds, and queries on them.

import { get, lately } from "./api.js";
import { bytesOf, isJson, number } from "./format.js";
import {
  badge,
  card,
  code,
  input,
  link,
  notice,
  pager,
  progress,
  quiet,
  revealed,
  search,
  select,
  table,
} from "./parts.js";
import { countOf, stateLink } from "./states.js";

/** A count reads all matching entries, so it is repeated less often than the query. */
const COUNT_MILLISECONDS = 15000;

/** @param {StateIndex} index */
export function stageOf(index) {
  const total = index.stage === "building" ? countOf(index.kinds)?.count : undefined;
  const of = total === undefined ? "states so far" : `of about ${number(Math.max(total, index.visited))} states`;
  return [
    badge({ ready: "good", failed: "failure" }[index.stage] ?? "warning", index.stage),
    index.stage === "building" && progress(`${number(index.visited)} ${of}`, index.visited, total),
    index.problems.map(quiet),
  ];
}

/** Text that is no JSON stands for a string. @param {string | undefined} text */
const asJson = (text) => (text && !isJson(text) ? JSON.stringify(text) : text);

/** @param {Place} place */
export async function indexes(place) {
  /** @type {{rows: StateIndex[]}} */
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
          Stage: stageOf,
        },
        "There is none. Silos add them with AddStateIndex.",
      ),
    ),
    place.index !== undefined && revealed(JSON.stringify(place), await query(place)),
  ];
}

/** @param {import("./api.js").Query} asked */
function matchCount(asked) {
  const { answer, failure } = lately("query-count", asked, COUNT_MILLISECONDS);
  if (!answer) return quiet(failure ? `The matches cannot be counted. ${failure.message}` : "Counting…");
  return quiet(`${answer.count.toLocaleString("en")} ${answer.count === 1 ? "match" : "matches"}`);
}

/** @param {Place} place */
async function query(place) {
  const index = { index: place.index, class: place.class, service: place.service };
  const values = { equals: asJson(place.equals), from: asJson(place.from), before: asJson(place.before) };
  const found = await get("query", { ...index, ...values, reverse: place.reverse, after: place.after, limit: 25 }).then(
    (/** @type {{rows: StateName[], next?: string}} */ { rows, next }) => [
      matchCount({ ...index, ...values }),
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
      select("Order", "reverse", place.reverse ?? "", [
        ["", "Lowest first"],
        ["true", "Highest first"],
      ]),
    ),
    quiet(
      'A value is text, a number, {"date":"2030-01-31"}, {"time":"00:10:00"}, {"guid":"…"}, or a tuple such as ' +
        '[1, "a"]. An enum is its number. Put digits in quotes to mean text.',
    ),
    found,
  );
}

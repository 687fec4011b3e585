// The versions of one grain state: their list, what each has changed, and bringing one back.

import { offer } from "./actions.js";
import { Problem, get, send } from "./api.js";
import { writeButton } from "./caller.js";
import { changesBetween } from "./diff.js";
import { h } from "./dom.js";
import { count, exactDate, letterAt, shorten, size, visible } from "./format.js";
import { parse } from "./json.js";
import { address, badge, card, notice, pager, quiet, revealed, row, table } from "./parts.js";

/** @typedef {import("./api.js").Query} Query */
/** @typedef {import("./diff.js").Change} Change */
/** @typedef {{version: number, cleared: boolean, time?: string, bytes?: number}} Version */

/** The tag is the entity tag of the present version. A cleared state has none.
 * @typedef {{title: string, query: Query, tag?: string}} Subject */

const PAGE_VERSIONS = 10;
const MOST_COMPARED_BYTES = 1 << 20;
const MOST_CHANGES = 500;
const MOST_LETTERS = 300;

/** @param {Version} version */
const sizeOf = (version) => (version.cleared ? "cleared" : size(version.bytes));

/** @param {Query} query @param {Version} version Gives nothing unless the version can be compared. */
async function read(query, { version }) {
  const content = await (await send("state-version", { ...query, version })).blob();
  return content.type === "application/json" ? parse(await content.text()) : undefined;
}

/** @param {Query} query @param {(Version | undefined)[]} versions The older one, and the newer one.
 * @returns {Promise<Change[] | string>} The changes, or why they are unknown. */
async function compare(query, versions) {
  const stored = versions.map((one) => (one?.cleared ? undefined : one));
  if (stored.some((one) => (one?.bytes ?? 0) > MOST_COMPARED_BYTES))
    return "It is too large to compare; use kv state history --version.";
  const states = await Promise.all(stored.map((one) => one && read(query, one)));
  if (stored.some((one, position) => one && !states[position]))
    return "Only sizes are compared, because a version is binary or nested too deeply.";
  return changesBetween(states[0], states[1]);
}

/** Versions do not change, so a refresh does not download them again.
 * @type {{id: string, changes: Change[] | string} | undefined} */
let lastCompared;

/** Shows a long value from just before its first difference. @param {string | undefined} text */
function excerpt(text, other = "") {
  if (text === undefined) return "";
  let same = 0;
  while (text.length > MOST_LETTERS && same < text.length && text[same] === other[same]) same++;
  const start = letterAt(text, Math.max(0, same - MOST_LETTERS / 10));
  return h("code", {}, start > 0 && "…", visible(shorten(text.slice(start), MOST_LETTERS)));
}

/** @param {Change} change */
function kindOf({ was, now }) {
  if (was === undefined) return badge("good", "added");
  return now === undefined ? badge("failure", "removed") : badge("warning", "changed");
}

/** @param {Change[]} changes */
const changeTable = (changes) => [
  table(
    "Changes",
    changes.slice(0, MOST_CHANGES),
    {
      Member: (change) => excerpt(change.path.join("/") || "the state"),
      Change: kindOf,
      Before: (change) => excerpt(change.was, change.now),
      After: (change) => excerpt(change.now, change.was),
    },
    "No value has changed.",
  ),
  changes.length > MOST_CHANGES && quiet(`${count(changes.length - MOST_CHANGES, "more change")} not shown.`),
];

/** @param {Subject} subject @param {Version} chosen */
function offerRestore({ title, query, tag }, { version, cleared }) {
  const headers = { "Content-Type": "application/json", ...(tag ? { "If-Match": tag } : { "If-None-Match": "*" }) };
  offer({
    title: `Restore version ${version} of ${title}`,
    verb: "Restore",
    plan: () =>
      `This ${cleared ? "clears the state" : `writes version ${version} back as a new version`} and updates the indexes, ` +
      `unless the state has changed since ${tag ? `version ${tag.slice(1, -1)}` : "it was cleared"}. ` +
      "If the grain is active, its next write fails.",
    run: async () => {
      await send("state-restore", query, { method: "POST", headers, body: JSON.stringify({ version }) }).catch(
        (failure) => {
          if (!(failure instanceof Problem) || failure.status !== 412) throw failure;
          throw new Problem(412, "The state has changed meanwhile, so nothing was written. Cancel, and open it again.");
        },
      );
      return "Done.";
    },
  });
}

/** @param {Subject} subject @param {number} number */
async function changesOf(subject, number) {
  /** @type {{rows: (Version | undefined)[]}} */
  const { rows } = await get("state-history", { ...subject.query, after: number + 1, limit: 2 });
  const [chosen, older] = rows;
  if (chosen?.version !== number) return notice("warning", `The history has no version ${number}.`);
  const id = JSON.stringify([subject.query, rows]);
  if (lastCompared?.id !== id) lastCompared = { id, changes: await compare(subject.query, [older, chosen]) };
  const { changes } = lastCompared;
  const isPresent = subject.tag ? subject.tag === `"${number}"` : chosen.cleared;
  return [
    quiet(
      older
        ? `Compared with version ${older.version}: ${sizeOf(older)} before, ${sizeOf(chosen)} after.`
        : `The history has no earlier version to compare it with. Its size: ${sizeOf(chosen)}.`,
    ),
    typeof changes === "string" ? quiet(changes) : changeTable(changes),
    row(!isPresent && writeButton(`Restore version ${number}`, () => offerRestore(subject, chosen))),
  ];
}

/** A failure here must not hide the state. @param {unknown} failure */
function explain(failure) {
  if (!(failure instanceof Problem) || failure.status < 400) throw failure;
  return notice("warning", failure.message);
}

/** Gives nothing for a state without a history. @param {Place} place @param {Subject} subject */
export async function history(place, subject) {
  /** @type {{rows: Version[], next?: string}} */
  let page;
  try {
    page = await get("state-history", { ...subject.query, after: place.after, limit: PAGE_VERSIONS });
  } catch (failure) {
    if (failure instanceof Problem && [400, 404, 409].includes(failure.status)) return undefined;
    return card("History", explain(failure));
  }
  const chosen = /^[1-9]\d{0,14}$/.test(place.version ?? "") ? Number(place.version) : undefined;
  const versionLink = (/** @type {Version} */ { version }) =>
    h(
      "a",
      { href: address("data", { ...place, version }), "aria-current": version === chosen && "true" },
      `Version ${version}`,
    );
  return [
    card(
      "History",
      table(
        "Versions",
        page.rows,
        { Version: versionLink, Written: (one) => (one.time ? exactDate(one.time) : "unknown"), Size: sizeOf },
        "The history has no version of this state.",
      ),
      pager("data", place, page.next),
    ),
    chosen !== undefined &&
      revealed(`${chosen}`, card(`Changes in version ${chosen}`, await changesOf(subject, chosen).catch(explain))),
  ];
}

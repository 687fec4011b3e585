// Keys by prefix, and their changes as they happen.

import { get, pause, watch } from "./api.js";
import { writeButton } from "./caller.js";
import { bytesOf, date, show, typed } from "./format.js";
import { key, offerNewKey } from "./key.js";
import { badge, button, card, code, input, link, notice, pager, preview, row, search, table } from "./parts.js";

const PAGE_KEYS = 20;
const MOST_CHANGES = 30;
const RETRY_MILLISECONDS = 2000;

/** @typedef {{prefix: string, stop: AbortController, changes: {time: number, event: string, data: object}[], failure?: string}} Follower */

/** @type {Follower | undefined} */
let follower;

function stopFollowing() {
  follower?.stop.abort();
  follower = undefined;
  dispatchEvent(new Event("refresh"));
}

addEventListener("hashchange", () => follower && stopFollowing());

/** @param {string} prefix */
async function follow(prefix) {
  /** @type {Follower} */
  const own = { prefix, stop: new AbortController(), changes: [] };
  follower?.stop.abort();
  follower = own;
  let lastId;
  let isRefreshDue = false;
  while (follower === own) {
    try {
      for await (const { id, event, data } of watch({ prefixBase64: btoa(prefix) }, lastId, own.stop.signal)) {
        if (event === "failure") throw new Error(data.detail);
        lastId = id;
        own.failure = undefined;
        own.changes = [{ time: Date.now(), event, data }, ...own.changes.slice(0, MOST_CHANGES - 1)];
        if (isRefreshDue) continue;
        isRefreshDue = true;
        setTimeout(() => {
          isRefreshDue = false;
          dispatchEvent(new Event("refresh"));
        }, 300);
      }
    } catch (failure) {
      own.failure = `The watch has broken off, and is tried again. ${failure instanceof Error ? failure.message : ""}`;
    }
    await pause(RETRY_MILLISECONDS);
  }
}

/** @param {Place} place */
export async function keys(place) {
  if (place.key !== undefined) return key(place);
  const prefix = typed(place.prefix ?? "");
  const page = { prefixBase64: btoa(prefix), after: place.after, limit: PAGE_KEYS };
  // The previous page ends with the key after which this one begins.
  /** @type {[{rows: object[], next?: string}, {next?: string}]} */
  const [{ rows, next }, before] = await Promise.all([
    get("scan", page),
    place.after === undefined ? {} : get("scan", { ...page, reverse: true, keysOnly: true }),
  ]);
  const value = (/** @type {object} */ one) => preview(bytesOf(one, "value"));
  const name = (/** @type {object} */ one) =>
    bytesOf(one, "key") &&
    link(code(bytesOf(one, "key")), "data", { ...place, show: "keys", key: show(bytesOf(one, "key")) });
  return [
    card(
      "Keys",
      search("data", { show: "keys" }, "List", input("Prefix (\\xHH is a byte)", "prefix", place.prefix)),
      table("Keys", rows, { Key: name, Value: value }, "No key begins so."),
      pager("data", place, next, { after: before.next }),
      row(writeButton("New key", () => offerNewKey(place.prefix))),
    ),
    card(
      "Changes",
      row(follower ? button("Stop following", stopFollowing) : button("Follow these keys", () => follow(prefix))),
      follower?.failure && notice("warning", follower.failure),
      follower &&
        table(
          "Changes",
          follower.changes,
          {
            Seen: (change) => date(change.time),
            Change: (change) => badge({ put: "good", delete: "failure" }[change.event] ?? "", change.event),
            Key: (change) => name(change.data),
            Value: (change) => value(change.data),
          },
          "Waiting for the watch to start.",
        ),
    ),
  ];
}

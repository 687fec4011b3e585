// One grain state, as a tree or as JSON, and its editing.

import { offer } from "./actions.js";
import { Problem, get, send } from "./api.js";
import { commands } from "./commands.js";
import { h } from "./dom.js";
import { indent, size, typed, visible } from "./format.js";
import { history } from "./history.js";
import { parse, textOf, voidedBy, withValue } from "./json.js";
import { address, button, card, input, link, notice, quiet, row, tabs } from "./parts.js";
import { tree } from "./tree.js";

/** @typedef {import("./json.js").State} State */
/** @typedef {{title: string, consequence: string, save: (json: string) => Promise<string>}} Target */

/** A browser is slow with more text than this. */
const MOST_SHOWN_BYTES = 1 << 20;

const UNADJUSTED =
  " $defaults may not be adjusted, because no silo has told the grain's class. Silos read your values, but may " +
  "ignore a null that $defaults does not name in a class that they leave to Json.NET.";

/** @param {Place} place */
export const queryOf = ({ type, name, provider, service }) => ({
  typeBase64: btoa(typed(type ?? "")),
  name,
  provider,
  service,
});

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

/** @param {string} json @param {string} advice */
function requireJson(json, advice) {
  try {
    JSON.parse(json);
  } catch (failure) {
    throw new Problem(400, `This is not JSON. ${advice || (failure instanceof Error && failure.message)}`);
  }
}

/** @param {State | undefined} state @param {string} json The state after an edit. */
function describeLoss(state, json) {
  const edited = parse(json);
  const voided = state && edited ? voidedBy(state, edited).map((path) => path || "the state") : [];
  return voided.length === 0
    ? ""
    : ` You have changed ${voided.join(", ")}, for which $exact keeps more than the JSON shows. ` +
        "The edit is refused if that cannot be kept.";
}

/** @param {Target} target @param {string} text @param {State | undefined} state */
function editWhole({ title, consequence, save }, text, state) {
  offer({
    title: `Edit ${title}`,
    verb: "Save",
    fields: [
      h("label", {}, "State as JSON", h("textarea", { name: "json", rows: 14, spellcheck: "false" }, indent(text))),
    ],
    plan: ({ json }) => {
      requireJson(json, "");
      return `This replaces the state and updates its indexes, ${consequence}${describeLoss(state, json)}`;
    },
    run: ({ json }) => save(json),
  });
}

/** @param {Target} target @param {State} state @param {import("./json.js").Entry} entry */
function editValue({ title, consequence, save }, state, entry) {
  const text = textOf(entry.value);
  // A field would drop line breaks, and halves of surrogate pairs.
  const isText = text !== undefined && !/[\p{Cc}\p{Cs}]/u.test(text);
  const jsonOf = (/** @type {string} */ value) => (isText ? JSON.stringify(value) : value.trim());
  offer({
    title: `Edit ${visible(entry.name)} of ${title}`,
    verb: "Save",
    fields: [isText ? input("Text", "value", text) : input("Value as JSON", "value", entry.value?.token)],
    plan: ({ value }) => {
      requireJson(jsonOf(value), "Write a number, true, false, null, or text in double quotes.");
      const loss = describeLoss(state, withValue(state, entry, jsonOf(value)));
      return `This sets ${visible(entry.name)} to ${jsonOf(value).slice(0, 200)} and updates the indexes, ${consequence}${loss}`;
    },
    run: ({ value }) => save(withValue(state, entry, jsonOf(value))),
  });
}

/** @param {Place} place @param {Cluster} cluster */
export async function state(place, cluster) {
  const { typeBase64 } = queryOf(place);
  const keyBase64 = place.key === undefined ? undefined : btoa(typed(place.key));
  const query = { ...queryOf(place), keyBase64, appKey: place.appKey };
  const spelled = place.appKey ?? (await get("app-key", { typeBase64, keyBase64 })).appKey;
  const title = `${place.type}/${spelled === undefined ? `${place.key} (stored key)` : visible(spelled)}`;
  const back = link(`All states of ${place.type}`, "data", {
    ...place,
    key: undefined,
    appKey: undefined,
    raw: undefined,
    version: undefined,
    after: undefined,
  });
  const found = await read(query).catch((failure) => {
    if (failure instanceof Problem && [400, 404].includes(failure.status)) return failure;
    throw failure;
  });
  const versions = await history(place, { title, query, tag: found instanceof Problem ? undefined : found.version });
  const forKv = commands(cluster, place, spelled, versions !== undefined);
  if (found instanceof Problem)
    return [card(title, notice("warning", found.message), back, versions && forKv), versions];
  const { version, content } = found;
  const isShown = content.type === "application/json" && content.size <= MOST_SHOWN_BYTES;
  const text = isShown ? await content.text() : "";
  const parsed = parse(text);
  const consequence = `unless it has changed since version ${version.slice(1, -1)}. If the grain is active, its next write fails.`;
  const change = async (/** @type {string} */ method, /** @type {string | undefined} */ body) => {
    await send("state", query, { method, body, headers: { "If-Match": version } }).catch((failure) => {
      if (!(failure instanceof Problem) || failure.status !== 412) throw failure;
      throw new Problem(412, "The state has changed meanwhile, so nothing was written. Cancel, and open it again.");
    });
    return "Done.";
  };
  const target = {
    title,
    consequence: consequence + (spelled === undefined ? UNADJUSTED : ""),
    save: (/** @type {string} */ json) => change("PUT", json),
  };
  const clear = () =>
    offer({
      title: `Delete ${title}`,
      verb: "Delete",
      plan: () => `This clears the state and its index entries, ${consequence}`,
      run: () => change("DELETE", undefined),
    });
  const present = card(
    title,
    h(
      "div",
      { class: "row apart" },
      quiet(
        `${place.name ? `Name “${place.name}”, version` : "Version"} ${version.slice(1, -1)}, ${size(content.size)}`,
      ),
      parsed &&
        tabs("Form of the state", [
          ["Tree", address("data", { ...place, raw: undefined }), !place.raw],
          ["Raw JSON", address("data", { ...place, raw: true }), Boolean(place.raw)],
        ]),
    ),
    parsed && !place.raw
      ? tree(parsed, (entry) => editValue(target, parsed, entry))
      : isShown
        ? h("pre", { class: "scrolls", tabindex: 0, role: "group", "aria-label": "The state" }, indent(text))
        : quiet(content.type === "application/json" ? "It is too large to show; use kv state get." : "It is not JSON."),
    row(isShown && button("Edit JSON", () => editWhole(target, text, parsed)), button("Delete", clear), back),
    forKv,
  );
  return [present, versions];
}

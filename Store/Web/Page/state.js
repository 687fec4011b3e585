// One grain state, as a tree or as JSON, and its editing.

import { offer } from "./actions.js";
import { Problem, get } from "./api.js";
import { writeButton } from "./caller.js";
import { commands } from "./commands.js";
import { h } from "./dom.js";
import { indent, shorten, size, typed, visible } from "./format.js";
import { history } from "./history.js";
import { entriesOf, parse, textOf, voidedBy, withValue } from "./json.js";
import { address, block, card, input, link, notice, quiet, row, tabs, textarea } from "./parts.js";
import { tree, unwrapped } from "./tree.js";
import { Edit, read } from "./versioned.js";

/** @typedef {import("./json.js").State} State */
/** @typedef {import("./json.js").Entry} Entry */
/** @typedef {{title: string, remark: string, edit: Edit}} Target */

/** A browser is slow with more text than this. */
const MOST_SHOWN_BYTES = 1 << 20;

const JSON_TYPE = "application/json";
const IF_ACTIVE = "If the grain is active, its next write fails.";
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

/** @param {Blob} content */
const isShown = (content) => content.type === JSON_TYPE && content.size <= MOST_SHOWN_BYTES;

/** @param {Blob} content */
const describe = async (content) => (isShown(content) ? indent(await content.text()) : size(content.size));

/** @param {Edit} edit @param {string} json */
const save = (edit, json) => edit.save(new Blob([json], { type: JSON_TYPE }));

/** @param {Target} target @param {string} text @param {State | undefined} state */
function editWhole({ title, remark, edit }, text, state) {
  offer({
    title: `Edit ${title}`,
    verb: "Save",
    isEdit: true,
    fields: [textarea("State as JSON", "json", indent(text))],
    plan: async ({ json }) => {
      requireJson(json, "");
      return [
        `This replaces the state and updates its indexes, ${edit.condition}. ${remark}${describeLoss(state, json)}`,
        await edit.warning(describe),
      ];
    },
    run: ({ json }) => save(edit, json),
  });
}

/** Finds a member in the state that an edit is now based on.
 * @param {Edit} edit @param {string[]} names Those that lead to it in the tree. */
async function locate({ base }, names) {
  const state = base && isShown(base.content) ? parse(await base.content.text()) : undefined;
  /** @type {Entry | undefined} */
  let entry;
  for (let [depth, owner] = [0, state?.root]; depth < names.length; depth++, owner = entry?.value)
    entry = owner && entriesOf(unwrapped(owner)).find((one) => one.name === names[depth]);
  if (state && entry && (entry.value?.kind ?? "leaf") === "leaf") return { state, entry };
  throw new Problem(
    409,
    `The state no longer has the value ${visible(names.join("/"))}. Cancel, and look at it again.`,
  );
}

/** Changes one member, and keeps what others have changed meanwhile.
 * @param {Target} target @param {Entry} chosen @param {string[]} names */
function editValue({ title, remark, edit }, chosen, names) {
  const text = textOf(chosen.value);
  // A field would drop line breaks, and halves of surrogate pairs.
  const isText = text !== undefined && !/[\p{Cc}\p{Cs}]/u.test(text);
  const jsonOf = (/** @type {string} */ value) => (isText ? JSON.stringify(value) : value.trim());
  offer({
    title: `Edit ${visible(chosen.name)} of ${title}`,
    verb: "Save",
    isEdit: true,
    fields: [isText ? input("Text", "value", text) : input("Value as JSON", "value", chosen.value?.token)],
    plan: async ({ value }) => {
      requireJson(jsonOf(value), "Write a number, true, false, null, or text in double quotes.");
      const { state, entry } = await locate(edit, names);
      const before = edit.isRebased ? ` from ${shorten(entry.value?.token ?? entry.implied ?? "", 200)}` : "";
      return (
        `This sets ${visible(entry.name)}${before} to ${shorten(jsonOf(value), 200)} and updates the indexes, ` +
        `${edit.condition}. ${remark}${describeLoss(state, withValue(state, entry, jsonOf(value)))}`
      );
    },
    run: async ({ value }) => {
      const { state, entry } = await locate(edit, names);
      return save(edit, withValue(state, entry, jsonOf(value)));
    },
  });
}

/** @param {Target} target */
function offerDelete({ title, edit }) {
  offer({
    title: `Delete ${title}`,
    verb: "Delete",
    plan: async () => [
      `This clears the state and its index entries, ${edit.condition}. ${IF_ACTIVE}`,
      await edit.warning(describe),
    ],
    run: () => edit.save(undefined),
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
  const found = await read("state", query).catch((failure) => {
    if (failure instanceof Problem && [400, 404].includes(failure.status)) return failure;
    throw failure;
  });
  const versions = await history(place, {
    title,
    query,
    tag: found instanceof Problem ? undefined : `"${found.version}"`,
  });
  const forKv = commands(cluster, place, spelled, versions !== undefined);
  if (found instanceof Problem)
    return [card(title, notice("warning", found.message), back, versions && forKv), versions];
  const { version, content } = found;
  const text = isShown(content) ? await content.text() : "";
  const parsed = parse(text);
  const remark = IF_ACTIVE + (spelled === undefined ? UNADJUSTED : "");
  const target = () => ({ title, remark, edit: new Edit("state", query, found) });
  const present = card(
    title,
    h(
      "div",
      { class: "row apart" },
      quiet(`${place.name ? `Name “${place.name}”, version` : "Version"} ${version}, ${size(content.size)}`),
      parsed &&
        tabs("Form of the state", [
          ["Tree", address("data", { ...place, raw: undefined }), !place.raw],
          ["Raw JSON", address("data", { ...place, raw: true }), Boolean(place.raw)],
        ]),
    ),
    parsed && !place.raw
      ? tree(parsed, (entry, names) => editValue(target(), entry, names))
      : isShown(content)
        ? block("The state", indent(text))
        : quiet(content.type === JSON_TYPE ? "It is too large to show; use kv state get." : "It is not JSON."),
    row(
      isShown(content) && writeButton("Edit JSON", () => editWhole(target(), text, parsed)),
      writeButton("Delete", () => offerDelete(target())),
      back,
    ),
    forKv,
  );
  return [present, versions];
}

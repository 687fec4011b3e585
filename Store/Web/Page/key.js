// One key with its whole value, and its editing.

import { offer } from "./actions.js";
import { Problem } from "./api.js";
import { writeButton } from "./caller.js";
import { h } from "./dom.js";
import {
  arrayOf,
  compact,
  decode,
  duration,
  encode,
  indent,
  isJson,
  shorten,
  show,
  size,
  typed,
  visible,
} from "./format.js";
import { block, button, card, facts, input, link, notice, quiet, row, textarea } from "./parts.js";
import { Edit, read } from "./versioned.js";

/** How a value is written in the field for editing, and read from it.
 * @typedef {{label: string, text: string, toBytes: (text: string) => string}} Spelling */

/** A browser is slow with more text than this. */
const MOST_SHOWN_BYTES = 4 << 20;
const CHUNK_BYTES = 1 << 14;

/** @param {Blob} content */
async function bytesIn(content) {
  const array = new Uint8Array(await content.arrayBuffer());
  let bytes = "";
  for (let at = 0; at < array.length; at += CHUNK_BYTES)
    bytes += String.fromCharCode(...array.subarray(at, at + CHUNK_BYTES));
  return bytes;
}

/** @type {WeakMap<Blob, string>} */
const described = new WeakMap();

/** The whole value for reading. @param {Blob} content */
async function describe(content) {
  if (content.size > MOST_SHOWN_BYTES) return `${size(content.size)}, which is too large to show.`;
  if (!described.has(content)) {
    const bytes = await bytesIn(content);
    const text = decode(bytes);
    described.set(content, text === undefined ? show(bytes) : visible(isJson(text) ? indent(text) : text, true));
  }
  return described.get(content) ?? "";
}

/** Invariant: a text that is not changed gives the same bytes again. @param {string} bytes @returns {Spelling} */
function spellingOf(bytes) {
  const text = decode(bytes);
  // A field drops carriage returns, and hides control characters.
  if (text === undefined || /[^\P{Cc}\n\t]/u.test(text))
    return { label: "Value (\\xHH is a byte)", text: show(bytes, true).replaceAll("\r", "\\x0d"), toBytes: typed };
  if (!/^[[{]/.test(text) || !isJson(text) || compact(text) !== text) return { label: "Value", text, toBytes: encode };
  return {
    label: "Value as JSON, which is stored without the indentation",
    text: indent(text),
    toBytes: (edited) => encode(isJson(edited) ? compact(edited) : edited),
  };
}

/** @param {string} label */
const lifeField = (label) =>
  h("label", {}, label, h("input", { name: "seconds", type: "number", min: 0, step: "any" }));

/** What a write does to the time to live.
 * @param {string} seconds As typed. @param {Edit} edit @param {boolean} expired Whether the key was meant to expire. */
function lifeOf(seconds, { base }, expired) {
  if (Number(seconds) > 0) return { text: `expires after ${duration(Number(seconds))}`, options: { ttl: seconds } };
  if (seconds === "" && base?.secondsLeft !== undefined)
    return { text: "keeps its time to live", options: { keepTtl: true } };
  if (seconds === "" && !base && expired)
    throw new Problem(400, "The key has expired or was deleted. Give it a new time to live, or 0 for none.");
  // Somebody may give the key a time to live without changing its version.
  return { text: "never expires", options: { keepTtl: seconds === "" && base !== undefined } };
}

/** @param {Edit} edit @param {string} bytes @param {ReturnType<typeof lifeOf>} life */
const planOf = async (edit, bytes, life) => [
  `This stores ${size(bytes.length)}, ${edit.condition}. The key ${life.text}.`,
  await edit.warning(describe),
];

/** @param {string} title @param {Edit} edit @param {Blob} content */
async function offerEdit(title, edit, content) {
  const { label, text, toBytes } = spellingOf(await bytesIn(content));
  const wasJson = /^\s*[[{]/.test(text) && isJson(text);
  const expires = edit.base?.secondsLeft !== undefined;
  offer({
    title: `Edit ${title}`,
    verb: "Save",
    isEdit: true,
    fields: [textarea(label, "value", text), lifeField("New time to live in seconds (0 for none)")],
    plan: async ({ value, seconds }) => [
      await planOf(edit, toBytes(value), lifeOf(seconds, edit, expires)),
      wasJson && !isJson(value) && " The value was JSON, and the new one is not.",
    ],
    run: ({ value, seconds }) => edit.save(new Blob([arrayOf(toBytes(value))]), lifeOf(seconds, edit, expires).options),
  });
}

/** @param {string | undefined} prefix */
export function offerNewKey(prefix) {
  /** One for each key that is typed, so that only a reviewed conflict is overwritten. @type {Map<string, Edit>} */
  const edits = new Map();
  /** @param {string} name */
  function editOf(name) {
    if (name === "") throw new Problem(400, "Give the key a name.");
    const edit = edits.get(name) ?? new Edit("kv", { keyBase64: btoa(typed(name)) }, undefined);
    edits.set(name, edit);
    return edit;
  }
  offer({
    title: "New key",
    verb: "Save",
    isEdit: true,
    fields: [
      input("Key (\\xHH is a byte)", "key", prefix),
      textarea("Value", "value", ""),
      lifeField("Time to live in seconds, if it expires"),
    ],
    plan: ({ key, value, seconds }) => planOf(editOf(key), encode(value), lifeOf(seconds, editOf(key), false)),
    run: ({ key, value, seconds }) => editOf(key).save(new Blob([value]), lifeOf(seconds, editOf(key), false).options),
  });
}

/** @param {string} title @param {Edit} edit */
function offerDelete(title, edit) {
  offer({
    title: `Delete ${title}`,
    verb: "Delete",
    plan: async () => [`This deletes the key, ${edit.condition}.`, await edit.warning(describe)],
    run: () => edit.save(undefined),
  });
}

/** @param {Blob} content */
function download(content) {
  const href = URL.createObjectURL(content);
  h("a", { href, download: "value.bin" }).click();
  addEventListener("hashchange", () => URL.revokeObjectURL(href), { once: true });
}

/** @param {Place} place */
export async function key(place) {
  const bytes = typed(place.key ?? "");
  const query = { keyBase64: btoa(bytes) };
  const title = shorten(show(bytes), 100);
  const back = link("Back to the keys", "data", { ...place, key: undefined });
  const found = await read("kv", query).catch((failure) => {
    if (failure instanceof Problem && [400, 403, 404, 409].includes(failure.status)) return failure;
    throw failure;
  });
  if (found instanceof Problem) return card(title, notice("warning", found.message), back);
  const { version, content, secondsLeft } = found;
  const isReserved = bytes.startsWith("~orleans/");
  const edit = () => new Edit("kv", query, found);
  return card(
    title,
    title !== show(bytes) && h("code", {}, show(bytes)),
    h(
      "div",
      { class: "narrow" },
      facts([
        ["Size", `${content.size.toLocaleString("en")} B`],
        ["Version", version],
        ["Time to live", secondsLeft === undefined ? "none" : duration(secondsLeft)],
      ]),
    ),
    content.size === 0 ? quiet("The value is empty.") : block("The value", await describe(content)),
    isReserved && quiet("Keys below ~orleans/ belong to the providers, and are read-only here."),
    row(
      !isReserved && content.size <= MOST_SHOWN_BYTES && writeButton("Edit", () => offerEdit(title, edit(), content)),
      !isReserved && writeButton("Delete", () => offerDelete(title, edit())),
      button("Download", () => download(content)),
      back,
    ),
  );
}

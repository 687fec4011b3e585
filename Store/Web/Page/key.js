// One key with its whole value, and its editing.

import { offer } from "./actions.js";
import { Problem } from "./api.js";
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
import { block, button, card, facts, link, notice, quiet, row, textarea } from "./parts.js";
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
    described.set(content, text !== undefined && isJson(text) ? visible(indent(text), true) : show(bytes, true));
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

/** @param {string} title @param {Edit} edit @param {Blob} content */
async function offerEdit(title, edit, content) {
  const { label, text, toBytes } = spellingOf(await bytesIn(content));
  const wasJson = /^\s*[[{]/.test(text) && isJson(text);
  offer({
    title: `Edit ${title}`,
    verb: "Save",
    fields: [textarea(label, "value", text)],
    plan: async ({ value }) => [
      `This stores ${size(toBytes(value).length)} and keeps the time to live, ${edit.condition}.`,
      wasJson && !isJson(value) && " The value was JSON, and the new one is not.",
      await edit.warning(describe),
    ],
    run: ({ value }) => edit.save(new Blob([arrayOf(toBytes(value))]), { keepTtl: true }),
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
      !isReserved && content.size <= MOST_SHOWN_BYTES && button("Edit", () => offerEdit(title, edit(), content)),
      !isReserved && button("Delete", () => offerDelete(title, edit())),
      button("Download", () => download(content)),
      back,
    ),
  );
}

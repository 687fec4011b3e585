// Turns numbers, times and bytes into text. Bytes are strings with one character for each, which sort as keys do.

const SHORT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const UNKNOWN = "–";
const LETTERS = new Intl.Segmenter();

/** Invisible characters that belong to what is seen: those in emoji, and the joiners of Persian or Indic scripts. */
const JOINED = [
  /\p{Extended_Pictographic}(?:[\p{Emoji_Modifier}\p{Variation_Selector}]?\u200d\p{Extended_Pictographic})+/u,
  /\u{1f3f4}[\u{e0061}-\u{e007a}]{3,6}\u{e007f}/u,
  /\p{Join_Control}(?<=[^\P{L}\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}]\p{M}*.)(?=\p{L})/u,
]
  .map((pattern) => pattern.source)
  .join("|");
const HIDDEN = new RegExp(`(${JOINED})|[\\p{Cc}\\p{Cf}]|\\\\(?=x[0-9a-fA-F]{2})`, "gu");
const HIDDEN_IN_LINES = new RegExp(`(${JOINED}|[\\n\\t]|\\r(?=\\n))|[\\p{Cc}\\p{Cf}]|\\\\(?=x[0-9a-fA-F]{2})`, "gu");

/** @param {number | undefined} count */
export const number = (count) => (count === undefined ? UNKNOWN : SHORT.format(count));

/** @param {number | undefined} count */
export const milliseconds = (count) => (count === undefined ? UNKNOWN : `${Number(count.toPrecision(2))} ms`);

/** In UTC, as kv prints and reads it. @param {number | string} time */
export const date = (time) => new Date(time).toISOString().replace(/\.\d+/, "");

/** The time of day in UTC. @param {number} time */
export const clock = (time) => date(time).slice("2000-01-01T".length);

/** With all its digits, because several versions may share a second. @param {string} time */
export const exactDate = (time) => date(time).replace("Z", `${/\.\d+/.exec(time)?.[0] ?? ".0"}Z`);

/** @param {number | undefined} bytes */
export function size(bytes) {
  if (bytes === undefined) return UNKNOWN;
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1000 ** power).toPrecision(3))} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 120) return `${Math.round(Math.max(0, seconds))} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}

/** @param {string | undefined} time @param {string} now */
export const ago = (time, now) => (time ? `${duration((Date.parse(now) - Date.parse(time)) / 1000)} ago` : UNKNOWN);

/** @param {number} many @param {string} noun */
export const count = (many, noun) => `${many.toLocaleString("en")} ${noun}${many === 1 ? "" : "s"}`;

/** @param {string} text */
export function encode(text) {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
}

/** Reads the member NAME or NAMEBase64 of an answer. @param {object} row @param {string} name */
export function bytesOf(row, name) {
  const base64 = Reflect.get(row, `${name}Base64`);
  return base64 === undefined ? encode(Reflect.get(row, name) ?? "") : atob(base64);
}

/** @param {string} bytes */
export function escapes(bytes) {
  return Array.from(bytes, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`).join("");
}

/** @param {string} bytes */
export const arrayOf = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));

/** Nothing unless the bytes are UTF-8. @param {string} bytes */
export function decode(bytes) {
  try {
    return STRICT.decode(arrayOf(bytes));
  } catch {
    return undefined;
  }
}

/** @param {string} text @param {boolean} keepsLines */
const escaped = (text, keepsLines) =>
  text.replace(keepsLines ? HIDDEN_IN_LINES : HIDDEN, (hidden, kept) => kept ?? escapes(encode(hidden)));

/** Writes bytes so that they can be typed. Invisible characters become escapes, and so does a backslash that would
 * begin one.
 * @param {string} bytes @param {boolean} keepsLines Whether line breaks and tabs stay, as they do in a value. */
export function show(bytes, keepsLines = false) {
  const text = decode(bytes);
  return text === undefined ? bytes.replace(/[^ -~]|\\(?=x[0-9a-fA-F]{2})/g, escapes) : escaped(text, keepsLines);
}

/** Writes a text that is only read. Without invisible characters it stays as it is, with its backslashes.
 * @param {string} text */
export function visible(text, keepsLines = false) {
  const withoutBackslashes = text.replaceAll("\\", "/");
  return escaped(withoutBackslashes, keepsLines) === withoutBackslashes ? text : escaped(text, keepsLines);
}

/** Where the letter or emoji begins that covers a position. @param {string} text @param {number} position */
export const letterAt = (text, position) => LETTERS.segment(text).containing(position)?.index ?? text.length;

/** Cuts a long text between two letters. @param {string} text @param {number} most */
export const shorten = (text, most) => (text.length > most ? `${text.slice(0, letterAt(text, most))}…` : text);

/** Shows the start of bytes that may be very many. @param {string} bytes @param {number} most */
export function showStart(bytes, most, keepsLines = false) {
  const text = decode(bytes);
  if (text !== undefined) return visible(shorten(text, most), keepsLines);
  const start = bytes.slice(0, most).replace(/[^ -~]|\\(?=x[0-9a-fA-F]{2})/g, escapes);
  return start.length > most || bytes.length > most ? `${start.slice(0, most).replace(/\\(x.?)?$/, "")}…` : start;
}

/** The reverse of show. @param {string} text */
export function typed(text) {
  return encode(text).replace(/\\x([0-9a-fA-F]{2})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)));
}

/** Removes the white space between the tokens of JSON. @param {string} json */
export const compact = (json) => json.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, "$1");

/** @param {string} text */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Indents JSON without parsing it, which would round large numbers. @param {string} json */
export function indent(json) {
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, 40))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (token === "{" || token === "[" || token === ",") return token + line();
    if (token === "}" || token === "]") return line() + token;
    return token === ":" ? ": " : token.trim();
  });
}

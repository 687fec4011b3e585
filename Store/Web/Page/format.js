// Turns numbers, times and bytes into text. Bytes are strings with one character for each, which sort as keys do.

const SHORT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const UNKNOWN = "–";

/** @param {number | undefined} count */
export const number = (count) => (count === undefined ? UNKNOWN : SHORT.format(count));

/** @param {number | undefined} count */
export const milliseconds = (count) => (count === undefined ? UNKNOWN : `${Number(count.toPrecision(2))} ms`);

/** In UTC, as kv prints and reads it. @param {number | string} time */
export const date = (time) => new Date(time).toISOString().replace(/\.\d+/, "");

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

/** Writes bytes as the shell does. Invisible characters become escapes. @param {string} bytes */
export function show(bytes) {
  try {
    const text = STRICT.decode(Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
    return text.replace(/[\p{Cc}\p{Cf}]|\\(?=x)/gu, (hidden) => escapes(encode(hidden)));
  } catch {
    return bytes.replace(/[^ -~]|\\(?=x)/g, escapes);
  }
}

/** Like show, for text. @param {string} text */
export const visible = (text) => show(encode(text));

/** The reverse of show. @param {string} text */
export function typed(text) {
  return encode(text).replace(/\\x([0-9a-f]{2})/gi, (_, digits) => String.fromCharCode(Number.parseInt(digits, 16)));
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

// The pieces that views are made of.

import { queryText } from "./api.js";
import { h } from "./dom.js";
import { showStart } from "./format.js";

/** @typedef {import("./dom.js").Child} Child */

const MOST_LETTERS = 300;

/** @param {string} view @param {import("./api.js").Query} place */
export const address = (view, place = {}) => `#${view}${queryText(place)}`;

/** @param {Child} text @param {string} view @param {import("./api.js").Query} place */
export const link = (text, view, place) => h("a", { href: address(view, place) }, text);

/** @param {string} title @param {Child[]} content */
export const card = (title, ...content) => h("section", { class: "card" }, h("h2", { tabindex: -1 }, title), content);

/** Marks the answer to a choice, so that the page scrolls to it once.
 * @param {string} choice @param {HTMLElement} element */
export function revealed(choice, element) {
  element.dataset.choice = choice;
  return element;
}

/** @param {Child[]} content */
export const row = (...content) => h("div", { class: "row" }, content);

/** @param {Child[]} content */
export const columns = (...content) => h("div", { class: "columns" }, content);

/** @param {Child} text */
export const quiet = (text) => h("p", { class: "quiet" }, text);

/** @param {string} tone @param {Child} text */
export const notice = (tone, text) => h("p", { class: `notice ${tone}` }, text);

/** @param {string} tone @param {Child} text */
export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);

/** Without a total, the bar only shows that work is under way.
 * @param {string} text @param {number} [done] @param {number} [total] */
export const progress = (text, done, total) =>
  h("label", {}, h("progress", total ? { value: done, max: total } : {}), text);

/** @param {string} text @param {() => unknown} onclick @param {string} [target] What it acts on, for screen readers. */
export const button = (text, onclick, target) =>
  h("button", { type: "button", onclick, "aria-label": target && `${text} ${target}` }, text);

/** @param {string} bytes */
export const code = (bytes) => h("code", {}, showStart(bytes, MOST_LETTERS));

/** The start of a value, with its line breaks. @param {string} bytes */
export const preview = (bytes) => h("code", { class: "preview" }, showStart(bytes, MOST_LETTERS, true));

/** A whole text that scrolls. @param {string} label @param {string} text */
export const block = (label, text) =>
  h("pre", { class: "scrolls", tabindex: 0, role: "group", "aria-label": label }, text);

/** @param {string} label @param {string} name @param {string} text */
export const textarea = (label, name, text) =>
  h("label", {}, label, h("textarea", { name, rows: 14, spellcheck: "false" }, text));

/** @param {[string, Child][]} pairs A pair without a value is left out. */
export const facts = (pairs) =>
  h(
    "dl",
    { class: "facts" },
    pairs.filter(([, value]) => value !== undefined).map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
  );

/** @template T @param {string} title @param {T[]} rows @param {Record<string, (row: T) => Child> | [string, (row: T) => Child][]} cells
 * @param {string} none What to say instead of an empty table. */
export function table(title, rows, cells, none) {
  if (rows.length === 0) return quiet(none);
  const all = Array.isArray(cells) ? cells : Object.entries(cells);
  return h(
    "div",
    { class: "scrolls", tabindex: 0, role: "group", "aria-label": title },
    h(
      "table",
      { class: all.length > 2 && "wide" },
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          all.map(([name]) => h("th", { scope: "col" }, name)),
        ),
      ),
      h(
        "tbody",
        {},
        rows.map((one) =>
          h(
            "tr",
            {},
            all.map(([name, cell]) => h("td", { "data-name": name }, cell(one))),
          ),
        ),
      ),
    ),
  );
}

/** @param {string} label @param {[text: string, address: string, isCurrent: boolean][]} links */
export const tabs = (label, links) =>
  h(
    "nav",
    { "aria-label": label },
    links.map(([text, href, isCurrent]) => h("a", { href, "aria-current": isCurrent && "page" }, text)),
  );

/** @param {string} label @param {string} name @param {string | undefined} value */
export const input = (label, name, value) =>
  h("label", {}, label, h("input", { name, value, autocomplete: "off", spellcheck: "false" }));

/** @param {string} label @param {string} name @param {string | undefined} value @param {string[][]} options
 * Each option is its value, and its text if that differs. */
export const select = (label, name, value, options) =>
  h(
    "label",
    {},
    label,
    h(
      "select",
      { name },
      options.map(([option, text]) => h("option", { value: option, selected: option === value }, text ?? option)),
    ),
  );

/** @param {Event} event @returns {Record<string, string>} */
export function valuesOf(event) {
  event.preventDefault();
  const data = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget));
  return Object.fromEntries([...data].map(([name, value]) => [name, `${value}`]));
}

/** A form that puts its values into the page's address.
 * @param {string} view @param {Place} kept @param {string} verb @param {Child[]} fields */
export function search(view, kept, verb, ...fields) {
  const onsubmit = (/** @type {Event} */ event) => {
    const given = Object.entries(valuesOf(event)).filter(([, value]) => value !== "");
    location.hash = address(view, { ...kept, ...Object.fromEntries(given) });
  };
  return h("form", { class: "row", onsubmit }, fields, h("button", {}, verb));
}

/** Each link keeps its place while it leads nowhere, so that a second click or key press cannot hit another.
 * @param {string} text @param {string | false} href */
export const pageLink = (text, href) =>
  h("a", { href, role: !href && "link", "aria-disabled": !href && "true", tabindex: href ? 0 : -1 }, text);

/** @param {string} view @param {Place} place @param {string | undefined} next
 * @param {{after: string | undefined}} [previous] Missing if the list cannot be read backwards. */
export const pager = (view, place, next, previous) =>
  (place.after !== undefined || next !== undefined) &&
  row(
    pageLink("First page", place.after !== undefined && address(view, { ...place, after: undefined })),
    previous && pageLink("Previous page", place.after !== undefined && address(view, { ...place, ...previous })),
    pageLink("Next page", next !== undefined && address(view, { ...place, after: next })),
  );

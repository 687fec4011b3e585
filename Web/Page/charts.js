// Draws load over time, and the timeline of events.

import { SLICES } from "./activity.js";
import { h, svg } from "./dom.js";
import { clock, duration } from "./format.js";
import { badge, link, row, table } from "./parts.js";

/** @type {Record<string, string>} */
const TONES = { election: "warning", split: "reads", merge: "writes", move: "good" };
const KINDS = /** @type {const} */ (["reads", "writes"]);

/** @param {number} milliseconds @param {import("./dom.js").Child} [middle] */
export const timeAxis = (milliseconds, middle) =>
  h(
    "figcaption",
    { class: "row apart" },
    h("span", {}, `${duration(milliseconds / 1000)} ago`),
    middle,
    h("span", {}, "now"),
  );

/** @param {string} label @param {string} viewBox @param {string} style @param {import("./dom.js").Child} content */
export const drawing = (label, viewBox, style, content) =>
  svg("svg", { class: style, viewBox, preserveAspectRatio: "none", role: "img", "aria-label": label }, content);

/** @param {string} title @param {Activity} activity @param {(load: Load) => number | undefined} measure
 * @param {(value: number) => string} format */
export function chart(title, activity, measure, format) {
  const series = KINDS.map((kind) => activity.slices.map((slice) => (slice && measure(slice[kind])) ?? 0));
  const top = Math.max(...series.flat());
  const lines = series.map((values, position) => {
    const points = values.map((value, x) => `${x},${(99 - (95 * value) / (top || 1)).toFixed(1)}`).join(" ");
    return svg(
      "g",
      { class: KINDS[position] },
      svg("path", { class: "area", d: `M0,100 ${points} V100` }),
      svg("path", { d: `M${points}` }),
    );
  });
  return h(
    "section",
    { class: "card" },
    h("div", { class: "row apart" }, h("h2", {}, title), row(KINDS.map((kind) => badge(kind, kind)))),
    h(
      "figure",
      {},
      drawing(`${title}, at most ${format(top)}`, `0 0 ${SLICES - 1} 100`, "chart", lines),
      timeAxis(SLICES * activity.sliceMilliseconds, h("span", {}, `peak ${format(top)}`)),
    ),
  );
}

/** @param {GroupEvent[]} events @param {number} now */
export function timeline(events, now) {
  const span = Math.max(120000, now - (events[0]?.time ?? now));
  const marks = Object.entries(TONES).map(([kind, tone], lane) =>
    svg("path", {
      class: `mark ${tone}`,
      d:
        events
          .filter((event) => event.kind === kind)
          .map((event) => `M${(990 - (980 * (now - event.time)) / span).toFixed(1)},${lane + 0.5}h0.01`)
          .join("") || "M0,0",
    }),
  );
  return h(
    "figure",
    { class: "banded" },
    h(
      "ol",
      { class: "lanes" },
      Object.keys(TONES).map((kind) => h("li", {}, `${kind}s`)),
    ),
    drawing(`A timeline of ${events.length} events`, "0 0 1000 4", "chart", marks),
    timeAxis(span),
  );
}

/** @param {GroupEvent[]} events @param {number} count */
export const latest = (events, count) =>
  table(
    "Latest events",
    events.slice(-count).reverse(),
    {
      Time: (event) => clock(event.time),
      Group: (event) => link(event.group, "groups", { group: event.group }),
      Kind: (event) => badge(TONES[event.kind], event.kind),
      "What happened": (event) => event.text,
    },
    "Nothing has happened yet.",
  );

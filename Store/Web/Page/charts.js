// Draws load over time, and the timeline of events.

import { SLICES } from "./activity.js";
import { h, svg } from "./dom.js";
import { clock, date } from "./format.js";
import { badge, link, row, table } from "./parts.js";

/** @type {Record<string, string>} */
const TONES = { down: "failure", back: "good", election: "warning", split: "reads", merge: "writes", move: "good" };

/** @type {Record<string, string[]>} */
const LANES = {
  silos: ["down", "back"],
  elections: ["election"],
  splits: ["split"],
  merges: ["merge"],
  moves: ["move"],
};
const JOINED_MILLISECONDS = 30000;
const KINDS = /** @type {const} */ (["reads", "writes"]);
const SILO_TONES = 6;
const MOST_VALUES = 8;
const DAY_MILLISECONDS = 86400000;

/** @typedef {{name: string, tone: string, values: (number | undefined)[]}} Line */
/** @typedef {(load: {perSecond: number, p99Milliseconds?: number} | undefined) => number | undefined} Measure */

/** @param {number} start @param {number} end */
export function timeAxis(start, end) {
  const format = (/** @type {number} */ time) =>
    end - start < DAY_MILLISECONDS ? clock(time) : date(time).replace(/^\d+-|:\d+(?=Z)/g, "");
  return h(
    "div",
    { class: "x axis" },
    [start, (start + end) / 2, end].map((time) => h("span", {}, format(time))),
  );
}

/** The end of an axis: a round number whose half is round too. @param {number} peak */
function roundUp(peak) {
  const power = 10 ** Math.floor(Math.log10(peak));
  return power * ([1, 2, 4, 6, 8].find((step) => step * power >= peak) ?? 10);
}

/** @param {string} label @param {string} viewBox @param {string} style @param {import("./dom.js").Child} content */
export const drawing = (label, viewBox, style, content) =>
  svg("svg", { class: style, viewBox, preserveAspectRatio: "none", role: "img", "aria-label": label }, content);

/** @param {Activity} activity @param {Measure} measure @returns {Line[]} */
export const linesOfKinds = (activity, measure) =>
  KINDS.map((kind) => ({ name: kind, tone: kind, values: activity.slices.map((slice) => measure(slice?.[kind])) }));

/** @param {Activity} activity @param {Measure} measure @param {ClusterNode[]} silos @returns {Line[]} */
export const linesOfSilos = (activity, measure, silos) =>
  silos.map(({ name }, position) => ({
    name,
    tone: `silo-${position % SILO_TONES}`,
    values: activity.slices.map((slice) => measure(slice?.nodes.find((load) => load.node === name))),
  }));

/** One column for each slice, which shows its values while the pointer is over it.
 * @param {Activity} activity @param {Line[]} lines @param {(value: number | undefined) => string} format */
const readouts = (activity, lines, format) =>
  h(
    "div",
    { class: "readouts", "aria-hidden": "true" },
    activity.slices.map((_, x) => {
      const highest = lines.toSorted((one, other) => (other.values[x] ?? 0) - (one.values[x] ?? 0));
      const shown = lines.length > MOST_VALUES ? highest.slice(0, MOST_VALUES) : lines;
      const values = shown.map(({ name, tone, values }) => h("p", { class: tone }, `${name} ${format(values[x])}`));
      const time = clock(activity.start + x * activity.sliceMilliseconds);
      return h(
        "div",
        { class: "slice" },
        h("div", { class: x < SLICES / 2 ? "readout" : "readout late" }, time, values),
      );
    }),
  );

/** @param {string} title @param {Activity} activity @param {Line[]} lines
 * @param {(value: number | undefined) => string} format */
export function chart(title, activity, lines, format) {
  const peak = Math.max(0, ...lines.flatMap((line) => line.values.map((value) => value ?? 0)));
  const top = roundUp(peak || 1);
  const paths = lines.map(({ tone, values }) => {
    const points = values.map((value, x) => `${x},${(100 - (100 * (value ?? 0)) / top).toFixed(1)}`).join(" ");
    return svg(
      "g",
      { class: tone },
      lines.length <= KINDS.length && svg("path", { class: "area", d: `M0,100 ${points} V100` }),
      svg("path", { d: `M${points}` }),
    );
  });
  return h(
    "section",
    { class: "card" },
    h("div", { class: "row apart" }, h("h2", {}, title), row(lines.map((line) => badge(line.tone, line.name)))),
    h(
      "figure",
      { class: "plot" },
      h(
        "div",
        { class: "y axis" },
        [top, top / 2, 0].map((value) => h("span", {}, format(value))),
      ),
      h(
        "div",
        { class: "area" },
        drawing(`${title}, at most ${format(peak)}`, `0 0 ${SLICES - 1} 100`, "chart", [
          svg("path", { class: "grid", d: `M0,50 H${SLICES - 1} M${(SLICES - 1) / 2},0 V100` }),
          paths,
          activity.complete < SLICES &&
            svg("path", { class: "unknown", d: `M${SLICES},0 V100 H${activity.complete - 1} V0` }),
        ]),
        readouts(activity, lines, format),
      ),
      timeAxis(activity.start, activity.start + (SLICES - 1) * activity.sliceMilliseconds),
    ),
  );
}

/** @param {GroupEvent[]} events @param {number} now */
export function timeline(events, now) {
  const span = Math.max(120000, now - (events[0]?.time ?? now));
  const marks = Object.values(LANES).flatMap((kinds, lane) =>
    kinds.map((kind) =>
      svg("path", {
        class: `mark ${TONES[kind]}`,
        d:
          events
            .filter((event) => event.kind === kind)
            .map((event) => `M${(990 - (980 * (now - event.time)) / span).toFixed(1)},${lane + 0.5}h0.01`)
            .join("") || "M0,0",
      }),
    ),
  );
  return h(
    "figure",
    { class: "banded" },
    h(
      "ol",
      { class: "lanes" },
      Object.keys(LANES).map((name) => h("li", {}, name)),
    ),
    drawing(`A timeline of ${events.length} events`, "0 0 1000 5", "chart", marks),
    timeAxis(now - span, now),
  );
}

/** The events of groups and of silos, the oldest first.
 * @param {Cluster} cluster @param {GroupEvent[]} ofGroups @returns {GroupEvent[]} */
export const withSilos = (cluster, ofGroups) =>
  [...ofGroups, ...(cluster.events ?? [])].sort((one, other) => one.time - other.time);

/** One failure causes many elections, which would push everything else off a short list. @param {GroupEvent[]} events */
export function joinElections(events) {
  /** @type {GroupEvent[][]} */
  const runs = [];
  for (const event of events) {
    const last = runs.at(-1);
    const isNear = last?.[0].kind === "election" && event.time - last[0].time < JOINED_MILLISECONDS;
    if (event.kind === "election" && isNear) last.push(event);
    else runs.push([event]);
  }
  return runs.map((run) => {
    const { time, kind } = run[run.length - 1];
    // No count on the page includes the meta group.
    const counted = run.filter((event) => event.group !== "g0");
    const groups = new Set(counted.map((event) => event.group)).size;
    if (groups > 1) return { time, kind, text: `${groups} groups have elected a leader.` };
    return counted.at(-1) ?? run[run.length - 1];
  });
}

/** @param {GroupEvent[]} events @param {number} count */
export const latest = (events, count) =>
  table(
    "Latest events",
    events.slice(-count).reverse(),
    {
      Time: (event) => h("time", {}, date(event.time)),
      Kind: (event) => badge(TONES[event.kind], event.kind),
      "What happened": (event) => [
        event.group && [event.group === "g0" ? "g0" : link(event.group, "groups", { group: event.group }), ": "],
        event.text,
      ],
    },
    "Nothing has happened yet.",
  );

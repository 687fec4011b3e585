// Where the load is: time runs across, and keys run down in their order.

import { SLICES, lostFigures, readActivity } from "./activity.js";
import { lately } from "./api.js";
import { drawing, timeAxis } from "./charts.js";
import { h, svg } from "./dom.js";
import { bytesOf, decode, encode, number, show, typed, visible } from "./format.js";
import { address, card, code, columns, link, notice, quiet, row, table, tabs } from "./parts.js";

/** @typedef {{key: string, digest?: number, column: number, perSecond: number}} Sample */
/** @typedef {{label: string, keys: string[]}} Run */
/** @typedef {{label: string, first: string, last: string, cells: number[]}} Band */

const BANDS = 48;
const MOST_LABELS = 24;
const SHADES = 10;
const MOST_GROUPS = 1000;
const HOTTEST = 10;
const SPELLING_MILLISECONDS = 60000;
const GRAINS = "~orleans/grains/";

/** Where the application's keys, the providers' folders, the states and the further folders begin. */
const PARTS = ["", "~orleans/", GRAINS, "~orleans/grains0"];
const SPANS = { minutes: "2 minutes", hour: "Hour", day: "Day" };

/** The keys of a state, and of the rows beside it. */
const STATE = /^~orleans\/grains\/([^/]*)\/([^/]*)\/([^/]*)\/([^/]*)\/[0-9a-f]{3}\/([^/]*)/;

/** @param {string} part */
const unescaped = (part) =>
  part.replace(/%(?:u([0-9a-f]{4})|([0-9a-f]{2}))/g, (_, wide, narrow) =>
    String.fromCharCode(Number.parseInt(wide ?? narrow, 16)),
  );

/** A grain type, a provider's folder, or the start of a key. @param {string} key */
function labelOf(key) {
  const type = /^~orleans\/grains\/[^/]*\/[^/]*\/([^/]*)\//.exec(key)?.[1];
  if (type) return `${show(unescaped(type))} grains`;
  const first = encode([...(decode(key) ?? "")][0] ?? "") || key[0];
  return show(
    /^(~orleans\/[^/]*\/|[^/:]{1,24}[/:])/.exec(key)?.[0] ?? `${/^[A-Za-z_-]{0,12}/.exec(key)?.[0] || first}*`,
  );
}

/** @param {Cluster} cluster @param {Place} place */
export async function heat(cluster, place) {
  const kind = place.kind === "reads" || place.kind === "conflicts" ? place.kind : "writes";
  const span = place.span ?? "minutes";
  const activity = await readActivity(span, true);
  const samples = activity.slices.flatMap((slice, column) =>
    (slice?.[kind].keys ?? []).map((one) => ({ ...one, key: bytesOf(one, "key"), column })),
  );
  const busySlices = Math.max(1, new Set(samples.map((sample) => sample.column)).size);
  const grains = samples.flatMap(
    (sample) =>
      STATE.exec(sample.key)
        ?.slice(0, 1)
        .map((key) => ({ ...sample, key, digest: key === sample.key ? sample.digest : undefined })) ?? [],
  );
  const lost = lostFigures(cluster, activity.start);
  return [
    card(
      "Heat map",
      h(
        "div",
        { class: "row apart" },
        tabs("Requests", [
          ["Writes", address("heat", { span }), kind === "writes"],
          ["Reads", address("heat", { span, kind: "reads" }), kind === "reads"],
          ["Conflicts", address("heat", { span, kind: "conflicts" }), kind === "conflicts"],
        ]),
        tabs(
          "Time",
          Object.entries(SPANS).map(([name, text]) => [text, address("heat", { kind, span: name }), name === span]),
        ),
      ),
      lost && notice("warning", lost),
      samples.length === 0 ? quiet(`The silos report no ${kind} in this time.`) : map(bandsOf(samples), kind, activity),
      row(
        quiet([
          kind === "conflicts" && "A conflict is an attempt to write that a failed condition or a lock has refused. ",
          "The figures are estimated from a sample of the requests. ",
          activity.missing.length > 0 && `These silos have not sent theirs: ${activity.missing.join(", ")}.`,
        ]),
      ),
    ),
    columns(
      card(
        "Hottest grains",
        table(
          "Hottest grains",
          hottest(grains, busySlices),
          {
            Grain: ([sample]) => hotLink(sample.key, sample.digest !== undefined),
            "Per second": ([, load]) => number(load),
          },
          `The silos report no ${kind} of grain states.`,
        ),
      ),
      card(
        "Hottest keys",
        table(
          "Hottest keys",
          hottest(samples, busySlices),
          {
            Key: ([sample]) => keyLink(sample.key, sample.digest !== undefined),
            "Per second": ([, load]) => number(load),
          },
          `The silos report no ${kind}.`,
        ),
      ),
    ),
  ];
}

/** A sampled key may be cut short, so its link lists the keys that begin so. @param {string} key */
const keyLink = (key, isCut = false) => link([code(key), isCut && "…"], "data", { show: "keys", prefix: show(key) });

/** Names a sampled key, or the grain whose state it holds. @param {string} key */
export function hotLink(key, isCut = false) {
  const state = STATE.exec(key)?.[0];
  const namesGrain = state !== undefined && !(isCut && state === key);
  return namesGrain ? grainLink(key) : keyLink(key, isCut);
}

/** @param {string} rowKey */
function grainLink(rowKey) {
  const [service, provider, type, name, key] = (STATE.exec(rowKey) ?? []).slice(1).map(unescaped);
  const spelling = lately(
    "app-key",
    { typeBase64: btoa(typed(show(type))), keyBase64: btoa(typed(show(key))) },
    SPELLING_MILLISECONDS,
  );
  const appKey = spelling.answer?.appKey;
  const text = h("code", {}, `${show(type)}/${appKey === undefined ? show(key) : visible(appKey)}`);
  return link(text, "data", { service, provider, name, type: show(type), key: show(key) });
}

/** @param {Sample[]} samples @param {number} slices @returns {[Sample, number][]} */
function hottest(samples, slices) {
  return [...Map.groupBy(samples, (sample) => `${sample.digest} ${sample.key}`).values()]
    .map(
      (same) => /** @type {[Sample, number]} */ ([same[0], same.reduce((sum, one) => sum + one.perSecond, 0) / slices]),
    )
    .sort(([, one], [, other]) => other - one)
    .slice(0, HOTTEST);
}

/** Gives each label bands by its share of the sampled keys, so that keys without requests take no room.
 * @param {Sample[]} samples @returns {Band[][]} The bands of each label. */
function bandsOf(samples) {
  const byKey = Map.groupBy(samples, (sample) => sample.key);
  /** @type {Run[]} */
  let runs = [];
  for (const key of [...byKey.keys()].sort()) {
    if (runs.at(-1)?.label !== labelOf(key)) runs.push({ label: labelOf(key), keys: [] });
    runs[runs.length - 1].keys.push(key);
  }
  if (runs.length > MOST_LABELS) {
    // Many other prefixes must not take the labels of the grain types.
    const parts = Map.groupBy(runs, ({ keys }) => PARTS.findLast((start) => keys[0] >= start));
    runs = [...parts].flatMap(([start, all]) =>
      join(all, start === GRAINS || parts.size === 1 ? MOST_LABELS : MOST_LABELS / 3, byKey),
    );
  }
  return runs.map(({ label, keys }) =>
    cut(keys, Math.max(2, Math.round((BANDS * keys.length) / byKey.size))).map((some) => {
      const cells = new Array(SLICES).fill(0);
      for (const sample of some.flatMap((key) => byKey.get(key) ?? [])) cells[sample.column] += sample.perSecond;
      return { label, first: some[0], last: some[some.length - 1], cells };
    }),
  );
}

/** Joins neighbours until at most so many labels are left. The busiest runs keep their own.
 * @param {Run[]} runs @param {number} most @param {Map<string, Sample[]>} byKey @returns {Run[]} */
function join(runs, most, byKey) {
  if (runs.length <= most) return runs;
  const loadOf = (/** @type {Run} */ run) =>
    run.keys.flatMap((key) => byKey.get(key) ?? []).reduce((sum, one) => sum + one.perSecond, 0);
  // Each of them can leave one joined run before it, and the last also one behind it.
  const busiest = new Set(
    runs
      .map((run) => ({ run, load: loadOf(run) }))
      .sort((one, other) => other.load - one.load)
      .slice(0, Math.floor((most - 1) / 2))
      .map(({ run }) => run),
  );
  /** @type {Run[][]} */
  const joined = [];
  for (const [position, run] of runs.entries()) {
    if (position === 0 || busiest.has(run) || busiest.has(runs[position - 1])) joined.push([]);
    joined[joined.length - 1].push(run);
  }
  return joined.map((some) => ({
    label: some.length > 1 ? `${some[0].label} … ${some[some.length - 1].label}` : some[0].label,
    keys: some.flatMap((run) => run.keys),
  }));
}

/** @template T @param {T[]} items @param {number} most @returns {T[][]} */
function cut(items, most) {
  const count = Math.min(most, items.length);
  const edge = (/** @type {number} */ part) => Math.floor((part * items.length) / count);
  return Array.from({ length: count }, (_, part) => items.slice(edge(part), edge(part + 1)));
}

/** The groups in key order; none while they are unknown, or too many to draw. */
function groupStarts() {
  /** @type {{answer?: {total: number, rows: Group[]}}} */
  const { answer } = lately("groups", { limit: MOST_GROUPS });
  const rows = answer && answer.total <= MOST_GROUPS ? answer.rows : [];
  return rows.map((group) => ({ id: group.id, start: bytesOf(group, "start") }));
}

/** @param {Band[][]} labels @param {string} kind @param {Activity} activity */
function map(labels, kind, activity) {
  const groups = groupStarts();
  const ownerOf = (/** @type {string} */ key) => groups.findLast((group) => group.start <= key)?.id;
  /** @type {Element[]} */
  const boundaries = [];
  let above = ownerOf(labels[0][0].first);
  const top = Math.max(...labels.flat().flatMap((band) => band.cells));
  const shades = new Array(SHADES + 1).fill("");
  // A label needs the height of two bands.
  const heights = labels.map((bands) => Math.max(2, bands.length));
  let y = 0;
  const titles = labels.flatMap((bands, position) =>
    bands.map((band) => {
      const height = heights[position] / bands.length;
      band.cells.forEach((load, x) => {
        shades[Math.ceil(SHADES * (load / top) ** 0.7)] += `M${x},${y}h1v${height}h-1z`;
      });
      const [first, last] = [ownerOf(band.first), ownerOf(band.last)];
      const lines = [...(first === above ? [] : [y]), ...(first === last ? [] : [y + height / 2])];
      boundaries.push(...lines.map((at) => svg("line", { x2: SLICES, y1: at, y2: at })));
      const owners = first ? ` in ${[...new Set([first, last])].join(" to ")}` : "";
      above = last;
      y += height;
      return svg(
        "rect",
        { y: y - height, width: SLICES, height },
        svg(
          "title",
          {},
          `${show(band.first)} to ${show(band.last)}${owners}: up to ${number(Math.max(...band.cells))} per second`,
        ),
      );
    }),
  );
  const cells = shades
    .slice(1)
    .map((d, shade) => svg("path", { d: d || "M0,0", "fill-opacity": (shade + 1) / SHADES }));
  return h(
    "figure",
    { class: "banded", style: `--bands:${y}` },
    h(
      "ol",
      { class: "bands" },
      labels.map(([band], position) =>
        h("li", { style: `flex-grow:${heights[position]}`, title: band.label }, band.label),
      ),
    ),
    drawing(`The ${kind} by key and time. The tables below name the hottest.`, `0 0 ${SLICES} ${y}`, `heat ${kind}`, [
      cells,
      boundaries,
      titles,
    ]),
    timeAxis(activity.start, activity.start + SLICES * activity.sliceMilliseconds),
    h("figcaption", {}, `Full colour is ${number(top)} per second. Dashed lines divide the groups.`),
  );
}

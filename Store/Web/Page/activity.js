// Keeps the cluster's recent load and events, and asks only for what is new.

import { get } from "./api.js";

export const SLICES = 60;

/** The nodes' clocks differ, so the latest slices are asked for again. */
const OVERLAP_SLICES = 3;
const MOST_EVENTS = 500;

/** @type {Map<string, {since: number, slices: Map<number, Slice>}>} */
const known = new Map();

/** A node forgets its events when it stops, so the page keeps them. @type {Map<string, GroupEvent>} */
let events = new Map();

/** @param {string} span @param {boolean} keys @returns {Promise<Activity>} */
export async function readActivity(span, keys) {
  const kept = known.get(`${span} ${keys}`) ?? { since: 0, slices: new Map() };
  const news = await get("activity", { span, keys, since: kept.since });
  const width = news.sliceMilliseconds;
  for (const slice of news.slices) kept.slices.set(slice.start, slice);
  for (const event of news.events) events.set(JSON.stringify(event), event);
  events = new Map([...events].sort(([, one], [, other]) => one.time - other.time).slice(-MOST_EVENTS));

  // The present slice of a few seconds has no figures yet. A longer one has those of its first part.
  const last = Math.floor((news.time - (span === "minutes" ? width : 0)) / width) * width;
  const starts = Array.from({ length: SLICES }, (_, position) => last - (SLICES - 1 - position) * width);
  for (const start of kept.slices.keys()) if (start < starts[0]) kept.slices.delete(start);
  // What a silo has not sent is asked for again.
  const isWhole = news.missing.length === 0;
  if (isWhole) kept.since = last - (span === "minutes" ? OVERLAP_SLICES : 1) * width;
  const complete = isWhole ? SLICES : starts.filter((start) => start < kept.since).length;
  known.set(`${span} ${keys}`, kept);
  return {
    ...news,
    complete,
    start: starts[0],
    slices: starts.map((start) => kept.slices.get(start)),
    events: [...events.values()],
  };
}

/** Says whose figures a view lacks, or nothing. A silo keeps them only in its memory.
 * @param {Cluster} cluster @param {number} since */
export function lostFigures(cluster, since) {
  const down = cluster.nodes.filter((node) => node.state === "down").map((node) => node.name);
  const back = (cluster.events ?? [])
    .filter((event) => event.kind === "back" && event.time >= since && !down.includes(event.node ?? ""))
    .map((event) => event.node);
  return [
    down.length > 0 && `The figures of these silos are missing, because they are down: ${down.join(", ")}.`,
    back.length > 0 &&
      `These silos were down, and may have lost their earlier figures: ${[...new Set(back)].join(", ")}.`,
  ]
    .filter(Boolean)
    .join(" ");
}

// The work that silos do in the background: their jobs, the builds of indexes, and migrations from other providers.

import { offerAction } from "./actions.js";
import { get } from "./api.js";
import { adminButton } from "./caller.js";
import { h } from "./dom.js";
import { ago, number } from "./format.js";
import { stageOf } from "./indexes.js";
import { badge, card, link, progress, quiet, table } from "./parts.js";

/** @typedef {{name: string, silo: string, failing: boolean, lastSuccess?: string, lastError?: string, lastErrorAt?: string}} Job */
/** @typedef {{storage: string, service: string, stage: string, copy: string, time?: string,
 *   counts: {name: string, count: number}[], problems: string[]}} Move */

/** @param {Place} _ @param {Cluster} cluster */
export async function jobs(_, cluster) {
  /** @type {[{rows: Job[]}, {rows: StateIndex[]}, {rows: Move[]}]} */
  const [all, indexes, moves] = await Promise.all([get("jobs"), get("indexes"), get("moves")]);
  const builds = indexes.rows.filter((index) => index.stage !== "ready");
  const unfinished = moves.rows.filter((move) => move.stage !== "finished");
  return [
    builds.length > 0 &&
      card(
        "Index builds",
        table(
          "Index builds",
          builds,
          { Index: (one) => link(one.name, "data", { show: "indexes" }), Class: (one) => one.class, Stage: stageOf },
          "",
        ),
      ),
    unfinished.length > 0 && movesCard(unfinished, cluster),
    card(
      "Background jobs",
      table(
        "Background jobs",
        [...Map.groupBy(all.rows, (job) => job.name).values()],
        {
          Job: ([job]) => job.name,
          State: (silos) =>
            silos.some((job) => job.failing)
              ? badge("failure", "failing")
              : silos.some((job) => job.lastSuccess)
                ? badge("good", "ok")
                : badge("", "waiting"),
          "Last success": (silos) => ago(latestOf(silos, "lastSuccess")?.lastSuccess, cluster.time),
          Silos: (silos) => silos.length,
          "Last error": (silos) => {
            const failing = silos.filter((job) => job.failing);
            const job = latestOf(failing.length > 0 ? failing : silos, "lastErrorAt");
            return job && `${job.silo}, ${ago(job.lastErrorAt, cluster.time)}: ${job.lastError}`;
          },
        },
        "No silo has reported a job.",
      ),
    ),
  ];
}

/** @param {Job[]} silos @param {"lastSuccess" | "lastErrorAt"} time */
const latestOf = (silos, time) =>
  silos
    .filter((job) => job[time])
    .sort((one, other) => Date.parse(one[time] ?? "") - Date.parse(other[time] ?? ""))
    .at(-1);

/** @param {Place} _ @param {Cluster} cluster */
export async function moves(_, cluster) {
  return movesCard((await get("moves")).rows, cluster);
}

/** The other provider does not tell how many rows it has, so a copy has no share that is done.
 * @param {Move} move @param {string} now */
function copyOf(move, now) {
  const visited = move.counts.find((one) => one.name === "visited")?.count ?? 0;
  return [
    badge({ complete: "good", incomplete: "failure", none: "" }[move.copy] ?? "warning", move.copy),
    ["copying", "comparing"].includes(move.copy) && progress(`${number(visited)} states so far`),
    move.time && quiet(`Reported ${ago(move.time, now)}`),
  ];
}

/** @param {Move[]} rows @param {Cluster} cluster */
function movesCard(rows, cluster) {
  /** @param {Move} move */
  const finish = ({ storage, service }) =>
    offerAction("finish-move", "Finish the migration", () => ({ storage, service }));
  const problems = rows.flatMap((move) => move.problems.map((text) => ({ storage: move.storage, text })));
  return card(
    "Migrations from other providers",
    table(
      "Migrations from other providers",
      rows,
      {
        Storage: (move) => `${move.storage} (${move.service})`,
        Stage: (move) => move.stage,
        Copy: (move) => copyOf(move, cluster.time),
        Rows: (move) =>
          move.counts
            .filter(({ count }) => count > 0)
            .map(({ name, count }) => `${number(count)} ${name.replace(/[A-Z]/g, " $&").toLowerCase()}`)
            .join(", "),
        Action: (move) =>
          move.stage === "moving" && move.copy === "complete" && adminButton("Finish", () => finish(move)),
      },
      "No grain storage has a migration.",
    ),
    problems.length > 0 && [
      h("h3", {}, "Problems"),
      table("Problems", problems, { Storage: (one) => one.storage, Problem: (one) => one.text }, ""),
    ],
  );
}

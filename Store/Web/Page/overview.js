// The first view: whether all is well, the load, and the silos.

import { offerAction, offerBackup, offerDemotion, offerPromotion } from "./actions.js";
import { lostFigures, readActivity } from "./activity.js";
import { Problem, lately } from "./api.js";
import { adminButton } from "./caller.js";
import { chart, joinElections, latest, linesOfKinds, linesOfSilos, withSilos } from "./charts.js";
import { h } from "./dom.js";
import { ago, bytesOf, date, duration, milliseconds, number, show, size } from "./format.js";
import { hotLink } from "./heat.js";
import { address, badge, card, columns, facts, link, notice, progress, quiet, row, table, tabs } from "./parts.js";
import { census, countOf, keyOf, stateLink } from "./states.js";

const MOST_SQUARES = 60;

/** @param {Cluster} cluster @param {Place} place */
export async function overview(cluster, place) {
  // The silos must show even if this fails.
  const activity = await readActivity("minutes", false).catch((failure) => {
    if (failure instanceof Problem) return failure;
    throw failure;
  });
  const isKnown = !(activity instanceof Problem);
  return [
    longWork(cluster),
    tiles(cluster, isKnown && activity.missing.length === 0 ? activity : undefined),
    isKnown &&
      activity.missing.length > 0 &&
      notice(
        "warning",
        `The load in the grey part is too low, because these silos have not sent theirs: ${activity.missing.join(", ")}.`,
      ),
    isKnown ? charts(cluster, activity, place.lines === "silos") : quiet(`The load is unknown. ${activity.message}`),
    h(
      "section",
      { class: "columns", "aria-label": "Silos" },
      cluster.nodes.map((node) => silo(node, cluster)),
    ),
    columns(
      card("Latest events", latest(joinElections(withSilos(cluster, isKnown ? activity.events : [])), 6)),
      cluster.standby ? standby(cluster.standby) : backups(cluster),
    ),
    hottest(),
    slowest(),
    cluster.caller.mayAdminister &&
      cluster.backup.continuous &&
      !cluster.standby &&
      !cluster.retired &&
      demotion(cluster),
  ];
}

/** @param {Cluster} cluster @param {Activity} activity @param {boolean} isBySilo */
function charts(cluster, activity, isBySilo) {
  const lines = (/** @type {import("./charts.js").Measure} */ measure) =>
    isBySilo ? linesOfSilos(activity, measure, cluster.nodes) : linesOfKinds(activity, measure);
  const rates = lines((load) => load?.perSecond ?? 0);
  const latencies = lines((load) => load?.p99Milliseconds);
  return h(
    "div",
    { class: "charts" },
    h(
      "div",
      { class: "row apart" },
      tabs("Lines of the charts", [
        ["All silos", address("overview"), !isBySilo],
        ["Each silo", address("overview", { lines: "silos" }), isBySilo],
      ]),
      quiet(lostFigures(cluster, activity.start)),
    ),
    columns(
      chart("Requests per second", activity, rates, number),
      chart("Latency on the leaders, p99", activity, latencies, milliseconds),
    ),
  );
}

function hottest() {
  /** @type {{answer?: HotKeys, failure?: Error}} */
  const { answer, failure } = lately("hot-keys");
  return card(
    "Hottest keys, per second",
    answer
      ? table(
          "Hottest keys",
          answer.rows,
          {
            Key: (one) => hotLink(bytesOf(one, "key"), one.cut),
            Conflicts: (one) => number(one.conflictsPerSecond),
            Writes: (one) => number(one.writesPerSecond),
            Reads: (one) => number(one.readsPerSecond),
          },
          "No key has stood out in the last ten seconds.",
        )
      : quiet(failure ? `They are unknown. ${failure.message}` : "Asking the silos…"),
    answer && answer.missing.length > 0 && quiet(`These silos have not sent theirs: ${answer.missing.join(", ")}.`),
  );
}

function slowest() {
  /** @type {{answer?: {rows: SlowRequest[], missing: string[]}, failure?: Error}} */
  const { answer, failure } = lately("slow-requests");
  return card(
    "Slowest requests",
    answer
      ? table(
          "Slowest requests",
          answer.rows,
          {
            Grain: ({ state }) => stateLink(state, `${show(bytesOf(state, "type"))}/${keyOf(state)}`),
            Request: (one) => `${one.operation} ${one.state.name}`,
            Took: (one) => milliseconds(one.milliseconds),
            Silo: (one) => one.silo,
            Time: (one) => date(one.time),
          },
          "No grain has waited 5 ms or more for its state in the last five minutes.",
        )
      : quiet(failure ? `They are unknown. ${failure.message}` : "Asking the silos…"),
    answer && answer.missing.length > 0 && quiet(`These silos have not sent theirs: ${answer.missing.join(", ")}.`),
  );
}

/** A store without grain states has only keys to count. @param {Cluster} cluster */
function contents(cluster) {
  const { answer } = census();
  return answer?.rows.length === 0 && !answer.hasOldKeys
    ? { Keys: number(cluster.keys) }
    : { "Grain states": countOf()?.text ?? "–" };
}

/** @param {Cluster} cluster @param {Activity | undefined} activity Missing if the present load is unknown. */
function tiles(cluster, activity) {
  const now = activity?.slices.at(-1);
  const all = {
    "Writes per second": activity ? number(Math.round(now?.writes.perSecond ?? 0)) : "–",
    "Reads per second": activity ? number(Math.round(now?.reads.perSecond ?? 0)) : "–",
    "Write latency, p50": milliseconds(now?.writes.p50Milliseconds),
    ...contents(cluster),
    Data: size(cluster.bytes),
    "Last backup": cluster.backup.time ? ago(cluster.backup.time, cluster.time) : "none",
  };
  return h(
    "dl",
    { class: "tiles" },
    Object.entries(all).map(([name, value]) => h("div", { class: "card" }, h("dt", {}, name), h("dd", {}, value))),
  );
}

/** @param {ClusterNode} node @param {Cluster} cluster */
function silo(node, cluster) {
  const { health, name } = node;
  const state = node.isolated && node.state !== "down" ? "isolated" : node.state;
  const tone = state === "down" || node.problem ? "failure" : state === "up" ? "good" : "warning";
  const share = Math.min(1, MOST_SQUARES / Math.max(1, node.replicas));
  const limit = health?.memoryLimitBytes;
  const act = (/** @type {string} */ action, /** @type {string} */ verb) =>
    adminButton(
      verb,
      () => offerAction(action, `${verb} ${name}`, () => (action === "heal" ? {} : { node: name })),
      name,
    );
  const faults = [
    state === "down" ? act("start", "Start") : act("kill", "Kill"),
    node.isolated ? act("heal", "Reconnect") : state !== "down" && act("isolate", "Isolate"),
  ];
  return h(
    "article",
    { class: `card node ${tone}`, "aria-label": name },
    h("div", { class: "row apart" }, h("h2", {}, name), badge(tone, state)),
    h(
      "div",
      { class: "replicas" },
      Array.from({ length: Math.round(node.replicas * share) }, (_, position) =>
        h("span", { class: position < node.leaders * share && "leads" }),
      ),
    ),
    facts([
      ["Groups", link(`leads ${node.leaders} of ${node.replicas}`, "groups", { node: name })],
      [
        "Load",
        node.operationsPerSecond === undefined ? "–" : `${number(Math.round(node.operationsPerSecond))} per second`,
      ],
      ["Disk", health?.diskFreeBytes === undefined ? "–" : `${size(health.diskFreeBytes)} free`],
      [
        "Memory",
        limit === undefined
          ? health
            ? size(node.memoryBytes)
            : "–"
          : `${size(limit - (health?.memoryRoomBytes ?? limit))} of ${size(limit)}`,
      ],
      ["Version", health?.version ?? "–"],
      ["Traffic", health?.isEncrypted === undefined ? undefined : health.isEncrypted ? "encrypted" : "may be plain"],
      ["Certificate", health?.certificateEnd && `until ${date(health.certificateEnd)}`],
      ["Zone", node.zone],
      ["Runs on", node.silo],
    ]),
    (node.problem ?? health?.notice) && notice(node.problem ? "failure" : "warning", node.problem ?? health?.notice),
    health?.whyOverloaded && notice("warning", `It is overloaded; ${health.whyOverloaded}.`),
    health?.whySlow && notice("warning", `It is slow; ${health.whySlow}.`),
    row(
      node.state === "draining" ? act("undrain", "Undrain") : !node.whyNoDrain && act("drain", "Drain"),
      cluster.hasFaults && faults,
    ),
  );
}

/** @param {Cluster} cluster */
function longWork(cluster) {
  const all = cluster.nodes.flatMap((node) =>
    (node.health?.work ?? []).map((work) => ({
      ...work,
      what: work.what.startsWith("copy-") ? `copy of ${work.what.slice("copy-".length)} to ${node.name}` : work.what,
    })),
  );
  return (
    all.length > 0 &&
    card(
      "Under way",
      all.map(({ what, share, left }) => {
        const rest = left ? `, about ${duration(secondsOf(left))} left` : "";
        return row(progress(`${what}: ${Math.floor(100 * share)} %${rest}`, share, 1));
      }),
    )
  );
}

/** @param {string} span As .NET writes it: [days.]hours:minutes:seconds. */
function secondsOf(span) {
  const [seconds = 0, minutes = 0, hours = 0, days = 0] = span.split(/[.:]/).map(Number).reverse();
  return ((days * 24 + hours) * 60 + minutes) * 60 + seconds;
}

/** @param {Cluster} cluster */
function backups(cluster) {
  const { scheduled, time, bytes, place, failure, continuous } = cluster.backup;
  return card(
    "Backups",
    failure && notice("failure", `The last attempt has failed: ${failure}`),
    continuous?.warning && notice("warning", continuous.warning),
    !time && quiet(scheduled ? "There is no good backup yet." : "No backups are scheduled."),
    time &&
      facts(
        continuous
          ? [
              ["Writes at risk", `${continuous.atRiskSeconds} s`],
              ["Can be restored", `${date(continuous.first ?? time)} to ${date(time)}`],
              ["Every cut since", date(continuous.everyCutFrom ?? time)],
              ["Size", size(continuous.bytes)],
              ["Destination", place],
            ]
          : [
              ["Last good one", date(time)],
              ["Size", size(bytes)],
              ["Destination", place],
            ],
      ),
    !cluster.retired && row(adminButton("Back up", () => offerBackup(cluster))),
  );
}

/** @param {Cluster} cluster */
function demotion(cluster) {
  return h(
    "section",
    { class: "card danger" },
    h("h2", {}, "End this cluster"),
    h("p", {}, "For a planned switch to the standby, demote this cluster. It then stops serving for good."),
    row(adminButton("Demote…", () => offerDemotion(cluster))),
  );
}

/** @param {NonNullable<Cluster["standby"]>} standby */
function standby({ state, follows, moment, behindSeconds, problem }) {
  return card(
    "Standby",
    problem && notice("failure", `It does not advance: ${problem}`),
    state === "complete" && notice("good", "The first cluster is demoted, and all its writes are here."),
    moment
      ? facts([
          ["Holds the store as of", date(moment)],
          ["Behind its destination", behindSeconds === undefined ? "catching up" : `${behindSeconds} s`],
          ["Follows", follows],
        ])
      : quiet("It is loading its first backup."),
    moment && row(adminButton("Promote", offerPromotion)),
  );
}

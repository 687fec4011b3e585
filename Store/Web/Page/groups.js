// All groups, or one in detail.

import { offerAction } from "./actions.js";
import { readActivity } from "./activity.js";
import { Problem, get } from "./api.js";
import { adminButton } from "./caller.js";
import { latest, timeline, withSilos } from "./charts.js";
import { h } from "./dom.js";
import { bytesOf, number, size, typed } from "./format.js";
import {
  address,
  badge,
  card,
  code,
  columns,
  facts,
  input,
  link,
  notice,
  pageLink,
  quiet,
  row,
  search,
  select,
  table,
} from "./parts.js";

const PAGE_GROUPS = 25;
const ORDERS = [
  ["key", "keys"],
  ["load", "most load"],
  ["size", "largest"],
  ["lag", "most lag"],
];

/** @param {Cluster} cluster @param {Place} place */
export async function groups(cluster, place) {
  const [view, events] = await Promise.all([
    place.group ? one(cluster, place.group) : all(cluster, place),
    history(cluster, place),
  ]);
  return [view, card("Events", events)];
}

/** @param {Cluster} cluster @param {Place} place */
async function history(cluster, place) {
  try {
    const activity = await readActivity("minutes", false);
    const events = withSilos(
      cluster,
      activity.events.filter((event) => !place.group || event.group === place.group),
    );
    return [timeline(events, activity.time), latest(events, 12)];
  } catch (failure) {
    if (failure instanceof Problem) return quiet(failure.message);
    throw failure;
  }
}

/** @param {Group} group @param {"start" | "end"} side */
const bound = (group, side) =>
  bytesOf(group, side) ? code(bytesOf(group, side)) : h("span", { class: "quiet" }, `the ${side}`);

/** @param {string} role */
const toneOf = (role) => ({ leader: "good", follower: "", down: "failure", failed: "failure" })[role] ?? "warning";

/** @param {Group} group */
const leaderOf = (group) => group.leader ?? badge("failure", "none");

/** @param {Cluster} cluster @param {Place} place */
async function all(cluster, place) {
  const skip = Number(place.skip ?? 0);
  /** @type {{total: number, rows: Group[]}} */
  const { total, rows } = await get("groups", { sort: place.sort, node: place.node, skip, limit: PAGE_GROUPS });
  return card(
    `${total} groups`,
    search(
      "groups",
      {},
      "Show",
      select("Order", "sort", place.sort, ORDERS),
      select("Silo", "node", place.node, [["", "any"], ...cluster.nodes.map((node) => [node.name])]),
      input("Group", "group", undefined),
    ),
    table(
      "Groups",
      rows,
      {
        Group: (group) => link(group.id, "groups", { group: group.id }),
        From: (group) => bound(group, "start"),
        Leader: leaderOf,
        Replicas: (group) =>
          row(
            group.replicas.map((replica) =>
              badge(
                toneOf(replica.role),
                ["leader", "follower"].includes(replica.role) ? replica.node : `${replica.node} ${replica.role}`,
              ),
            ),
          ),
        Lag: (group) => number(Math.max(0, ...group.replicas.map((replica) => replica.lag ?? 0))),
        Size: (group) => size(group.bytes),
        Keys: (group) => number(group.keys),
        "Requests/s": (group) => number(group.operationsPerSecond && Math.round(group.operationsPerSecond)),
      },
      "No group fits.",
    ),
    total > PAGE_GROUPS &&
      row(
        pageLink("Previous page", skip > 0 && address("groups", { ...place, skip: Math.max(0, skip - PAGE_GROUPS) })),
        pageLink("Next page", skip + PAGE_GROUPS < total && address("groups", { ...place, skip: skip + PAGE_GROUPS })),
        quiet(`${skip + 1} to ${skip + rows.length}`),
      ),
    row(adminButton("Add groups", offerGrowth)),
  );
}

function offerGrowth() {
  /** @param {Record<string, string>} values */
  async function bodyOf({ more }) {
    if (!/^[1-9]\d{0,5}$/.test(more.trim())) throw new Problem(400, "Write a whole number, from 1 on.");
    return { groups: (await get("cluster")).groups + Number(more) };
  }
  offerAction("grow", "Add groups", bodyOf, input("How many to add", "more", "1"));
}

/** @param {Cluster} cluster @param {string} id */
function explainAbsence(cluster, id) {
  if (id === "g0") return quiet("g0 holds the cluster's own records, and no keys.");
  const text = cluster.nodes.some((node) => node.state === "down")
    ? `No silo that answers knows a group ${id}. Its replicas may be on the silos that are down. `
    : `There is no group ${id}. It may have been merged. `;
  return notice("warning", [text, link("All groups", "groups", {})]);
}

/** @param {Cluster} cluster @param {string} id */
async function one(cluster, id) {
  /** @type {{rows: (Group & {next?: string})[]}} */
  const {
    rows: [group],
  } = await get("groups", { group: id });
  if (!group) return explainAbsence(cluster, id);
  const followers = group.replicas.filter((replica) => replica.role === "follower").map((replica) => [replica.node]);
  const holders = group.replicas.map((replica) => [replica.node]);
  const others = cluster.nodes.filter((node) => !holders.flat().includes(node.name)).map((node) => [node.name]);
  const split = () =>
    offerAction(
      "split",
      `Split ${id}`,
      (values) => ({ group: id, keyBase64: btoa(typed(values.key)) }),
      input("First key of the new group (\\xHH is a byte)", "key", undefined),
    );
  const merge = () => offerAction("merge", `Merge ${id} with ${group.next}`, () => ({ left: id, right: group.next }));
  const move = () =>
    offerAction(
      "move",
      `Move a replica of ${id}`,
      (values) => ({ group: id, ...values }),
      select("From", "from", undefined, holders),
      select("To", "to", undefined, others),
    );
  const transfer = () =>
    offerAction(
      "transfer",
      `Move the leader of ${id}`,
      ({ node }) => ({ group: id, node }),
      select("To", "node", undefined, followers),
    );
  return columns(
    card(
      `Group ${id}`,
      facts([
        ["From", bound(group, "start")],
        ["To before", bound(group, "end")],
        ["Leader", leaderOf(group)],
        ["Term", group.term],
        ["Committed entries", group.commit],
        ["Size", size(group.bytes)],
        ["Keys", number(group.keys)],
        ["Requests per second", number(group.operationsPerSecond)],
        ["Under way", group.operation],
      ]),
      row(
        adminButton("Split", split),
        group.next && adminButton("Merge", merge),
        others.length > 0 && adminButton("Move a replica", move),
        group.leader && followers.length > 0 && adminButton("Move the leader", transfer),
      ),
    ),
    card(
      "Replicas",
      table(
        "Replicas",
        group.replicas,
        {
          Silo: (replica) => replica.node,
          Role: (replica) => [badge(toneOf(replica.role), replica.role), replica.reason && quiet(replica.reason)],
          "Entries behind": (replica) => number(replica.lag),
        },
        "",
      ),
    ),
  );
}

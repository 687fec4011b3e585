// What the store holds: the choice among its kinds, and the lists of the smaller providers.

import { offerAction } from "./actions.js";
import { get } from "./api.js";
import { adminButton } from "./caller.js";
import { calls } from "./calls.js";
import { collections } from "./collections.js";
import { h } from "./dom.js";
import { bytesOf, date, duration, number, show, size } from "./format.js";
import { indexes } from "./indexes.js";
import { jobs, moves } from "./jobs.js";
import { keys } from "./keys.js";
import { address, card, pager, quiet, row, table, tabs } from "./parts.js";
import { keyOf, states } from "./states.js";

const PARTS = { states, collections, indexes, reminders, streams, calls, locks, jobs, moves, keys };

/** @param {Cluster} cluster @param {Place} place */
export async function data(cluster, place) {
  const parts = Object.entries(PARTS);
  const wanted = place.show ?? (place.type === undefined && (await hasOnlyKeys(cluster)) ? "keys" : "states");
  const [shown, view] = parts.find(([name]) => name === wanted) ?? parts[0];
  return [
    tabs(
      "Kinds of data",
      parts.map(([name]) => [name[0].toUpperCase() + name.slice(1), address("data", { show: name }), name === shown]),
    ),
    await view(place, cluster),
  ];
}

/** Whether the store is used without grain states. @param {Cluster} cluster */
async function hasOnlyKeys(cluster) {
  return cluster.keys !== 0 && (await get("state-types")).rows.length === 0;
}

/** @param {Place} place */
async function reminders(place) {
  /** @type {{rows: {name: string, due: string, periodSeconds: number, appKey?: string}[], next?: string}} */
  const { rows, next } = await get("reminders", { after: place.after, limit: 50 });
  return card(
    "Reminders",
    table(
      "Reminders",
      rows,
      {
        Grain: (reminder) => h("code", {}, `${show(bytesOf(reminder, "type"))}/${keyOf(reminder)}`),
        Name: (reminder) => reminder.name,
        Due: (reminder) => date(reminder.due),
        Every: (reminder) => duration(reminder.periodSeconds),
      },
      "There are none.",
    ),
    next && quiet("Reminders come in no useful order here. kv reminders lists those that are due next."),
    pager("data", place, next),
  );
}

/** @param {DeadLetter} letter @param {"Resend" | "Discard"} verb */
function act({ service, provider, queue, id, stream }, verb) {
  const body = () => ({ service, provider, queue, id });
  return adminButton(
    verb,
    () => offerAction(`${verb.toLowerCase()}-letter`, `${verb} an event of ${stream}`, body),
    stream,
  );
}

async function streams() {
  /** @type {[{rows: {provider: string, number: number, silo: string, lagSeconds: number, behind: number, bytes: number, deadLetters: number}[]},
   *   {rows: DeadLetter[]}]} */
  const [queues, letters] = await Promise.all([get("streams"), get("dead-letters", { limit: 50 })]);
  return [
    card(
      "Stream queues",
      table(
        "Stream queues",
        queues.rows,
        {
          Queue: (queue) => `${queue.provider} ${queue.number}`,
          "Read by": (queue) => queue.silo,
          Lag: (queue) => duration(queue.lagSeconds),
          "Rows behind": (queue) => number(queue.behind),
          Kept: (queue) => size(queue.bytes),
          "Dead letters": (queue) => number(queue.deadLetters),
        },
        "No stream provider uses this store.",
      ),
    ),
    card(
      "Dead letters",
      table(
        "Dead letters",
        letters.rows,
        {
          Time: (letter) => date(letter.time),
          Stream: (letter) => `${letter.provider} ${letter.stream}`,
          Subscriber: (letter) => letter.subscriber,
          Reason: (letter) => letter.reason,
          Action: (letter) => row(act(letter, "Resend"), act(letter, "Discard")),
        },
        "There are none.",
      ),
      letters.rows.length === 50 && quiet("These are the first 50. kv streams dead lists all."),
    ),
  ];
}

/** @param {Place} place */
async function locks(place) {
  /** @type {{rows: {instance: string, name: string, holder: string}[], next?: string}[]} */
  const [held, elected] = await Promise.all([get("locks", { after: place.after }), get("leaders", { limit: 1000 })]);
  /** @type {Record<string, (lock: typeof held.rows[0]) => string>} */
  const cells = { Name: (lock) => lock.name, Instance: (lock) => lock.instance, Holder: (lock) => lock.holder };
  return [
    card("Locks", table("Locks", held.rows, cells, "No lock is held."), pager("data", place, held.next)),
    card(
      "Elected leaders",
      table("Elected leaders", elected.rows, cells, "No application has elected one."),
      elected.next && quiet("These are the first 1,000."),
    ),
  ];
}

// The staged calls that wait for their grains, and the dead letters of the refused ones.

import { offerAction } from "./actions.js";
import { get } from "./api.js";
import { adminButton } from "./caller.js";
import { h } from "./dom.js";
import { date, number } from "./format.js";
import { card, quiet, row, table } from "./parts.js";

const LIMIT = 50;

/** @param {DeadCall} letter @param {"Resend" | "Discard"} verb */
function act({ service, id, method, target }, verb) {
  const body = () => ({ service, id });
  return adminButton(
    verb,
    () => offerAction(`${verb.toLowerCase()}-call`, `${verb} a call of ${method}`, body),
    target,
  );
}

export async function calls() {
  /** @type {[{rows: {target: string, calls: number, since: string, method: string}[]}, {rows: DeadCall[]}]} */
  const [waiting, letters] = await Promise.all([get("calls", { limit: LIMIT }), get("dead-calls", { limit: LIMIT })]);
  return [
    card(
      "Waiting calls",
      table(
        "Waiting calls",
        waiting.rows,
        {
          Target: (backlog) => h("code", {}, backlog.target),
          Calls: (backlog) => number(backlog.calls),
          Since: (backlog) => date(backlog.since),
          "Oldest call": (backlog) => backlog.method,
        },
        "No staged call waits.",
      ),
      waiting.rows.length === LIMIT && quiet(`These are the first ${LIMIT}. kv calls lists all.`),
    ),
    card(
      "Dead letters of calls",
      table(
        "Dead letters of calls",
        letters.rows,
        {
          Time: (letter) => date(letter.time),
          Call: (letter) => letter.method,
          Sender: (letter) => h("code", {}, letter.sender),
          Target: (letter) => h("code", {}, letter.target),
          Reason: (letter) => letter.reason,
          Action: (letter) => row(act(letter, "Resend"), act(letter, "Discard")),
        },
        "No call waits as a dead letter.",
      ),
      letters.rows.length === LIMIT && quiet(`These are the first ${LIMIT}. kv calls dead lists all.`),
    ),
  ];
}

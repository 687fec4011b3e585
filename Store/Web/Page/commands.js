// The commands of kv for the state that the page shows, ready to copy.

import { h } from "./dom.js";
import { encode, escapes, typed } from "./format.js";
import { button, quiet, row } from "./parts.js";

/** Writes one argument that sh, PowerShell and cmd all pass on unchanged. @param {string} bytes */
function word(bytes) {
  const text = bytes.replace(/^-(?=-)|[^\w ./:+@,=-]/g, escapes);
  return /^\w[\w./:+-]*$/.test(text) ? text : `"${text}"`;
}

/** @param {Cluster} cluster @param {Place} place @param {string | undefined} appKey @param {boolean} hasHistory */
export function commands(cluster, place, appKey, hasHistory) {
  const kv = cluster.name === undefined ? "kv" : `kv --cluster-id ${word(encode(cluster.name))}`;
  const stored = typed(place.key ?? "");
  const key = appKey === undefined ? stored : encode(appKey);
  const grain = [word(typed(place.type ?? "")), word(key)];
  const state = place.name === undefined ? grain : [...grain, word(encode(place.name))];
  const options = Object.entries({ provider: place.provider, service: place.service }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, word(encode(value))],
  );
  // With the option, the command stays right if somebody changes its key from 9 to 10.
  if (appKey !== undefined) options.unshift("--app-keys");

  /** @param {string} verb @param {string[]} words */
  function line(verb, words) {
    const text = [kv, "state", verb, ...words, ...options].join(" ");
    // A browser has a clipboard only with HTTPS or on loopback. Elsewhere a click selects the command.
    const copy = navigator.clipboard && button("Copy", () => navigator.clipboard.writeText(text), `state ${verb}`);
    return row(copy, h("code", {}, text));
  }

  return h(
    "details",
    { class: "commands" },
    h("summary", {}, "Commands for kv"),
    line("get", state),
    hasHistory && line("history", state),
    line("del", state),
    hasHistory && line("erase-history", grain),
    quiet("Put this cluster's --gateways and your other options directly after kv."),
  );
}

// What takes up the space: the largest prefixes, and the parts of each silo's directory.

import { NO_ANSWER, Problem, lately } from "./api.js";
import { h } from "./dom.js";
import { bytesOf, date, show, size, typed } from "./format.js";
import { card, code, input, link, notice, quiet, search, table } from "./parts.js";

/** @typedef {import("./dom.js").Child} Child */

const REPEAT_MILLISECONDS = 10000;
const NODES_PER_TABLE = 6;

/** @param {Cluster} _ @param {Place} place */
export function space(_, place) {
  const prefix = typed(place.prefix ?? "");
  /** @type {{answer?: Usage, failure?: Error}} */
  const { answer, failure } = lately("usage", { prefixBase64: btoa(prefix) }, REPEAT_MILLISECONDS);
  // The server continues a measurement that outlasts the request, and the next request gets it.
  const isLate = failure instanceof Problem && failure.status === NO_ANSWER;
  return [
    answer &&
      answer.missing.length > 0 &&
      notice("warning", `The figures lack ${answer.missing.join(", ")}, which did not answer.`),
    answer && answer.nodes.length > 0 && directories(answer),
    card(
      "Largest prefixes",
      search("space", {}, "Measure", input("Prefix (\\xHH is a byte)", "prefix", place.prefix)),
      answer ? prefixes(answer, prefix) : failure && !isLate ? notice("failure", failure.message) : quiet("Measuring…"),
    ),
  ];
}

/** @param {Usage} usage @param {string} given */
function prefixes(usage, given) {
  /** @type {{name: Child, keys?: number, bytes: number}[]} */
  const rows = usage.prefixes.map((one) => {
    const prefix = bytesOf(one, "prefix");
    const name =
      prefix === given
        ? link("Keys without a further / or :", "data", { show: "keys", prefix: show(prefix) })
        : link(code(prefix), "space", { prefix: show(prefix) });
    return { ...one, name };
  });
  if (usage.otherKeys > 0) rows.push({ name: "Smaller prefixes", keys: usage.otherKeys, bytes: usage.otherBytes });
  if (usage.unreadBytes > 0) rows.push({ name: "Not read in time; kv du reads longer", bytes: usage.unreadBytes });
  return [
    table(
      "Largest prefixes",
      rows,
      {
        Prefix: (one) => one.name,
        Keys: (one) => one.keys?.toLocaleString("en"),
        Size: (one) => size(one.bytes),
        Share: (one) => h("progress", { value: one.bytes, max: usage.bytes, "aria-label": "Share" }),
      },
      "No key begins so.",
    ),
    quiet(`${size(usage.bytes)} of keys and values, without their replicas, at ${date(usage.time)}.`),
  ];
}

/** @param {Usage} usage */
function directories({ bytes, data, nodes }) {
  const total = (/** @type {number} */ sum) => h("strong", {}, size(sum));
  const names = [...nodes[0].parts.map((part) => part.name), "total"];
  const tables = [];
  for (let first = 0; first < nodes.length; first += NODES_PER_TABLE) {
    /** @type {[string, (position: number) => Child][]} */
    const cells = [
      ["Part", (position) => names[position]],
      [
        "Data",
        (position) => (position === names.length - 1 ? total(bytes) : data[position] && size(data[position].bytes)),
      ],
    ];
    for (const { node, bytes, parts } of nodes.slice(first, first + NODES_PER_TABLE))
      cells.push([node, (position) => (parts[position] ? size(parts[position].bytes) : total(bytes))]);
    tables.push(table(`Directories from ${nodes[first].node}`, [...names.keys()], cells, ""));
  }
  return card(
    "Store directories",
    tables,
    quiet(
      "“Data” is the size of the keys and values. A silo's files can be smaller, because they are compressed and " +
        "recent writes are only in the log. Each kind of data then gets its share of them, which is an estimate. " +
        "The store reuses or frees “spare log” and “reclaimable” by itself.",
    ),
  );
}

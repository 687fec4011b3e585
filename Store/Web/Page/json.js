// Reads and changes a state's JSON as text. JSON.parse would round large numbers, and reorder members.

/**
 * @typedef {object} Value
 * @property {"object" | "array" | "leaf"} kind
 * @property {number} start
 * @property {number} end
 * @property {string} token A leaf as it is written.
 * @property {string} path As the member $exact writes it.
 * @property {Member[]} members An array's are named by their positions.
 */

/** @typedef {{name: string, start: number, value: Value}} Member */

/** A member as the application sees it. One that $defaults names has no value, but words for it.
 * @typedef {{name: string, owner: Value, value?: Value, implied?: string}} Entry */

/** @typedef {{text: string, root: Value, byId: Map<string, Value>, exact: string[]}} State */

/** The format allows more, but a browser's stack may not. */
const MOST_DEPTH = 400;

/** Versions up to 0.4.0 did not store which of these a member is. */
export const ANY_DEFAULT = "0, false or null";

/** @param {Value | undefined} value @returns {string | undefined} */
export const textOf = (value) => (value?.token.startsWith('"') ? JSON.parse(value.token) : undefined);

/** @param {Value} value @param {string} name */
const memberOf = (value, name) => value.members.find((member) => member.name === name);

/** Only the first members can be $id, $ref and $type. A later one is the key of a dictionary.
 * @param {Value} value @param {string} name */
export function headOf(value, name) {
  const [first, second] = value.kind === "object" ? value.members : [];
  const member = name === "$type" && first?.name === "$id" ? second : first;
  return member?.name === name ? textOf(member.value) : undefined;
}

/** @param {string} text Well-formed JSON. @returns {State | undefined} Nothing if it is nested too deeply. */
export function parse(text) {
  /** @type {Value[]} */
  const open = [];
  const byId = new Map();
  /** @type {Value | undefined} */
  let root;
  /** @type {{name: string, start: number} | undefined} */
  let label;
  for (const { 0: token, index: start } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s{}[\],:"]+/g)) {
    const owner = open.at(-1);
    if (owner && (token === "}" || token === "]")) {
      owner.end = start + 1;
      if (headOf(owner, "$id") !== undefined) byId.set(headOf(owner, "$id"), owner);
      open.pop();
    } else if (owner?.kind === "object" && !label) {
      label = { name: JSON.parse(token), start };
    } else {
      const kind = token === "{" ? "object" : token === "[" ? "array" : "leaf";
      label ??= { name: `${owner?.members.length}`, start };
      const path = owner ? `${owner.path}/${label.name}` : "";
      /** @type {Value} */
      const value = { kind, start, end: start + token.length, token: kind === "leaf" ? token : "", path, members: [] };
      owner?.members.push({ ...label, value });
      root ??= value;
      label = undefined;
      if (kind !== "leaf" && open.push(value) > MOST_DEPTH) return undefined;
    }
  }
  if (!root) return undefined;
  const exact = memberOf(root, "$exact")?.value.members.flatMap((one) => textOf(one.value.members[0]?.value) ?? []);
  return { text, root, byId, exact: exact ?? [] };
}

/** The items of a list or an array. @param {Value} value */
export function itemsOf(value) {
  const list = value.kind === "array" ? value : headOf(value, "$type") && memberOf(value, "$values")?.value;
  return list && list.kind === "array" ? list : undefined;
}

/** The value inside the wrapper of bytes, of a JsonElement or of Orleans' binary format. @param {Value} value */
export const wrappedIn = (value) =>
  (headOf(value, "$type") === "$binary" ? (memberOf(value, "$json") ?? memberOf(value, "$value"))?.value : undefined) ??
  (headOf(value, "$type") && value.members.length === 2 ? memberOf(value, "$value")?.value : undefined);

/** @param {Value} value */
export const isDictionary = (value) =>
  /^[^[,]*(Dictionary|SortedList|Hashtable)(`2|,)/.test(headOf(value, "$type") ?? "");

/** The keys and values of a dictionary whose keys cannot be names. @param {Value} value */
export const pairsOf = (value) => memberOf(value, "$pairs")?.value.members;

/** Lists the members, items or pairs of a value, without those that only serve the format.
 * @param {Value} owner @returns {Entry[]} */
export function entriesOf(owner) {
  const list = itemsOf(owner);
  if (list) return list.members.map(({ name, value }) => ({ name, owner: list, value }));
  const type = headOf(owner, "$type");
  const head = Number(headOf(owner, "$id") !== undefined) + Number(type !== undefined);
  const hasAnyNames = isDictionary(owner);
  return owner.members.slice(head).flatMap(({ name, value }) => {
    const isExact = name === "$exact" && owner.path === "" && value.kind === "array";
    if (name === "$pairs" && value.kind === "array") {
      return value.members.map((one, position) => ({
        name: `${position % 2 ? "value" : "key"} ${position >> 1}`,
        owner: value,
        value: one.value,
      }));
    }
    if (hasAnyNames && !isExact) return [{ name, owner, value }];
    if (name === "$defaults" && textOf(value) !== undefined) {
      const names = (textOf(value) ?? "").split(",");
      const nulls = names.indexOf("$null");
      return names.flatMap((one, position) => {
        const implied = nulls < 0 ? ANY_DEFAULT : position < nulls ? "0 or false" : "null";
        const isShown = one && position !== nulls && !memberOf(owner, one);
        return isShown ? [/** @type {Entry} */ ({ name: one, owner, implied })] : [];
      });
    }
    return name.startsWith("$exact:") || isExact ? [] : [{ name, owner, value }];
  });
}

/** An edit there would void an entry of $exact, and so change more than the edited value.
 * @param {State} state @param {Entry} entry */
export const isInsideExact = (state, entry) =>
  state.exact.some((path) => `${entry.owner.path}/`.startsWith(`${path}/`));

/** The paths whose entries of $exact an edit voids. @param {State} before @param {State} after */
export function voidedBy(before, after) {
  /** @param {Value} value @param {string} path @returns {Value | undefined} */
  const find = (value, path) =>
    value.path === path
      ? value
      : value.members
          .filter((one) => `${path}/`.startsWith(`${one.value.path}/`))
          .map((one) => find(one.value, path))
          .find(Boolean);
  /** @param {Value | undefined} value @returns {unknown} */
  const tokens = (value) =>
    value && [value.kind, value.token, value.members.map((one) => [one.name, tokens(one.value)])];
  const contentAt = (/** @type {State} */ state, /** @type {string} */ path) =>
    JSON.stringify(tokens(find(state.root, path)));
  return [...new Set(before.exact)].filter((path) => contentAt(before, path) !== contentAt(after, path));
}

/** Gives one member another value, and leaves all other text as it is. The silo adds a member to $defaults, because
 * only the class tells which value is its default.
 * @param {State} state @param {Entry} entry @param {string} json */
export function withValue({ text }, { name, owner, value }, json) {
  if (value) return text.slice(0, value.start) + json + text.slice(value.end);
  const defaults = /** @type {Member} */ (memberOf(owner, "$defaults"));
  const others = (textOf(defaults.value) ?? "").split(",").filter((one) => one !== name);
  // Without a silo that knows the class, these must stay listed, or the member would get its initial value.
  const listed = /^(null|false|0)$/.test(json) ? [...others, name] : others;
  const rest = listed.length > 0 ? `,"$defaults":${JSON.stringify(listed.join(","))}` : "";
  return `${text.slice(0, defaults.start)}${JSON.stringify(name)}:${json}${rest}${text.slice(defaults.value.end)}`;
}

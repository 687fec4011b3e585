// Calls the HTTP API.

/** @typedef {Record<string, string | number | boolean | null | undefined>} Query */

/** The server has answered with a problem. */
export class Problem extends Error {
  /** Whether an application's policy has refused the caller, so that signing in there may help. */
  isOfApplication = false;

  /** @param {number} status @param {string} detail @param {boolean} isUnknown Whether a change may have been made. */
  constructor(status, detail, isUnknown = false) {
    super(detail);
    this.status = status;
    this.isUnknown = isUnknown;
  }
}

/** The status of a problem that stands for no answer. */
export const NO_ANSWER = 0;

const READ_MILLISECONDS = 15000;
const LATELY_MILLISECONDS = 5000;
const MOST_ANSWERS = 500;
const TOKEN = `token ${location.pathname}`;

/** The token lives as long as the browser's tab. @param {string} token Empty to use none. */
export function useToken(token) {
  if (token) sessionStorage.setItem(TOKEN, token);
  else sessionStorage.removeItem(TOKEN);
}

export const hasToken = () => sessionStorage.getItem(TOKEN) !== null;

/** @param {Problem} problem */
const ofApplication = (problem) => Object.assign(problem, { isOfApplication: true });

/** @param {Query} query */
export function queryText(query) {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null);
  return given.length === 0 ? "" : `?${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}`;
}

/** An application's policy refuses without a text. @param {number} status @param {string | null} token */
function refusalOf(status, token) {
  if (status === 403) return "You are signed in, but lack the right for this. Use another token or account.";
  return token ? "The token was not accepted. It may be wrong, or have expired." : "This needs a token or a sign-in.";
}

/** @param {string} path @param {Query} query @param {RequestInit} options */
export async function send(path, query = {}, options = {}) {
  const token = sessionStorage.getItem(TOKEN);
  const changes = options.method !== undefined;
  let response;
  try {
    response = await fetch(`v1/${path}${queryText(query)}`, {
      signal: changes ? null : AbortSignal.timeout(READ_MILLISECONDS),
      ...options,
      redirect: "manual",
      headers: { ...(token ? { Authorization: `Bearer ${token}` } : {}), ...options.headers },
    });
  } catch {
    throw new Problem(NO_ANSWER, "The server does not answer.", changes);
  }
  if (response.ok || response.status === 304) return response;
  // An application with cookies sends a caller to its sign-in page.
  if (response.type === "opaqueredirect")
    throw ofApplication(new Problem(401, "Sign in to the application, as somebody who has access to the store."));
  const problem = await response.json().catch(() => ({}));
  const isRefused = response.status === 401 || response.status === 403;
  if (isRefused && problem.detail === undefined)
    throw ofApplication(new Problem(response.status, refusalOf(response.status, token)));
  throw new Problem(
    response.status,
    problem.detail ?? `The server has answered ${response.status}.`,
    changes && !isRefused && problem.outcome !== "not-written",
  );
}

/** @param {string} path @param {Query} query @returns {Promise<any>} */
export async function get(path, query = {}) {
  return (await send(path, query)).json();
}

/** @type {Map<string, {answer?: any, failure?: Error, dueAt: number}>} */
const answers = new Map();

/** The last answer to a request that may be slow, so that no view waits for it. It is repeated while a view asks.
 * @param {string} path @param {Query} query @returns {{answer?: any, failure?: Error}} */
export function lately(path, query = {}, milliseconds = LATELY_MILLISECONDS) {
  const id = path + queryText(query);
  const last = answers.get(id);
  if (last && Date.now() < last.dueAt) return last;
  if (answers.size > MOST_ANSWERS) answers.clear();
  answers.set(id, { ...last, dueAt: Number.POSITIVE_INFINITY });
  get(path, query)
    .then(
      (answer) => answers.set(id, { answer, dueAt: Date.now() + milliseconds }),
      (failure) => answers.set(id, { failure, dueAt: Date.now() + 2 * LATELY_MILLISECONDS }),
    )
    .then(() => last || dispatchEvent(new Event("refresh")));
  return last ?? {};
}

/** @param {string} path @param {Query} query @param {object} body @returns {Promise<any>} */
export async function post(path, query, body) {
  const options = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  return (await send(path, query, options)).json();
}

/** Follows a watch until it ends. An EventSource could not send the token.
 * @param {Query} query @param {string | undefined} lastId @param {AbortSignal} signal
 * @returns {AsyncGenerator<{id?: string, event: string, data: any}>} */
export async function* watch(query, lastId, signal) {
  const response = await send("watch", query, { signal, headers: lastId ? { "Last-Event-ID": lastId } : {} });
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", read = await reader.read(); !read.done; read = await reader.read()) {
    const blocks = (rest + read.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const fields = Object.fromEntries(
        block.split("\n").map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 2)]),
      );
      if (fields.event) yield { id: fields.id, event: fields.event, data: JSON.parse(fields.data) };
    }
  }
}

/** @param {number} milliseconds */
export function pause(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

// Reads a key or a state with its version, and changes it only if it still has that version.

import { Problem, send } from "./api.js";
import { h } from "./dom.js";

/** @typedef {import("./api.js").Query} Query */

/** @typedef {{version: string, content: Blob, secondsLeft?: number}} Stored */

/** @type {{id: string, stored: Stored} | undefined} */
let lastRead;

/** A proxy that compresses may have made the tag weak. @param {Response} response */
const versionOf = (response) => /\d+/.exec(response.headers.get("ETag") ?? "")?.[0] ?? "";

/** Downloads the content only if it has changed.
 * @param {"kv" | "state"} path @param {Query} query @returns {Promise<Stored>} */
export async function read(path, query) {
  const id = JSON.stringify([path, query]);
  const known = lastRead?.id === id ? lastRead.stored : undefined;
  const response = await send(path, query, { headers: known ? { "If-None-Match": `"${known.version}"` } : {} });
  const left = response.headers.get("Time-To-Live");
  const { version, content } =
    known && response.status === 304 ? known : { version: versionOf(response), content: await response.blob() };
  lastRead = { id, stored: { version, content, secondsLeft: left === null ? undefined : Number(left) } };
  return lastRead.stored;
}

/** The changes of one dialog. Each is based on the dialog's last one, or on what a conflict has found. */
export class Edit {
  /** Whether somebody else's change has become the base. */
  isRebased = false;

  /** @param {"kv" | "state"} path @param {Query} query @param {Stored | undefined} base Missing once it is deleted. */
  constructor(path, query, base) {
    this.path = path;
    this.query = query;
    this.base = base;
  }

  get condition() {
    return this.base ? `unless it has changed since version ${this.base.version}` : "unless it exists";
  }

  /** Shows what the next change would overwrite. @param {(content: Blob) => Promise<string>} describe */
  async warning(describe) {
    if (!this.isRebased) return undefined;
    if (!this.base) return " It has expired, or somebody else has deleted it.";
    const text = await describe(this.base.content);
    return [" Somebody else has changed it to:", h("code", { class: "present", tabindex: 0 }, text)];
  }

  /** @param {Blob | undefined} content Nothing to delete it. @param {Query} options */
  async save(content, options = {}) {
    /** @type {Record<string, string>} */
    const headers = this.base ? { "If-Match": `"${this.base.version}"` } : { "If-None-Match": "*" };
    const request = { method: content ? "PUT" : "DELETE", body: content, headers };
    try {
      const response = await send(this.path, { ...this.query, ...options }, request);
      const secondsLeft = options.keepTtl ? this.base?.secondsLeft : Number(options.ttl) || undefined;
      this.base = content && { version: versionOf(response), content, secondsLeft };
      this.isRebased = false;
      return "Done.";
    } catch (failure) {
      if (!(failure instanceof Problem) || failure.status !== 412) throw failure;
      const what = this.base || this.isRebased ? "It has changed meanwhile" : "It exists already";
      this.base = await read(this.path, this.query).catch((missing) => {
        if (missing instanceof Problem && missing.status === 404) return undefined;
        throw missing;
      });
      this.isRebased = true;
      throw new Problem(412, `${what}, so nothing was written. Review to see the change, and go on.`);
    }
  }
}

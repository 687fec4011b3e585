// The examples of docs/use/http.md, with the types that openapi-typescript generates. GeneratedClientTests builds this.
import createClient from "openapi-fetch";
import type { components, paths } from "./api.js";

declare const process: { argv: string[] };

const store = createClient<paths>({ baseUrl: process.argv[2] });
const path = { key: "jobs/7" };
const query = { keyBase64: "am9icy8A/w==" };

// openapi-fetch sends every body as JSON unless it is told otherwise.
const bytes = (body: string) => ({ body, bodySerializer: (same: string) => same });

function dataOf<T>(answer: { data?: T; response: Response }): T {
  if (!answer.response.ok) throw new Error(`${answer.response.url}: ${answer.response.status}`);
  return answer.data as T;
}

function refused({ error }: { error?: components["schemas"]["Problem"] }) {
  console.log(`${error?.status} ${error?.code} ${error?.outcome}`);
}

dataOf(await store.PUT("/v1/kv/{key}", { params: { path }, ...bytes("open") }));
const read = await store.GET("/v1/kv/{key}", { params: { path }, parseAs: "text" });
const tag = read.response.headers.get("ETag") ?? "";
console.log(`read ${dataOf(read)}`);
dataOf(await store.HEAD("/v1/kv/{key}", { params: { path, header: { "If-Match": tag } } }));
const ifMissing = { path, query: { ttl: 60 }, header: { "If-None-Match": "*" } };
refused(await store.PUT("/v1/kv/{key}", { params: ifMissing, ...bytes("taken") }));

dataOf(await store.PUT("/v1/kv", { params: { query }, ...bytes("odd") }));
const { rows } = dataOf(await store.GET("/v1/scan", { params: { query: { prefix: "jobs/", reverse: false } } }));
console.log(`scan ${rows.map((row) => `${row.key ?? row.keyBase64}=${row.value}`).join(" ")}`);
console.log(`version ${tag === `"${rows.at(-1)?.version}"` ? "matches" : "differs"}`);
dataOf(await store.DELETE("/v1/kv", { params: { query } }));

const body = {
  conditions: [{ key: "jobs/7", value: "open" }],
  writes: [
    { key: "jobs/7", value: "taken" },
    { key: "workers/me", value: "7", ttl: 60 },
  ],
};
console.log(`committed ${dataOf(await store.POST("/v1/txn", { body })).versions.length}`);
refused(await store.POST("/v1/txn", { body }));

const watch = dataOf(await store.GET("/v1/watch", { params: { query: { prefix: "jobs/" } }, parseAs: "stream" }));
const events = (watch as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
let text = "";
while (!/event: .*\n/.test(text)) text += (await events.read()).value;
console.log(text.match(/event: .*/)?.[0]);
await events.cancel();

const split = await store.POST("/v1/actions/split", { params: { query: { dryRun: true } }, body: { key: "jobs/" } });
console.log(`split ${dataOf(split).status}`);
const { nodes } = dataOf(await store.GET("/v1/cluster"));
console.log(`nodes ${nodes.filter((node) => node.health?.diskFreeBytes).length}`);
console.log(`groups ${dataOf(await store.GET("/v1/groups", { params: { query: { limit: 2 } } })).rows.length}`);
const activity = await store.GET("/v1/activity", { params: { query: { since: 2 ** 40, keys: true } } });
console.log(`slices of ${dataOf(activity).sliceMilliseconds}`);
const metrics = dataOf(await store.GET("/metrics", { parseAs: "text" }));
console.log(`metrics ${metrics.includes("raft_led_groups") ? "show" : "lack"}`);

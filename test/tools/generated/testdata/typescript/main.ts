// This program uses the output of openapi-typescript, which the test puts beside it. Its argument is the URL of a node.
import assert from "node:assert";
import createClient from "openapi-fetch";
import type { components, paths } from "./lockd.js";

type Schemas = components["schemas"];

const client = createClient<paths>({ baseUrl: process.argv[2] });

async function must<T>(request: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await request;
  assert(data, JSON.stringify(error));
  return data;
}

async function useReference(): Promise<void> {
  const ref = "prod/db";
  const held = await must(client.POST("/v1/locks/acquire", { body: { ref, run_id: "first", ttl: "1m" } }));
  assert(held.result === "acquired" && held.session);
  const token: number = held.locks[0].token;
  console.log(`${held.result} ${held.locks[0].ref} with token ${token}`);

  const second: Schemas["LockAcquire"] = { refs: [{ ref, mode: "shared" }], run_id: "second", ttl: "1m" };
  const { error } = await client.POST("/v1/locks/acquire", { body: second });
  console.log(`refused: ${error?.code} by ${error?.conflicts?.[0].holders[0].run_id}`);
  const body = { ...second, wait: "1m", poll: "0s" };
  const queued = await must(client.POST("/v1/locks/acquire", { body }));
  assert(queued.result === "queued");
  console.log(`${queued.result} at position ${queued.position}`);

  const kept = await must(client.POST("/v1/sessions/{id}/keepalive", { params: { path: { id: held.session } } }));
  const checked = await must(client.POST("/v1/check", { body: { ref, token } }));
  console.log(`lost ${kept.lost}, valid ${checked.valid}`);
  const lock = await must(client.GET("/v1/locks/{ref}", { params: { path: { ref } } }));
  console.log(`${lock.ref} has ${lock.holders.length} holder and ${lock.waiters.length} waiter`);

  const released = await must(client.POST("/v1/locks/release", { body: { ref, run_id: "first", token } }));
  console.log(`${released.result} ${released.refs[0]}`);
  const granted = await must(client.POST("/v1/locks/acquire", { body }));
  assert(granted.result === "acquired");
  console.log(`the waiter has token ${granted.locks[0].token}`);
}

async function useKey(): Promise<void> {
  const info: Schemas["ClientInfo"] = { name: "generated" };
  const { id } = await must(client.POST("/v1/sessions", { body: { ttl: "1m", client: info } }));
  const body: Schemas["KeyAcquire"] = { key: "jobs", run_id: "third", limit: 2, session: id, seq: 1 };
  const held = await must(client.POST("/v1/keys/acquire", { body }));
  assert(held.result === "acquired");
  console.log(`${held.result} the key ${held.key} in slot ${held.slot}`);
  const closed = await must(client.DELETE("/v1/sessions/{id}", { params: { path: { id } } }));
  console.log(`closing released ${closed.released}`);
}

// Each condition alone matches two of the resources.
async function listResources(): Promise<void> {
  for (const [ref, os, rack] of [["lab/a", "android", "3"], ["lab/b", "android", "4"], ["lab/c", "ios", "4"]]) {
    await must(client.POST("/v1/resources/set", { body: { ref, labels: { os, rack } } }));
  }
  const query = { where: ["os=android", "rack!=3"] };
  const { resources } = await must(client.GET("/v1/resources", { params: { query } }));
  for (const { ref } of resources) console.log(`two conditions match ${ref}`);
}

// A request of a stream needs no method, and takes any body.
export const streamed: Schemas["StreamRequest"] = { id: 1, path: "/v1/sessions", body: { ttl: "1m" } };

await useReference();
await useKey();
await listResources();
console.log(`the leader is ${(await must(client.GET("/v1/status"))).leader?.id}`);

// Sends requests to OFF_ADDR, a host name whose machine is off, and prints "ok" once each has given up its dial.
// Nothing else limits them: the kernel dials for two minutes.
import assert from "node:assert/strict";

/** @type {(file: string) => Promise<any>} */
const internal = (file) => import(new URL(file, import.meta.resolve("lockd")));
const { Attempt } = await internal("attempt.js");
const { startRequest } = await internal("connections.js");
const { resolveHost } = await internal("lookups.js");
const { Transport } = await internal("transport.js");

const address = process.env.OFF_ADDR;
const transport = new Transport((method, url, headers, pool) => startRequest(pool, url, { method, headers }));
const request = { method: "GET", path: "/v1/leader", pool: "commands", dialMs: 100 };
const keepAlive = setInterval(() => {}, 1000);

await assert.rejects(transport.send(new Attempt(address, request)), /no answer/);
await resolveHost(new URL(address).hostname); // so that the next connection finds a recent result
await assert.rejects(transport.send(new Attempt(address, request)), /no answer/);
clearInterval(keepAlive);
console.log("ok");

// Runs the case that the first argument names, and prints "ok". A case that needs a fault prints
// "ready", and the test responds with a line once it has caused the fault.
import assert from "node:assert/strict";
import { once } from "node:events";
import { open, openSync, readdirSync, readlinkSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import * as esm from "lockd";
import { startRelay } from "./relay.mjs";

const { Client, LockLost, Refused } = esm;
const LONG = { ttlMs: 300_000 };

/** @returns {Promise<void>} */
async function awaitFault() {
  console.log("ready");
  await once(process.stdin, "data");
}

/** @returns {number} how many sockets and spare files the process has open */
function countFiles() {
  return readdirSync("/proc/self/fd").filter((fd) => {
    try {
      return /^socket:|^\/dev\/null$/.test(readlinkSync(`/proc/self/fd/${fd}`));
    } catch {
      return false; // the directory's own descriptor
    }
  }).length;
}

/** @type {Record<string, () => Promise<void>>} */
const cases = {
  async bothForms() {
    const cjs = createRequire(import.meta.url)("lockd");
    assert.deepEqual(Object.keys(cjs).sort(), Object.keys(esm));
    for (const [one, other] of [[esm, cjs], [cjs, esm]]) {
      const first = await new one.Client(LONG).lock("prod/db");
      const error = await new one.Client(LONG).lock("prod/db", { waitMs: 0 }).catch((error) => error);
      assert(error instanceof other.Refused && error instanceof other.LockdError);
      assert(!(error instanceof other.LockLost) && !(error instanceof class extends other.Refused {}));
      assert(!(null instanceof other.Refused) && !(new Error() instanceof other.LockdError));
      await first.release();
      assert.throws(() => first.token, other.LockLost);
    }
  },

  async cleanUpByHand() {
    const lock = await new Client(LONG).lock("prod/db");
    await lock.release();
    await lock[Symbol.asyncDispose]();
    await lock[Symbol.asyncDispose]();
  },

  async missingAwait() {
    const client = new Client(LONG);
    assert.throws(() => client.lock("prod/db")[Symbol.asyncDispose], /an await is missing/);
    await assert.rejects(client.lock("prod/db", async () => {}), /options of lock must be an object/);
    await assert.rejects(client.lock("prod/db", AbortSignal.abort()), /options of lock must be an object/);
    await assert.rejects(client.lockKey("k", { any: 1 }), /any belongs to lock/);
    assert.throws(() => new Client({ credentials: { token: "secret" } }), ({ message }) => !/secret/.test(message));
    await (await client.lock("prod/db", { waitMs: 0 })).release();
  },

  // These are the steps of Node.js's own `using`. bundled.mts has the compiled one.
  async plainUsing() {
    const client = new Client(LONG);
    assert.throws(() => client.lock("prod/db")[Symbol.dispose], /an await is missing/);
    const lock = await client.lock("prod/db", { waitMs: 10_000 });
    const [dispose, warned] = [lock[Symbol.dispose], once(process, "warning")];
    lock.check();
    dispose.call(lock);
    assert.match((await warned)[0].message, /await using/);
    const next = await client.lock("prod/db", { waitMs: 10_000 });
    await client.close();
    assert.throws(() => next[Symbol.dispose](), LockLost);
  },

  async closeBesideBlocks() {
    const [client, observer] = [new Client(LONG), new Client(LONG)];
    const counts = () => Promise.all(["plain", "using"].map(async (ref) => (await observer.holders(ref)).length));
    const [plain, using] = [await client.lock("plain"), await client.lock("using")];
    const dispose = using[Symbol.asyncDispose]; // as a native `await using` does
    await client.close();
    assert(plain.signal.aborted && using.signal.aborted);
    assert.deepEqual(await counts(), [0, 1]);
    await assert.rejects(dispose.call(using), LockLost);
    assert.deepEqual(await counts(), [0, 0]);
  },

  async closeInsideABlock() {
    const [client, observer] = [new Client(LONG), new Client(LONG)];
    const leading = client.withLock("leader", {}, async (lock) => {
      await client.close();
      assert(lock.signal.aborted);
      assert.equal((await observer.holders("leader")).length, 1);
    });
    await assert.rejects(leading, LockLost);
    assert.deepEqual(await observer.holders("leader"), []);
  },

  async closeBesideNestedBlocks() {
    const [client, observer, warned] = [new Client(LONG), new Client(LONG), once(process, "warning")];
    let closing;
    const leading = client.withLock("outer", {}, async () => {
      await assert.rejects(client.withLock("inner", {}, () => void (closing = client.close())), LockLost);
      await closing;
      assert.match((await warned)[0].message, /still held.*: outer$/);
      assert.deepEqual([(await observer.holders("outer")).length, await observer.holders("inner")], [1, []]);
    });
    await assert.rejects(leading, LockLost);
    assert.deepEqual(await observer.holders("outer"), []);
  },

  async inspection() {
    const pending = new Client(LONG).lock("prod/db");
    inspect(pending, { showHidden: true, getters: true });
    const lock = await pending;
    inspect(lock, { showHidden: true, getters: true });
    for (const key of Reflect.ownKeys(Object.getPrototypeOf(lock))) Reflect.get(lock, key);
    lock.check();
    await lock.release();
  },

  async extraKeys() {
    const warned = [];
    process.on("warning", ({ message }) => warned.push(message));
    const extra = { port: 80, name: "app", tls: true, region: "eu", password: "secret", constructor: 1 };
    const client = new Client({ ...LONG, ...extra });
    await (await client.lock("prod/db", { ...extra, job: 7 })).release();
    assert.deepEqual(warned.map((text) => /no option (\w+)/.exec(text)[1]), [...Object.keys(extra), "job"]);
    assert.doesNotMatch(warned.join(), /secret/);
    for (const key of ["wait", "wait_ms", "wiatMs", "waitMz", "shard", "timeout", "ttl", "exclusive", "mode", "limt"]) {
      await assert.rejects(client.lock("prod/db", { [key]: 0 }), new RegExp(`no option ${key};`));
    }
    for (const key of ["tll", "address", "credential", "timeout", "lockDelay", "waitMs", "endpoints"]) {
      assert.throws(() => new Client({ [key]: 5 }), Refused, key);
    }
  },

  async sharedWithLimit1() {
    const [client, warned] = [new Client(LONG), once(process, "warning")];
    const options = { shared: true, limit: 1, waitMs: 0 };
    await Promise.all([client.lock("prod/db", options), client.lock("prod/db", options)]);
    assert.match((await warned)[0].message, /ignores limit 1/);
  },

  // A node accepts a whole URL in place of a path, so a relay before it serves as a proxy.
  async streamThroughAProxy() {
    const { url, links } = await startRelay(process.env.NODE_URL);
    process.env.HTTP_PROXY = url;
    await new Client(LONG).withLock("prod/db", {}, async () => {
      const isStream = ({ sent }) => sent.startsWith(`GET ${process.env.LOCKD_ADDR}/v1/stream `);
      while (!links.some((link) => isStream(link) && link.received.includes('"alive"'))) await sleep(50);
    });
  },

  // The client ignores the responses to its keepalives here, so only a stream can report the break.
  async reportedBreak() {
    const { Session } = await import(new URL("session.js", import.meta.resolve("lockd")));
    Session.prototype.noteKeepalive = () => {};
    const lock = await new Client(LONG).lock("prod/db");
    const lost = once(lock.signal, "abort");
    await awaitFault();
    await lost;
  },

  async twoClusters() {
    const [here, there] = [new Client(LONG), new Client({ ...LONG, addresses: [process.env.OTHER] })];
    const kept = await here.lock("prod/db", { runId: "r" });
    await (await there.lock("prod/db", { runId: "r" })).release();
    await there.lock("prod/db");
    await assert.rejects(there.lock("prod/db", { runId: "r", signal: AbortSignal.timeout(1000) }));
    await kept.release();
  },

  async crowd() {
    const numbers = [...Array(1100).keys()];
    const gate = await new Client(LONG).lock("prod", { tree: true });
    const patient = { ...LONG, timeoutMs: 300_000 }; // on a busy machine, the last calls wait long for their turn
    const waiting = numbers.map((number) => new Client(patient).lock(`prod/${number % 2}`, { shared: true }));
    await awaitFault();
    await gate.release();
    const locks = await Promise.all(waiting);
    await Promise.all(locks.map((lock) => lock.release()));
  },

  async manyHolders() {
    const client = new Client(LONG);
    const locks = await Promise.all(Array.from({ length: 1001 }, () => client.lockKey("k", { limit: 1001 })));
    const tokens = (all) => all.map(({ token }) => token).sort();
    assert.deepEqual(tokens(await client.keyHolders("k")), tokens(locks));
  },

  async starved() {
    const lock = await new Client({ ttlMs: 6000 }).lock("prod/db");
    open(process.env.FIFO, () => {}); // blocks the only thread of the pool, which DNS needs
    await sleep(100);
    const exhaust = () => assert.throws(() => Array.from({ length: 256 }, () => openSync("/dev/null")), /EMFILE/);
    setInterval(exhaust, 5);
    await awaitFault();
    await sleep(7000);
    lock.check();
  },

  async waitAcrossFailover() {
    const client = new Client(LONG);
    await client.lock("prod/db", { reason: "first" });
    const began = performance.now();
    const refused = client.lock("prod/db", { waitMs: 10_000 }).catch((error) => error);
    await sleep(7000);
    await awaitFault();
    assert.match((await refused).message, /^occupied: prod\/db is held by .*: first$/);
    assert(performance.now() - began < 15_000, "the wait has begun again");
  },

  async closeLeavesNoFiles() {
    console.log("ready");
    const before = countFiles();
    const client = new Client({ ttlMs: 6000 });
    await client.lock("prod/db");
    await sleep(2500); // for the stream and a keepalive
    assert(countFiles() > before);
    await client[Symbol.asyncDispose]();
    while (countFiles() > before) await sleep(20);
  },

  async exit() {
    await new Client(LONG).lock("prod/db");
    console.log("ok");
    process.exit(0);
  },
};

await cases[process.argv[2]]();
console.log("ok");
process.stdin.destroy();

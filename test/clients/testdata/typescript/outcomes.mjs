// Checks what a node records for the ways in which work can stop. It runs the case that the first argument names, and
// prints "ok". LOCKD_ADDR is one node without authentication.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { PassThrough, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { Client, LockLost } from "lockd";

const LONG = { ttlMs: 300_000 };
/** With these options, a success blocks the name, a failure keeps the lock, and anything else frees it. */
const JOB = { waitMs: 0, minHoldMs: 3_600_000, untilSuccess: true, keepOnFailureMs: 600_000 };
const UNCLAIMED = "released without a claim of success";

const client = new Client(LONG);
const observer = new Client(LONG);
/** @type {string[]} */
const warnings = [];
process.on("warning", ({ message }) => warnings.push(message));

/** @type {(path: string, body?: object) => Promise<any>} */
async function askNode(path, body) {
  const post = body && { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(process.env.LOCKD_ADDR + path, post);
  assert(response.ok, `${path}: ${response.status}`);
  return response.json();
}

/** @type {(ref: string) => Promise<string | undefined>} */
const keptFailure = async (ref) => (await observer.holders(ref))[0]?.failure;

/** @type {(ref: string) => Promise<void>} */
const wantSuccess = (ref) => assert.rejects(observer.lock(ref, JOB), /min-hold/);

/** @type {() => Writable} */
const slowSink = () => new Writable({ write: (_chunk, _encoding, done) => setTimeout(done, 50) });

/** @type {Record<string, () => Promise<void>>} */
const cases = {
  async usingNeedsAClaim() {
    const run = async (ref, work) => {
      await using lock = await client.lock(ref, JOB);
      await work();
      await lock.succeed();
    };
    await run("good", () => {});
    await wantSuccess("good");
    assert.deepEqual(warnings, []);
    await assert.rejects(run("bad", () => assert.fail("no space")), /no space/);
    assert.equal(await keptFailure("bad"), UNCLAIMED);
    assert.equal(warnings.length, 1);
  },

  async firstReleaseInABlockDecides() {
    await client.withLock("released", JOB, (lock) => lock.release());
    assert.equal(await keptFailure("released"), UNCLAIMED);
    const cancel = new AbortController();
    await client.withLock("claimed", { ...JOB, signal: cancel.signal }, async (lock) => {
      cancel.abort();
      await lock.succeed();
      await lock.succeed();
    });
    await wantSuccess("claimed");
    assert.equal(warnings.length, 1);
  },

  async timeoutDuringABlock() {
    const cancel = new AbortController();
    const timeOut = () => cancel.abort(new DOMException("too late", "TimeoutError"));
    await client.withLock("job", { ...JOB, signal: cancel.signal }, timeOut);
    await wantSuccess("job");
  },

  async claimOfALostLockThrowsOnce() {
    const run = async () => {
      await using lock = await client.lock("job", JOB);
      const lost = assert.rejects(sleep(60_000, null, { signal: lock.signal }), { name: "AbortError" });
      await askNode("/v1/locks/break", { ref: "job", token: lock.token, reason: "test" });
      await lost;
      await lock.succeed().finally(() => lock.release().catch(assert.ifError));
    };
    await assert.rejects(run(), LockLost);
    assert.deepEqual(warnings, []);
  },

  async blockReturnsAfterClose() {
    await assert.rejects(client.withLock("job", JOB, () => void client.close()), LockLost);
    assert.equal(await keptFailure("job"), UNCLAIMED);
    assert.equal(warnings.length, 1);
  },

  // The hold of "job" is intact, but the lock as a whole is lost.
  async breakAfterClose() {
    const short = new Client({ ttlMs: 6000 });
    const running = short.withLock(["job", "broken"], { ...JOB, keepOnFailureMs: undefined }, async (lock) => {
      await short.close();
      await askNode("/v1/locks/break", { ref: "broken", token: lock.tokens.get("broken"), reason: "test" });
      await sleep(4000); // two keepalives
    });
    await assert.rejects(running, LockLost);
    assert.doesNotMatch(warnings.join(), /succeed/);
  },

  async missingAwaitRecordsNothing() {
    const pending = client.lock("job", JOB);
    await pending;
    assert.throws(() => pending[Symbol.asyncDispose], /an await is missing/);
    await (await observer.lock("job", { waitMs: 10_000 })).release();
    assert.deepEqual(warnings, []);
  },

  // The second argument says for how many seconds the block runs after the close.
  async blockOutlastsClose() {
    const short = new Client({ ttlMs: 4000 });
    const running = short.withLock("job", {}, async () => {
      await short.close();
      await sleep(Number(process.argv[3]) * 1000);
      await assert.rejects(observer.lock("job", { waitMs: 0 }), { code: "occupied" });
    });
    await assert.rejects(running, LockLost);
    assert.deepEqual(await observer.holders("job"), []);
  },

  async blockNeverEndsAfterClose() {
    const entered = Promise.withResolvers();
    void client.withLock("prod/db", JOB, () => new Promise(() => entered.resolve()));
    await entered.promise;
    await client.close();
    assert.equal((await observer.holders("prod/db")).length, 1);
  },

  async generatorFunctions() {
    await observer.lock("job"); // so a call that tried to lock would fail as occupied
    const generators = [function* () {}, async function* () {}, runInNewContext("(function* () {})")];
    for (const work of [...generators, ...generators.map((generator) => generator.bind(null))]) {
      await assert.rejects(client.withLock("job", JOB, work), { name: "TypeError", message: /generator function/ });
    }
  },

  async lazyResults() {
    let starts = 0;
    function* steps() {
      yield starts++;
    }
    async function* asyncSteps() {
      yield starts++;
    }
    const pending = () => [1, 2].map(async () => await sleep(50));
    const lazy = [
      [/a generator/, () => steps()],
      [/a generator/, async () => steps()],
      [/a generator/, () => [1].map(steps)],
      [/an iterator/, () => [1].values().map(() => starts++)],
      [/an async generator/, () => asyncSteps()],
      [/iterable/, () => ({ [Symbol.asyncIterator]: asyncSteps })],
      [/open stream/, () => Readable.from(steps())],
      [/open stream/, () => ReadableStream.from(asyncSteps())],
      [/open stream/, () => new PassThrough().pipe(slowSink())],
      [/open stream/, () => slowSink().end("unflushed")],
      [/still pending/, pending],
      [/still pending/, async () => [Promise.resolve(), ...pending()]],
      [/still pending/, () => [1, 2].map(pending)],
      [/still pending/, () => new Set(pending())],
      [/still pending/, () => new Map(pending().entries())],
      [/still pending/, (lock) => [1, 2].map(async () => await sleep(60_000, null, { signal: lock.signal }))],
      [/rejected promise/, () => [1, 2].map(async () => assert.fail("no space"))],
      [/thenable/, () => [{ then: () => starts++ }]],
    ];
    for (const [i, [message, work]] of lazy.entries()) {
      await assert.rejects(client.withLock(`job/${i}`, JOB, work), { name: "TypeError", message }, String(work));
      assert.equal(await keptFailure(`job/${i}`), "TypeError");
    }
    assert.equal(starts, 0);
  },

  async finishedResults() {
    const cycle = [];
    cycle.push(cycle);
    const [source, sink, webStream] = [Readable.from(["a"]), slowSink(), ReadableStream.from([1])];
    await pipeline(source, sink);
    await Array.fromAsync(webStream);
    const finished = [
      undefined, null, 0, "text", [1, [2]], new Map([[1, {}]]), new Set([1]), Buffer.from("a"), cycle, () => {},
      { next() {} }, { readable: true, writable: true }, new URLSearchParams("a=1"), source, sink, webStream,
      [Promise.resolve(1)], runInNewContext("[Promise.resolve(1)]"), await Promise.allSettled([Promise.reject(1)]),
    ];
    for (const [i, value] of finished.entries()) {
      assert.equal(await client.withLock(`job/${i}`, JOB, () => value), value);
      await wantSuccess(`job/${i}`);
    }
    const all = () => Promise.all([1, 2].map((item) => sleep(10, item)));
    assert.deepEqual(await client.withLock("all", JOB, all), [1, 2]);
  },

  // A handler such as `() => response.json(...)` of Express returns the response.
  async endedResponse() {
    const blocks = [];
    await using server = createServer((_request, response) => {
      blocks.push(client.withLock("job", JOB, () => response.end("done")));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    await (await fetch(`http://127.0.0.1:${server.address().port}`)).text();
    await Promise.all(blocks);
    await wantSuccess("job");
  },
};

await cases[process.argv[2]]();
console.log("ok");

// Checks the client against clients/DESIGN.md. It runs the case that the first argument names, and prints "ok".
// LOCKD_ADDR is one node, and LOCKD_CREDENTIALS contains the credentials of its admin.
import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { createRequire } from "node:module";
import { text as readAll } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LockdError, LockLost, startTestNode, Unavailable } from "lockd";
import { fragmentMessages, hasPong, isStream, startRelay } from "./relay.mjs";

const { LOCKD_ADDR: NODE, LOCKD_CREDENTIALS: ADMIN, SCRATCH_FILE } = process.env;
const LONG = { ttlMs: 300_000 };
/** More calls than get a connection each. */
const CROWD = 40;

/** @type {(method: string, path: string, body?: object) => Promise<any>} */
async function asAdmin(method, path, body) {
  const headers = { Authorization: `Bearer ${JSON.parse(ADMIN).token}`, "Content-Type": "application/json" };
  const [response] = await once(request(NODE + path, { method, headers }).end(JSON.stringify(body)), "response");
  const text = await readAll(response);
  assert(response.statusCode < 300, text);
  return JSON.parse(text);
}

/**
 * Polls sparingly. The relay shares the event loop, and would be slow to accept connections on a busy machine.
 * @type {(isDone: () => unknown) => Promise<void>}
 */
async function until(isDone) {
  for (let pauseMs = 10; !(await isDone()); pauseMs = Math.min(2 * pauseMs, 500)) await sleep(pauseMs);
}

/** @type {<T>(count: number, call: (i: number) => Promise<T>) => Promise<T[]>} */
const times = (count, call) => Promise.all(Array.from({ length: count }, (_, i) => call(i)));

/** @type {(client: Client) => Promise<Promise<import("lockd").Lock>[]>} */
async function queueCrowd(client) {
  const calls = [];
  while (calls.length < CROWD) {
    for (let i = 0; i < 4; i++) calls.push(client.lock("a", { shared: true }));
    await until(async () => (await asAdmin("GET", "/v1/locks?ref=a")).waiter_count === calls.length);
  }
  return calls;
}

/** @type {(onLink?: (link: import("./relay.mjs").Link) => void, options?: object) => Promise<any>} */
async function relayedClient(onLink, options) {
  const { url, links } = await startRelay(NODE, onLink);
  return { client: new Client({ ...LONG, addresses: [url], ...options }), links };
}

/**
 * Takes a lock, and returns the connection of its first stream. edit changes the node's response to the handshake.
 * @type {(edit: (response: string) => string) => Promise<import("./relay.mjs").Link>}
 */
async function firstStream(edit) {
  const isUpgrade = (text) => text.startsWith("HTTP/1.1 101");
  const { client, links } = await relayedClient((link) => {
    link.deliver = (chunk) => {
      const text = chunk.toString("latin1");
      link.client.write(isUpgrade(text) ? edit(text) : text, "latin1");
    };
  });
  await client.lock("a");
  await until(() => links.some(({ received }) => isUpgrade(received)));
  return links.find(({ received }) => isUpgrade(received));
}

/** A client that takes silence for a slow disk waits 30 s, and so fails with this option. */
const IMPATIENT = { timeoutMs: 25_000 };

/** @type {Record<string, () => Promise<void>>} */
const cases = {
  async freesLocks() {
    const [client, { signal }] = [new Client(LONG), new AbortController()];
    process.on("warning", assert.ifError);
    const ways = [
      (l) => l.succeed(), (l) => l.release(), (l) => l.fail(new Error()), (l) => l.abandon(),
      (l) => l[Symbol.asyncDispose](),
    ];
    const weak = await times(CROWD, async (i) => {
      const lock = await client.lock(`a/${i}`, { signal });
      const parts = [lock, lock.tokens, lock.signal].map((part) => new WeakRef(part));
      await ways[i % ways.length](lock);
      return parts;
    });
    await until(() => {
      globalThis.gc();
      return weak.flat().every((part) => !part.deref());
    });
    assert.deepEqual(getEventListeners(signal, "abort"), []);
    await client.close();
  },

  async rotatesTwice() {
    const rotate = async (now) => {
      const { token } = await asAdmin("POST", "/v1/users/ci/rotate", { now });
      writeFileSync(SCRATCH_FILE, JSON.stringify({ token }));
      return token;
    };
    await rotate(false);
    const { client, links } = await relayedClient(undefined, { credentials: SCRATCH_FILE });
    const gate = await client.lock("a");
    const waiting = Promise.all(await queueCrowd(client));
    for (let round = 0; round < 2; round++) {
      const token = await rotate(false);
      await until(() => {
        const responses = links.filter(({ sent }) => sent.includes(token)).map(({ received }) => received).join();
        const sessions = [...responses.matchAll(/"queued".*?"session":"(.*?)"/g)].map(([, session]) => session);
        return new Set(sessions).size === CROWD;
      });
    }
    await gate.release();
    const locks = await waiting;
    await rotate(true);
    await Promise.all(locks.map((lock) => lock.release()));
    assert.deepEqual(await client.holders("a"), []);
  },

  async readsOnlyUTF8() {
    const text = JSON.stringify({ note: "Größe", ...JSON.parse(ADMIN) }, null, 2);
    for (const good of [text, `\ufeff${text}`, `\ufeff${text.replaceAll("\n", "\r\n")}\r\n`]) {
      writeFileSync(SCRATCH_FILE, good);
      assert.deepEqual(await new Client({ credentials: SCRATCH_FILE }).holders("a"), []);
    }

    const utf16 = (text) => Buffer.from(text, "utf16le");
    const utf32 = (text) => utf16([...text].map((letter) => `${letter}\0`).join(""));
    const wide = [ADMIN, `\ufeff${ADMIN}`].flatMap((t) => [utf16(t), utf16(t).swap16(), utf32(t), utf32(t).swap32()]);
    const namesTheCause = (error) => error instanceof LockdError &&
      error.message.includes(`${SCRATCH_FILE}: the text is not valid; save the file as UTF-8`) &&
      !error.message.includes(JSON.parse(ADMIN).token);
    for (const bad of [...wide, Buffer.from(text, "latin1")]) {
      writeFileSync(SCRATCH_FILE, bad);
      assert.throws(() => new Client({ credentials: SCRATCH_FILE }), namesTheCause);
      process.env.LOCKD_CACERT = SCRATCH_FILE;
      assert.throws(() => new Client(), namesTheCause);
      delete process.env.LOCKD_CACERT;
    }
  },

  async silentIdleConnections() {
    const { client, links } = await relayedClient(undefined, IMPATIENT);
    await times(20, () => client.holders("a"));
    for (const link of links) link.isSilent = true;
    await (await client.lock("a")).release();
    assert.equal(links.filter(({ isSilent, sent }) => isSilent && sent.includes("POST")).length, 1);
  },

  async silentWhileWaiting() {
    const { client, links } = await relayedClient(undefined, IMPATIENT);
    const gate = await new Client(LONG).lock("a");
    const waiting = Promise.all(await queueCrowd(client));
    for (const link of links) link.isSilent = true;
    await gate.release();
    await waiting;
  },

  async fragmentsAndPings() {
    const { client, links } = await relayedClient(fragmentMessages);
    const gate = await client.lock("a", { reason: "✓".repeat(100) });
    await until(() => links.some(hasPong));
    await until(async () => {
      for (const [holder] of await times(CROWD, () => client.holders("a"))) assert.match(holder.reason, /^✓{100}$/);
      return links.some((link) => hasPong(link) && link.received.includes('"holders"'));
    });
    const lost = once(gate.signal, "abort");
    await asAdmin("POST", "/v1/locks/break", { ref: "a", token: gate.token, reason: "test" });
    await lost;
  },

  async refusesAWrongAcceptKey() {
    const link = await firstStream((response) => response.replace(/(Accept: )\S+/i, `$1${"A".repeat(27)}=`));
    await until(() => link.client.destroyed || !link.sent.endsWith("\r\n\r\n"));
    assert(link.sent.endsWith("\r\n\r\n"), "the client has sent a frame");
  },

  async readsAMessageThatArrivesWithTheHandshake() {
    const malformed = "\x81\x01x";
    const link = await firstStream((response) => response.replace("\r\n\r\n", `\r\n\r\n${malformed}`));
    await until(() => link.client.destroyed || link.received.includes('"alive"'));
    assert.doesNotMatch(link.received, /"alive"/);
  },

  async answersACloseFrame() {
    const link = await firstStream((response) => response);
    await until(() => link.received.includes('"alive"'));
    assert.doesNotMatch(link.sent, /deflate/);
    link.isSilent = true;
    const [CLOSE, GOING_AWAY] = [0x88, [0x03, 0xe9]];
    link.client.write(Buffer.from([CLOSE, GOING_AWAY.length, ...GOING_AWAY]));
    await until(() => link.client.destroyed);
    const frame = Buffer.from(link.sent.slice(-8), "latin1");
    const [mask, payload] = [frame.subarray(2, 6), frame.subarray(6)];
    assert.deepEqual([frame[0], ...payload.map((byte, i) => byte ^ mask[i])], [CLOSE, ...GOING_AWAY]);
  },

  async secondBlockLeavesABrokenLockToTheFirst() {
    const __using = (lock) => lock[Symbol.asyncDispose]; // as in the output of esbuild
    const { client } = await relayedClient();
    const lock = await client.lock("a");
    const [leaveBlock, lost] = [__using(lock), once(lock.signal, "abort")];
    await asAdmin("POST", "/v1/locks/break", { ref: "a", token: lock.token, reason: "test" });
    await lost;
    assert.throws(() => __using(lock), LockLost);
    await assert.rejects(client.lock("a", { waitMs: 500 }), { code: "occupied" });
    await leaveBlock.call(lock);
    await (await client.lock("a", { waitMs: 0 })).release();
  },

  async closesWithTheRelease() {
    const { client, links } = await relayedClient();
    const sessions = async () => (await asAdmin("GET", "/v1/sessions")).sessions;
    await (await client.lock(["a", "b"])).release();
    await (await client.lockKey("k", { minHoldMs: 60_000 })).abandon();
    await (await client.lock("c", { keepOnFailureMs: 60_000 })).fail("bad");
    const unreadable = Object.defineProperty(new Error(), "name", { get: () => assert.fail("a broken getter") });
    await assert.rejects(client.withLock("d", {}, () => Promise.reject(unreadable)), (error) => error === unreadable);
    assert(!links.some(({ sent }) => sent.includes("DELETE")));
    assert.deepEqual(await sessions(), []);

    const halfBroken = await client.lock(["a", "b"]);
    await asAdmin("POST", "/v1/locks/break", { ref: "a", token: halfBroken.tokens.get("a"), reason: "test" });
    await assert.rejects(halfBroken.release(), LockLost);
    assert.deepEqual(await sessions(), []);
  },

  async releaseFindsNoSession() {
    const { client } = await relayedClient((link) => {
      link.deliver = (chunk) => (isStream(link) ? link.client.destroy() : link.client.write(chunk));
    });
    const lock = await client.lock("a");
    const { holders } = await asAdmin("GET", "/v1/locks?ref=a");
    await asAdmin("DELETE", `/v1/sessions/${holders[0].session}`);
    await assert.rejects(lock.release(), LockLost);
  },

  async usesTheTestNode() {
    const plain = [new Client(LONG), new (createRequire(import.meta.url)("lockd").Client)(LONG)];
    const explicit = [new Client({ addresses: [NODE] }), new Client({ credentials: ADMIN })];
    const seenBy = (clients) => Promise.all(clients.map(async (client) => (await client.holders("a"))[0]?.reason));
    const real = await plain[0].lock("a", { reason: "real" });
    const outer = await startTestNode();
    const inside = new Client(LONG);
    const impatient = new Client({ timeoutMs: 0 });
    await plain[0].lock("a", { reason: "test", waitMs: 0 });
    assert.deepEqual(await seenBy([...plain, inside, ...explicit]), ["test", "test", "test", "real", "real"]);
    const inner = await startTestNode();
    assert.deepEqual(await seenBy([...plain, inside]), [undefined, undefined, "test"]);
    await inner.stop();
    assert.deepEqual(await seenBy(plain), ["test", "test"]);
    await outer.stop();
    assert.deepEqual(await seenBy(plain), ["real", "real"]);
    await assert.rejects(impatient.holders("a"), Unavailable);
    await real.release();
  },
};

await cases[process.argv[2]]();
console.log("ok");
process.exit(0);

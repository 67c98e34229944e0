/* global test, expect, jest */
const { setTimeout: sleep } = require("node:timers/promises");
const { Client, LockLost, Refused } = require("lockd");

test("a lock excludes others until its client is closed", async () => {
  const client = new Client();
  const lock = await client.lock("prod/db", { signal: new AbortController().signal });
  await expect(client.lock("prod/db", { waitMs: 0 })).rejects.toBeInstanceOf(Refused);
  await expect(client.holders("prod/db")).resolves.toMatchObject([{ token: lock.token }]);
  await client.close();
  expect(() => lock.check()).toThrow(LockLost);
}, 40_000);

test("matchers leave a lock alone", async () => {
  const pending = new Client().lock("inspected");
  expect(() => expect({ pending }).toEqual({ pending: Promise.resolve(), more: 1 })).toThrow(/more/);
  const lock = await pending;
  expect(() => expect({ lock }).toStrictEqual({ lock: { more: 1 } })).toThrow(/more/);
  expect(lock).toMatchObject({ token: lock.token });
  await lock.release();
}, 40_000);

test("fake timers do not stop keepalives", async () => {
  jest.useFakeTimers();
  const lock = await new Client({ ttlMs: 6000 }).lock("prod/db");
  await sleep(7000);
  expect((await new Client().holders("prod/db")).length).toBe(1);
  await lock.release();
}, 40_000);

/* global test, expect */
const { Client, LockLost, Refused } = require("lockd");

test("a lock excludes others until its client is closed", async () => {
  const client = new Client();
  const lock = await client.lock("prod/db", { signal: new AbortController().signal });
  await expect(client.lock("prod/db", { waitMs: 0 })).rejects.toBeInstanceOf(Refused);
  await expect(client.holders("prod/db")).resolves.toMatchObject([{ token: lock.token }]);
  await client.close();
  expect(() => lock.check()).toThrow(LockLost);
}, 40_000);

// Locks under the fake timers of node:test. The arguments are "require" or "import", and "before" or "after" that.
const assert = require("node:assert");
const { execFile } = require("node:child_process");
const { mock } = require("node:test");
const { promisify } = require("node:util");

async function main([form, when]) {
  if (when === "before") mock.timers.enable();
  const { Client, Refused, startTestNode } = form === "require" ? require("lockd") : await import("lockd");
  if (when === "after") mock.timers.enable();
  require("node:module").syncBuiltinESMExports();
  const node = await startTestNode();
  const client = new Client({ ttlMs: 4000 });
  const lock = await client.lock("prod/db");
  mock.timers.tick(3_600_000);
  await assert.rejects(client.lock("prod/db", { waitMs: 2000 }), Refused);
  await promisify(execFile)("sleep", ["3"]);
  assert.equal(lock.token, 1);
  assert.equal((await client.holders("prod/db")).length, 1);
  await client.close();
  await node.stop();
  assert.equal(process.env.LOCKD_CREDENTIALS, "production.lockd");
  await assert.rejects(startTestNode("no-such-program"), /install lockd/);
  console.log("ok");
}

main(process.argv.slice(2));

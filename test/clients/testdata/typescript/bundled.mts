// The test bundles this with esbuild, as an ES module, which has no "require". It also compiles `using`.
import { Client, LockLost } from "lockd";

await using client = new Client();
const lock = await client.lock("prod/db");
try {
  for (let block = 0; block < 2; block++) {
    await using held = lock;
    console.log("inside", held.runId === lock.runId);
  }
} catch (error) {
  console.log("lost", error instanceof LockLost);
}

const awaited = await client.lock("plain");
for (const take of [() => awaited, () => client.lock("plain")]) {
  try {
    using held = take() as unknown as Disposable;
    console.log("inside", held);
  } catch (error) {
    console.log("advice", /write "await using lock = await/.test(String(error)));
  }
  await (await client.lock("plain", { waitMs: 10_000 })).release();
}

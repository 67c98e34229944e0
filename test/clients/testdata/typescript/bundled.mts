// The test bundles this with esbuild, as an ES module, which has no "require".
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

// Takes locks from many asynchronous functions. See doc.go.
import { createInterface } from "node:readline";
import { Client, LockLost } from "lockd";

const TTL_MS = 3000;

const client = new Client({ ttlMs: TTL_MS });
const witness = await client.lock("witness");

async function run(callers: number, locks: number, millis: number): Promise<void> {
  let cycles = 0;
  let lost = 0;
  const began = performance.now();

  async function call(name: string): Promise<void> {
    while (performance.now() < began + millis) {
      try {
        const lock = await client.lock(name);
        await lock.release();
        cycles++;
      } catch (error) {
        if (!(error instanceof LockLost)) throw error;
        lost++;
      }
    }
  }

  await Promise.all(Array.from({ length: callers }, (_, i) => call(`w/${i % locks}`)));
  console.log(`${cycles} ${(performance.now() - began) / 1000} ${lost} ${witness.signal.aborted}`);
}

for await (const line of createInterface({ input: process.stdin })) {
  const [callers, locks, millis] = line.split(" ").map(Number);
  await run(callers, locks, millis);
}
await client.close();

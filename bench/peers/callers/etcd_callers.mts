// Takes the locks of npm's etcd3 from many asynchronous functions. See doc.go.
//
// The library does not tell a holder of a loss before the release. So its locks keep their default
// TTL of 30 s, and there is no witness.
import { createInterface } from "node:readline";
import { Etcd3, EtcdLeaseInvalidError } from "etcd3";

const addresses = process.env.LOCKD_ADDR;
if (!addresses) throw new Error("LOCKD_ADDR is not set");
const client = new Etcd3({ hosts: addresses.split(",") });

async function run(callers: number, locks: number, millis: number): Promise<void> {
  let cycles = 0;
  let lost = 0;
  const began = performance.now();

  async function call(name: string): Promise<void> {
    while (performance.now() < began + millis) {
      try {
        const lock = await client.lock(name).acquire();
        await lock.release();
        cycles++;
      } catch (error) {
        if (!(error instanceof EtcdLeaseInvalidError)) throw error;
        lost++;
      }
    }
  }

  await Promise.all(Array.from({ length: callers }, (_, i) => call(`w/${i % locks}`)));
  console.log(`${cycles} ${(performance.now() - began) / 1000} ${lost} false`);
}

for await (const line of createInterface({ input: process.stdin })) {
  const [callers, locks, millis] = line.split(" ").map(Number);
  await run(callers, locks, millis);
}
client.close();

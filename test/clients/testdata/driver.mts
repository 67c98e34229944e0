import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LockLost, Refused } from "lockd";

const job = JSON.parse(process.argv[2]);
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
const cancel = new AbortController();
process.on("SIGINT", () => cancel.abort("cancelled"));
let done = false;

function take(client: Client) {
  const options = {
    waitMs: job.Wait && job.Wait * 1000, signal: cancel.signal, reason: job.Reason, runId: job.Run, latest: job.Latest, minHoldMs: job.MinHold * 1000,
  };
  return job.Limit ? client.lockKey(job.Names[0], { ...options, limit: job.Limit }) : client.lock(job.Names, { ...options, shared: job.Shared, tree: job.Tree });
}

async function hold(client: Client) {
  await using lock = await take(client);
  console.log(`held ${lock.token} ${lock.slot} ${lock.previous?.end ?? "-"}`);
  lock.signal.addEventListener("abort", () => done || console.log("lost"));
  let line: string;
  while ((line = (await lines.next()).value) === "check") console.log(`valid ${lock.token}`);
  done = true;
  if (line === "throw") throw "thrown";
}

async function work(client: Client) {
  while (!done) {
    await using lock = await take(client);
    console.log(`in ${lock.token}`);
    await sleep(2);
    console.log(`out ${lock.token}`);
  }
}

try {
  const client = new Client({ ttlMs: job.TTL * 1000, lockDelayMs: job.LockDelay * 1000 });
  if (job.Workers) {
    lines.next().then(() => (done = true));
    await Promise.all(Array.from({ length: job.Workers }, () => work(client)));
  } else {
    await hold(client);
  }
  console.log("released");
} catch (error) {
  if (error instanceof LockLost) console.log("lost");
  else if (error instanceof Refused) console.log("refused", error.code);
  else console.log(typeof error === "string" ? error : `failed ${error}`);
}
process.stdin.destroy();

// The TypeScript program of the crowd test. test/clients/doc.go describes its input and output.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, Refused, Unavailable } from "lockd";

const client = new Client({ ttlMs: 45_000 });

async function call(text: string): Promise<void> {
  const [id, ref, ...times] = text.split(" ");
  const [waitMs, cancelMs, holdMs] = times.map(Number);
  const began = performance.now();
  const report = (event: string, detail: unknown = ""): void =>
    console.log(`${event} ${id} ${Math.floor(performance.now() - began)} ${String(detail).replaceAll("\n", " ")}`);
  const cancel = new AbortController();
  const timer = cancelMs > 0 ? setTimeout(() => cancel.abort(), cancelMs) : undefined;
  try {
    const lock = await client.lock(ref, { waitMs, signal: cancel.signal }).finally(() => clearTimeout(timer));
    report("held", lock.token);
    await sleep(holdMs);
    report("releasing");
    await lock.release();
    report("released");
  } catch (error) {
    if (error === cancel.signal.reason) report("cancelled");
    else if (error instanceof Refused) report(error.code, error);
    else report(error instanceof Unavailable ? "unavailable" : "failed", error);
  }
}

async function callEach(line: string): Promise<void> {
  for (const text of line.split(";")) await call(text);
}

async function measure(): Promise<void> {
  gc!();
  await sleep(10); // finalizers run between tasks
  gc!();
  console.log(`usage ${process.memoryUsage().heapUsed} 0`);
}

createInterface(process.stdin)
  .on("line", (line) => void (line === "measure" ? measure() : callEach(line)))
  .on("close", () => process.exit());

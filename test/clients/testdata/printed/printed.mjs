// Prints the objects of the TypeScript client. printed_test.go describes the arguments.
import { inspect } from "node:util";
import { Client } from "lockd";

const [name, mode, seconds] = process.argv.slice(2);

/** @param {unknown[]} values */
function show(...values) {
  for (const value of mode === "all" ? values : []) {
    console.log(String(value), inspect(value, { depth: null, showHidden: true }), JSON.stringify(value));
    if (value instanceof Error && value.cause) show(value.cause);
  }
}

try {
  const client = new Client({ timeoutMs: seconds * 1000 });
  show(client);
  await client.withLock("free", { shared: true, waitMs: seconds * 1000 }, async (lock) => {
    show(client, lock, lock.signal, ...await client.holders(name));
    await client.lock(name, { waitMs: 0 });
  });
} catch (error) {
  show(error);
  throw error;
}

// Learns of lost locks between two keepalives, from a stream.
// No lease depends on the stream. Without one, the next keepalive reports the loss.
import { Attempt } from "./attempt.js";
import { now } from "./clock.js";
import type { Cluster } from "./cluster.js";
import { ATTEMPT_MS, MAX_BATCH } from "./limits.js";
import { type Stream, TICK_MS } from "./stream.js";
import { sleepInBackground } from "./timers.js";

interface Held {
  lose(): void;
  end(): Promise<void>;
}

/** The locks that the process holds, by cluster and session. */
const held = new Map<Cluster, Map<string, Held>>();

const releaseAll = () => held.forEach((locks) => locks.forEach((lock) => lock.end()));

/** Tells lock of a loss, and ends it if the process runs out of work. The returned function stops both. */
export function watchLock(cluster: Cluster, session: string, lock: Held): () => void {
  const locks = held.get(cluster) ?? new Map<string, Held>();
  locks.set(session, lock);
  if (!held.has(cluster)) void watchAll(cluster, locks);
  return () => locks.delete(session);
}

async function watchAll(cluster: Cluster, locks: Map<string, Held>): Promise<void> {
  if (held.size === 0) process.on("beforeExit", releaseAll);
  held.set(cluster, locks);
  for (let pause = TICK_MS; ; ) { // short locks need no stream
    await sleepInBackground(pause);
    if (locks.size === 0) break;
    const began = now();
    await watch(cluster, locks).catch(() => {});
    pause = now() - began > 1000 || locks.size === 0 ? TICK_MS : Math.min(2 * pause, ATTEMPT_MS);
  }
  held.delete(cluster);
  if (held.size === 0) process.off("beforeExit", releaseAll);
}

/** Tells locks of their losses, until none is left, the stream fails, or the client leaves its node. */
async function watch(cluster: Cluster, locks: Map<string, Held>): Promise<void> {
  const address = cluster.choice.own;
  const stream = await cluster.openStream(address, () => locks.size > 0 && address === cluster.choice.own);
  stream.onLoss = (session) => locks.get(session)?.lose();
  // Each lock of a session subscribes, because its loss may have been reported before its grant had arrived.
  let watched = new Set<Held>();
  while (stream.isOpen && locks.size > 0 && address === cluster.choice.own) {
    const added = [...locks].filter(([, lock]) => !watched.has(lock)).map(([session]) => session);
    watched = new Set(locks.values());
    while (added.length > 0) {
      subscribe(stream, address, added.splice(0, MAX_BATCH)).catch(() => stream.close("failed"));
    }
    await sleepInBackground(TICK_MS);
  }
  stream.close("unused");
}

/** The node watches the sessions that were kept alive over the stream. Its response reveals earlier losses. */
async function subscribe(stream: Stream, address: string, ids: string[]): Promise<void> {
  const path = "/v1/sessions/keepalive";
  const attempt = new Attempt(address, { method: "POST", path, body: { ids }, pool: "keepalives" });
  stream.send(attempt);
  const { status, body } = await attempt.answer;
  if (status !== 200) return stream.close("failed");
  for (const session of body.gone ?? []) stream.onLoss?.(session);
  for (const kept of body.alive ?? []) if (kept.lost) stream.onLoss?.(kept.id);
}

// Learns of lost locks between two keepalives, from a stream (docs/STREAM.md).
// No lease depends on the stream. Without one, the next keepalive reports the loss.
import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { now } from "./clock.js";
import type { StartRequest } from "./connections.js";
import { ATTEMPT_MS, MAX_BATCH } from "./limits.js";
import { clearTimeout, setInterval, setTimeout, sleepInBackground } from "./timers.js";

export const [TEXT, CLOSE, PING] = [1, 8, 9]; // opcodes of RFC 6455
/** How soon a new lock is watched. */
export const TICK_MS = 100;

export function frame(opcode: number, text: string): Buffer {
  const [mask, payload] = [randomBytes(4), Buffer.from(text)];
  const { length } = payload;
  const lengthBytes = length < 126 ? 0 : length < 1 << 16 ? 2 : 8;
  const head = Buffer.alloc(2 + lengthBytes);
  head.set([0x80 | opcode, 0x80 | { 0: length, 2: 126, 8: 127 }[lengthBytes]]);
  if (lengthBytes === 2) head.writeUInt16BE(length, 2);
  if (lengthBytes === 8) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, mask, payload.map((byte, i) => byte ^ mask[i % 4])]);
}

export async function* frames(stream: Socket): AsyncGenerator<[opcode: number, text: string]> {
  let received = Buffer.alloc(0);
  for await (const more of stream) {
    received = Buffer.concat([received, more]);
    while (received.length >= 2) {
      const start = { 126: 4, 127: 10 }[received[1]] ?? 2;
      const end = start + (start === 2 ? received[1] : received.subarray(2, start).reduce((length, byte) => length * 256 + byte, 0));
      if (received.length < end) break;
      yield [received[0] & 0x0f, received.toString("utf8", start, end)];
      received = received.subarray(end);
    }
  }
}

export async function open(start: StartRequest, address: string): Promise<Socket> {
  const request = start("GET", address + "/v1/stream", {
    Connection: "Upgrade", Upgrade: "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": randomBytes(16).toString("base64"),
  });
  const timer = setTimeout(() => request.destroy(), ATTEMPT_MS).unref();
  return new Promise<Socket>((resolve, reject) => {
    request.on("upgrade", (_, stream, head) => {
      stream.unshift(head);
      resolve(stream.on("error", reject).unref());
    });
    request.on("response", (response) => response.destroy()).on("error", reject).on("close", reject).end();
  }).finally(() => clearTimeout(timer));
}

/** What it takes to open a stream to a cluster. */
interface Cluster {
  readonly request: StartRequest;
  /** Returns the address of the node to ask. */
  pick(): string;
}

/** Calls onLoss with each of sessions that has lost something, until none is left or the stream fails. */
async function watch(cluster: Cluster, sessions: () => Set<string>, onLoss: (session: string) => void): Promise<void> {
  const stream = await open(cluster.request, cluster.pick());
  const unanswered = new Set<number>();
  let [watched, heard, pinged, lastId] = [new Set<string>(), now(), now(), 0];
  const ticker = setInterval(() => {
    const wanted = sessions();
    if (wanted.size === 0 || now() - heard > 2 * ATTEMPT_MS) return stream.destroy();
    const added = [...wanted].filter((session) => !watched.has(session));
    while (added.length > 0) { // the node watches what was kept alive over the stream
      unanswered.add(++lastId);
      const body = { ids: added.splice(0, MAX_BATCH) };
      stream.write(frame(TEXT, JSON.stringify([{ id: lastId, path: "/v1/sessions/keepalive", body }])));
    }
    watched = wanted;
    if (now() - pinged > ATTEMPT_MS) {
      stream.write(frame(PING, ""));
      pinged = now();
    }
  }, TICK_MS).unref();
  try {
    for await (const [opcode, text] of frames(stream)) {
      heard = now();
      if (opcode === CLOSE) return;
      for (const entry of opcode === TEXT ? JSON.parse(text) : []) {
        if (entry.lost) onLoss(entry.lost.session);
        if (!unanswered.delete(entry.id)) continue;
        if (entry.status !== 200) return;
        for (const session of entry.body.gone ?? []) onLoss(session);
        for (const kept of entry.body.alive ?? []) if (kept.lost) onLoss(kept.id);
      }
    }
  } finally {
    clearTimeout(ticker);
  }
}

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
  if (held.set(cluster, locks).size === 1) process.on("beforeExit", releaseAll);
  for (let pause = TICK_MS; ; ) { // short locks need no stream
    await sleepInBackground(pause);
    if (locks.size === 0) break;
    const began = now();
    await watch(cluster, () => new Set(locks.keys()), (session) => locks.get(session)?.lose()).catch(() => {});
    pause = now() - began > 1000 || locks.size === 0 ? TICK_MS : Math.min(2 * pause, ATTEMPT_MS);
  }
  held.delete(cluster);
  if (held.size === 0) process.off("beforeExit", releaseAll);
}

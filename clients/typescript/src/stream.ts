// Learns of lost locks between two keepalives, from a stream (docs/STREAM.md).
// No lease depends on the stream. Without one, the next keepalive reports the loss.
import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { ATTEMPT_MS, type Cluster, now } from "./cluster.js";

const [TEXT, CLOSE, PING] = [1, 8, 9]; // opcodes of RFC 6455
/** How soon a new lock is watched. */
export const TICK_MS = 100;

/** Encodes a frame of fewer than 126 ASCII characters. */
function frame(opcode: number, text: string): Buffer {
  const mask = randomBytes(4);
  return Buffer.from([0x80 | opcode, 0x80 | text.length, ...mask, ...Buffer.from(text).map((byte, i) => byte ^ mask[i % 4])]);
}

async function* frames(stream: Socket): AsyncGenerator<[opcode: number, text: string]> {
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

function open(cluster: Cluster): Promise<Socket> {
  const request = cluster.request("GET", cluster.pick() + "/v1/stream", {
    Connection: "Upgrade", Upgrade: "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": randomBytes(16).toString("base64"),
  });
  const timer = setTimeout(() => request.destroy(), ATTEMPT_MS);
  return new Promise<Socket>((resolve, reject) => {
    request.on("upgrade", (_, stream, head) => {
      stream.unshift(head);
      resolve(stream.on("error", reject).unref());
    });
    request.on("response", (response) => response.destroy()).on("error", reject).on("close", reject).end();
  }).finally(() => clearTimeout(timer));
}

/** Calls onLoss with each of sessions that has lost something, until none is left or the stream fails. */
export async function watch(cluster: Cluster, sessions: () => Set<string>, onLoss: (session: string) => void): Promise<void> {
  const stream = await open(cluster);
  const unanswered = new Map<number, string>();
  let [watched, heard, pinged, lastId] = [new Set<string>(), now(), now(), 0];
  const ticker = setInterval(() => {
    const wanted = sessions();
    if (wanted.size === 0 || now() - heard > 2 * ATTEMPT_MS) return stream.destroy();
    for (const session of wanted) { // the node watches what was kept alive over the stream
      if (watched.has(session)) continue;
      unanswered.set(++lastId, session);
      stream.write(frame(TEXT, JSON.stringify([{ id: lastId, path: `/v1/sessions/${session}/keepalive` }])));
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
        const session = unanswered.get(entry.id);
        unanswered.delete(entry.id);
        if (entry.lost) onLoss(entry.lost.session);
        else if (session && (entry.status === 404 || entry.body.lost)) onLoss(session);
        else if (session && entry.status !== 200) return;
      }
    }
  } finally {
    clearInterval(ticker);
  }
}

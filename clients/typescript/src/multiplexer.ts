// Carries many requests over one stream (docs/STREAM.md), so that they need no connection each.
import type { Socket } from "node:net";
import { awake } from "./clock.js";
import type { Json } from "./json.js";
import { CLOSE, frame, frames, PING, TEXT, TICK_MS } from "./stream.js";
import { clearTimeout, setImmediate, setInterval, setTimeout } from "./timers.js";

const PING_EVERY_MS = 1000;
/** A stream that is silent for that long is closed. */
const SILENCE_MS = 5000;
/** A message of that many characters takes no further request. With the longest one, it is still below 256 KiB. */
const FULL_MESSAGE_LENGTH = 16 << 10;

export interface Answer {
  status: number;
  body: Json;
}

/** A stream to one node. It closes when no request is left. */
export class Multiplexer {
  readonly #socket: Socket;
  /** The receivers of answers, by id. They get undefined if the stream fails. */
  readonly #pending = new Map<number, (answer?: Answer) => void>();
  #lastId = 0;
  /** The entries of the next message, with commas between them. */
  #outbox = "";
  /** Resolves when the stream has closed, with true if it has failed. */
  readonly closed: Promise<boolean>;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.closed = this.#receive();
  }

  /** Like a node over HTTP, it holds back the answer "queued" for pollMs. */
  send(request: { method: string; path: string; body?: Json }, pollMs: number, signal: AbortSignal): Promise<Answer> {
    const id = ++this.#lastId;
    let poll: NodeJS.Timeout | undefined;
    let isQueued = false;
    return new Promise<Answer>((resolve, reject) => {
      const fail = (): void => reject(new Error("the stream has closed"));
      if (this.#socket.destroyed || signal.aborted) return fail();
      signal.addEventListener("abort", fail);
      this.#pending.set(id, (answer) => {
        isQueued = answer?.status === 202;
        if (!answer) fail();
        else if (isQueued) poll ??= setTimeout(() => resolve(answer), pollMs).unref();
        else resolve(answer);
      });
      this.#write({ id, ...request });
    }).finally(() => {
      clearTimeout(poll);
      this.#pending.delete(id);
      if (isQueued) this.#write({ id, cancel: true });
    });
  }

  /** The entries of one turn of the event loop share a message, and so a write and usually a log entry. */
  #write(entry: Json): void {
    if (this.#outbox) this.#outbox += ",";
    else setImmediate(() => this.#flush());
    this.#outbox += JSON.stringify(entry);
    if (this.#outbox.length >= FULL_MESSAGE_LENGTH) this.#flush();
  }

  #flush(): void {
    if (this.#outbox && !this.#socket.destroyed) this.#socket.write(frame(TEXT, `[${this.#outbox}]`));
    this.#outbox = "";
  }

  async #receive(): Promise<boolean> {
    let [heard, pinged, isUnused] = [awake(), awake(), false];
    let lastIdAtTick = 0;
    const ticker = setInterval(() => {
      isUnused = this.#pending.size === 0 && this.#lastId === lastIdAtTick;
      lastIdAtTick = this.#lastId;
      if (isUnused || awake() - heard > SILENCE_MS) {
        this.#socket.destroy();
      } else if (awake() - pinged > PING_EVERY_MS) {
        this.#socket.write(frame(PING, ""));
        pinged = awake();
      }
    }, TICK_MS).unref();
    try {
      for await (const [opcode, text] of frames(this.#socket)) {
        heard = awake();
        if (opcode === CLOSE) break;
        for (const entry of opcode === TEXT ? JSON.parse(text) : []) this.#pending.get(entry.id)?.(entry);
      }
    } catch {
      // The requests fail below, and their callers send them again.
    }
    clearTimeout(ticker);
    this.#socket.destroy();
    this.#pending.forEach((receive) => receive());
    return !isUnused;
  }
}

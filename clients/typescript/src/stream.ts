// A stream to one node (docs/STREAM.md). It carries many requests, and the node's reports of losses.
import type { Socket } from "node:net";
import type { Answer, Attempt } from "./attempt.js";
import { awake } from "./clock.js";
import type { Json } from "./json.js";
import { ATTEMPT_MS } from "./limits.js";
import { clearTimeout, setImmediate, setInterval, setTimeout } from "./timers.js";
import { frame, MessageReader, Opcode } from "./websocket.js";

/** How soon a new lock is watched, and an unused stream is closed. */
export const TICK_MS = 100;
/** A stream that is silent for that long gets a ping, and ATTEMPT_MS to respond. */
const PING_AFTER_MS = 1000;
/** A message of that many characters takes no further request. With the longest one, it is still below 256 KiB. */
const FULL_MESSAGE_LENGTH = 16 << 10;

export type CloseReason = "unused" | "silent" | "failed";

interface Pending {
  attempt: Attempt;
  /** It is set once the node has responded "queued". */
  poll?: NodeJS.Timeout;
}

/** It closes when no request is left, unless onLoss is set. */
export class Stream {
  /** The leader's URL according to the node. */
  leader = "";
  /** Is called with each session that has lost something, if it was opened or kept alive over this stream. */
  onLoss?: (session: string) => void;
  readonly closed: Promise<CloseReason>;

  readonly #socket: Socket;
  readonly #reader = new MessageReader();
  readonly #pending = new Map<number, Pending>();
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS).unref();
  #onClosed!: (reason: CloseReason) => void;
  #lastId = 0;
  #lastIdAtTick = 0;
  #heardAt = awake();
  /** It is set while nothing has arrived since a ping. */
  #pingedAt?: number;
  /** The entries of the next message, with commas between them. */
  #outbox = "";

  constructor(socket: Socket) {
    this.#socket = socket;
    this.closed = new Promise((resolve) => {
      this.#onClosed = resolve;
    });
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("end", () => this.close("failed"));
    socket.on("close", () => this.close("failed"));
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Settles attempt. Like a node over HTTP, it holds back the answer "queued" for the request's pollMs. */
  send(attempt: Attempt): void {
    if (!this.isOpen) attempt.abort(new Error("the stream has closed"));
    if (attempt.isAborted) return;
    const { method, path, body } = attempt.request;
    const id = ++this.#lastId;
    this.#pending.set(id, { attempt });
    attempt.onAbort = () => this.#cancel(id);
    this.#write({ id, method, path, body });
  }

  /** The pending requests fail, and their callers repeat them. */
  close(reason: CloseReason): void {
    clearTimeout(this.#ticker);
    this.#socket.destroy();
    this.#onClosed(reason);
    for (const { attempt } of this.#pending.values()) attempt.abort(new Error("the stream has closed"));
  }

  /** Gives up the response. The request keeps its place in the queue. */
  #cancel(id: number): void {
    const poll = this.#pending.get(id)?.poll;
    this.#pending.delete(id);
    clearTimeout(poll);
    if (poll) this.#write({ id, cancel: true });
  }

  /** The entries of one turn of the event loop share a message, and so a write and usually a log entry. */
  #write(entry: Json): void {
    if (this.#outbox) this.#outbox += ",";
    else setImmediate(() => this.#flush());
    this.#outbox += JSON.stringify(entry);
    if (this.#outbox.length >= FULL_MESSAGE_LENGTH) this.#flush();
  }

  #flush(): void {
    if (this.#outbox) this.#writeFrame(Opcode.Text, Buffer.from(`[${this.#outbox}]`));
    this.#outbox = "";
  }

  #writeFrame(opcode: Opcode, payload: Buffer): void {
    if (this.isOpen) this.#socket.write(frame(opcode, payload));
  }

  #tick(): void {
    const isUsed = this.onLoss || this.#pending.size > 0 || this.#lastId > this.#lastIdAtTick;
    this.#lastIdAtTick = this.#lastId;
    if (!isUsed) {
      this.close("unused");
    } else if (this.#pingedAt !== undefined) {
      if (awake() - this.#pingedAt > ATTEMPT_MS) this.close("silent");
    } else if (awake() - this.#heardAt > PING_AFTER_MS) {
      this.#pingedAt = awake();
      this.#writeFrame(Opcode.Ping, Buffer.alloc(0));
    }
  }

  #receive(chunk: Buffer): void {
    this.#heardAt = awake();
    this.#pingedAt = undefined;
    try {
      for (const [opcode, payload] of this.#reader.read(chunk)) {
        if (opcode === Opcode.Close) {
          this.#writeFrame(Opcode.Close, payload.subarray(0, 2)); // the reply repeats the status code
          return this.close("failed");
        }
        if (opcode === Opcode.Ping) this.#writeFrame(Opcode.Pong, payload);
        if (opcode === Opcode.Text) JSON.parse(payload.toString()).forEach((entry: Json) => this.#dispatch(entry));
      }
    } catch {
      this.close("failed"); // the message is malformed
    }
  }

  #dispatch(entry: Json): void {
    if (entry.leader) this.leader = entry.leader.client_url ?? "";
    if (entry.lost) this.onLoss?.(entry.lost.session);
    const pending = this.#pending.get(entry.id);
    if (!pending) return;
    const { attempt } = pending;
    if (entry.status === 202) {
      pending.poll ??= setTimeout(() => {
        this.#cancel(entry.id);
        attempt.resolve(entry as Answer);
      }, attempt.request.pollMs ?? 0).unref();
    } else {
      clearTimeout(pending.poll);
      this.#pending.delete(entry.id);
      attempt.resolve(entry as Answer);
    }
  }
}

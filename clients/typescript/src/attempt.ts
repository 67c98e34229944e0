// One try of one request at one node.
import type { Socket } from "node:net";
import { awake } from "./clock.js";
import type { Pool } from "./connections.js";
import type { Json } from "./json.js";

export interface Request {
  method: string;
  path: string;
  body?: Json;
  pool: Pool;
  /** How long the node may hold back its answer to a waiting acquire. */
  pollMs?: number;
  /** How long the node may take to accept a new connection. */
  dialMs?: number;
}

export interface Answer {
  status: number;
  body: Json;
}

/** Its times are those of the clock `awake`. */
export class Attempt {
  readonly startedAt = awake();
  /** It rejects as soon as the attempt is aborted. */
  readonly answer: Promise<Answer>;
  resolve!: (answer: Answer) => void;
  /** Frees the connection, or the request's entry in a stream. */
  onAbort?: () => void;
  /** The connection, once the request has one of its own. */
  socket?: Socket;
  isAborted = false;
  #reject!: (error: unknown) => void;

  constructor(readonly address: string, readonly request: Request) {
    this.answer = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.#reject = reject;
    });
  }

  abort(error: unknown): void {
    if (this.isAborted) return;
    this.isAborted = true;
    this.#reject(error);
    this.onAbort?.();
  }
}

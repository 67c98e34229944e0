// The attempts of one keepalive. None is given up for being slow: the next one starts beside it (clients/DESIGN.md).
import type { Attempt } from "./attempt.js";
import { whenDue } from "./clock.js";
import { isOutOfFiles } from "./connections.js";
import type { Json } from "./json.js";
import { ATTEMPT_MS } from "./limits.js";

/** How long an attempt after the first runs before the next starts. It doubles. */
const HANDSHAKE_MS = 4500;

export interface Runner {
  attempt: Attempt;
  /** A moment before the attempt, by the clock `now`. */
  sent: number;
}

export interface Winner extends Runner {
  body: Json;
  /** The older attempts that were still under way. */
  overtaken: Attempt[];
}

export class Race {
  /** The attempts under way, the oldest first. */
  readonly #runners = new Set<Runner>();
  readonly #longestWaitMs: () => number;
  #won?: Winner;
  #waitMs = 0;
  #nextWaitMs = HANDSHAKE_MS;
  #wake = (): void => {};

  /** longestWaitMs falls as the lease runs out. */
  constructor(longestWaitMs: () => number) {
    this.#longestWaitMs = longestWaitMs;
  }

  /**
   * Sends runner, unless another one has won. It resolves to the winner, or to undefined when the next runner is due.
   * It rejects if this runner fails.
   */
  async run(runner: Runner, send: (attempt: Attempt) => Promise<Json>): Promise<Winner | undefined> {
    if (this.#won) return this.#won;
    this.#runners.add(runner);
    this.#waitMs = this.#waitMs ? this.#nextWaitMs : ATTEMPT_MS;
    const due = runner.attempt.startedAt + Math.min(this.#waitMs, this.#longestWaitMs());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const stopTimer = whenDue(() => due, resolve);
    send(runner.attempt).then((body) => this.#noteResponse(runner, body), (error) => {
      this.#runners.delete(runner);
      if (isOutOfFiles(error)) [...this.#runners][0]?.attempt.abort(error); // frees a descriptor
      reject(error);
    });
    await promise.finally(stopTimer);
    if (this.#waitMs === this.#nextWaitMs) this.#nextWaitMs *= 2;
    return this.#won;
  }

  #noteResponse(runner: Runner, body: Json): void {
    const all = [...this.#runners];
    this.#won ??= { ...runner, body, overtaken: all.slice(0, all.indexOf(runner)).map(({ attempt }) => attempt) };
    this.#runners.delete(runner);
    this.#wake();
  }

  /** Closes the connections of the attempts that are still under way. */
  end(): void {
    for (const { attempt } of this.#runners) attempt.abort(new Error("no answer"));
  }
}

// The attempts of one keepalive. None is given up for being slow: the next one starts beside it (clients/DESIGN.md).
import type { Attempt } from "./attempt.js";
import { awake, whenDue } from "./clock.js";
import { isOutOfFiles } from "./connections.js";
import type { Json } from "./json.js";
import { ATTEMPT_MS } from "./limits.js";

/** How long the second attempt runs before the next starts. Later ones get twice as long. */
const HANDSHAKE_MS = 4500;
/** How long an attempt at a node that is slow already holds up the nodes that have failed. */
const ASIDE_MS = 750;
/** The oldest of so many is about a minute old, or its lease is running out. */
const MAX_RUNNERS = 8;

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
  /** The nodes whose last attempt has failed, the earliest first. */
  readonly #failed = new Set<string>();
  /** The attempt whose turn it is, until due by the clock `awake`. */
  #turn?: { runner: Runner; due: number; isAtSlowNode: boolean };
  #turns = 0;
  #waitMs = 0;
  #wake = (): void => {};

  /** longestWaitMs falls as the lease runs out. */
  constructor(longestWaitMs: () => number) {
    this.#longestWaitMs = longestWaitMs;
  }

  /** Returns a node that has failed, if it must be asked out of turn. A node that hangs would else hide its return. */
  aside(): string | undefined {
    const turn = this.#turn;
    if (!turn?.isAtSlowNode || !this.#runners.has(turn.runner) || awake() >= turn.due) return undefined;
    return [...this.#failed].find((address) => !this.#isAsking(address));
  }

  /**
   * Sends runner, unless another one has won. It resolves to the winner, or to undefined when the next runner is due.
   * It rejects if this runner fails.
   */
  async run(runner: Runner, isAside: boolean, send: (attempt: Attempt) => Promise<Json>): Promise<Winner | undefined> {
    if (this.#won) return this.#won;
    const { address, startedAt } = runner.attempt;
    if (!isAside) this.#beginTurn(runner);
    if (this.#runners.size >= MAX_RUNNERS) this.#giveUpOldest();
    this.#runners.add(runner);
    this.#failed.delete(address);
    const due = Math.min(this.#turn!.due, this.aside() ? startedAt + ASIDE_MS : Infinity);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const stopTimer = whenDue(() => due, resolve);
    send(runner.attempt).then((body) => this.#noteResponse(runner, body), (error) => {
      if (this.#runners.delete(runner)) this.#failed.add(address);
      if (isOutOfFiles(error)) this.#giveUpOldest(); // frees a descriptor
      reject(error);
    });
    await promise.finally(stopTimer);
    return this.#won;
  }

  #beginTurn(runner: Runner): void {
    const hasWaited = this.#turn && this.#runners.has(this.#turn.runner) && this.#turns > 1;
    this.#waitMs = hasWaited ? 2 * HANDSHAKE_MS : Math.max(this.#waitMs, this.#turn ? HANDSHAKE_MS : ATTEMPT_MS);
    this.#turns++;
    const due = runner.attempt.startedAt + Math.min(this.#waitMs, this.#longestWaitMs());
    this.#turn = { runner, due, isAtSlowNode: this.#isAsking(runner.attempt.address) };
  }

  #isAsking(address: string): boolean {
    return [...this.#runners].some(({ attempt }) => attempt.address === address);
  }

  #giveUpOldest(): void {
    const [oldest] = this.#runners;
    this.#runners.delete(oldest);
    oldest?.attempt.abort(new Error("no answer"));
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

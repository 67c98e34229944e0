// Decides when a call fails as unavailable.
import { awake } from "./clock.js";

/** The default of ClientOptions.timeoutMs. */
const TIMEOUT_MS = 30_000;
/** How long a node may work on a command. Nodes exit after such a stall. */
export const MAX_STALL_MS = 300_000;
/** How long a call outlasts its wait while no node serves. An election fits into it. */
const GRACE_MS = 3000;
/** How often a node is probed while it holds back an answer. */
export const PROBE_EVERY_MS = 1000;
/** How long a probe may take. */
export const PROBE_MS = 1500;

/**
 * The limits of one call of the user, which may take many requests. All times are those of the
 * clock `awake`.
 */
export class Deadline {
  readonly #timeoutMs?: number;
  /** An outage counts from this time. */
  #servedAt = awake();
  #workedAt = -Infinity;
  #graceEnd: number;
  #isLastAttempt = false;

  constructor(timeoutMs?: number, waitMs = Infinity) {
    this.#timeoutMs = timeoutMs;
    this.#graceEnd = this.#servedAt + waitMs + GRACE_MS;
  }

  /** Records that a node has served a request. */
  noteAnswer(): void {
    this.#servedAt = awake();
    this.#graceEnd = Math.max(this.#graceEnd, this.#servedAt + GRACE_MS);
  }

  /** Records that a probe has found a leader. isQueued says that no answer is due yet. */
  noteLeader(isQueued: boolean): void {
    const time = awake();
    this.#graceEnd = Math.max(this.#graceEnd, time + PROBE_EVERY_MS + PROBE_MS);
    if (isQueued) this.#servedAt = time + PROBE_EVERY_MS;
    else if (this.#timeoutMs === undefined) this.#workedAt = time;
  }

  /** Lets the attempt that is under way finish, and allows no other. */
  stopRetrying(): void {
    this.#isLastAttempt = true;
  }

  allowsRetry(): boolean {
    return !this.#isLastAttempt && awake() < this.#end(0);
  }

  /** Returns when an attempt is cut off. A very short timeout does not cut off a healthy node. */
  cutOff(): number {
    return this.#end(PROBE_EVERY_MS + PROBE_MS);
  }

  #end(leastMs: number): number {
    const outage = Math.max(this.#servedAt, Math.min(this.#workedAt, this.#servedAt + MAX_STALL_MS - TIMEOUT_MS));
    return Math.min(this.#graceEnd, outage + Math.max(this.#timeoutMs ?? TIMEOUT_MS, leastMs));
  }
}

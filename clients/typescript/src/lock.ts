// What a program gets of a hold. The package keeps no reference to it, so it can tell when the program has none.
import { inForeground } from "./clock.js";
import { LockdError } from "./errors.js";
import type { Hold } from "./hold.js";
import { checkOptions, refuse, type UpgradeOptions } from "./options.js";

/**
 * `await using` reads Symbol.asyncDispose before its block, and so does a program that calls the method
 * to clean up, which must work on any lock. Only the caller's name tells them apart: these are the helpers
 * of tsc and esbuild.
 */
const isCompiledUsing = (stack = "") => /\b(__addDisposableResource|__using)\b/.test(stack.split("\n")[2] ?? "");

const USING_ADVICE = 'a release must be awaited: write "await using lock = await client.lock(...)"';

/**
 * A lock that Client has acquired. Declare it with `await using`, or call release, and call succeed when the work has
 * succeeded. The first release decides the outcome, and later ones change nothing.
 */
export class Lock {
  readonly runId: string;
  /** The fencing token of each name. */
  readonly tokens: Map<string, number>;
  /** The references that were granted, in canonical form and sorted. It is empty for a key. */
  readonly refs: string[];
  /** A number below the limit that no other holder has, or 0. For several references, it is that of the first. */
  slot: number;
  /** The slot of each name. */
  readonly slots: Map<string, number>;
  /** The labels of the resource at the grant. For several references, they are those of the first. */
  readonly labels: Record<string, string>;
  /** The labels of each name. */
  readonly labelsOf: Map<string, Record<string, string>>;
  /** An earlier holder, if its hold expired or was broken. It may have left its work half done. */
  previous?: { run_id: string; end: string };
  /** An earlier holder, if its work has failed, it has crashed or its hold was broken. `previous` says which. */
  previousFailure?: { run_id: string; failure: string };

  readonly #hold: Hold;
  #hasThrown = false;
  #isEntered = false;
  #hasClaimed = false;

  /** @internal */
  constructor(hold: Hold) {
    this.#hold = hold;
    [this.runId, this.tokens, this.refs, this.slots] = [hold.runId, hold.tokens, hold.refs, hold.slots];
    [this.slot, this.previous, this.previousFailure] = [hold.slot, hold.previous, hold.previousFailure];
    this.labelsOf = hold.labelsOf;
    [this.labels] = hold.labelsOf.values();
    hold.warnIfDropped(this);
  }

  /** Aborts, with LockLost as its reason, when the lock is lost or released. Pass it to the work. */
  get signal(): AbortSignal {
    return this.#hold.signal;
  }

  /**
   * The fencing token; the highest, for several names. It throws like check. Store it with your data before your
   * first read, and send it with each write.
   */
  get token(): number {
    this.check();
    return Math.max(...this.tokens.values());
  }

  /** Throws LockLost unless the lock is held. It reads the clock, so it is right even while the event loop is blocked. */
  check(): void {
    const error = this.#hold.stopError;
    if (!error) return;
    this.#hasThrown = true;
    throw error;
  }

  /**
   * Makes the lock's references exclusive, with new fencing tokens. If it rejects with Refused, Unavailable or the
   * reason of options.signal, the lock stays held. A key cannot be upgraded.
   */
  async upgrade(options: UpgradeOptions = {}): Promise<void> {
    checkOptions("upgrade", options);
    if (this.refs.length === 0) refuse(`the name of an upgrade must be a reference, not the key ${this.#hold.names}`);
    await inForeground(this.#hold.upgrade(options));
  }

  /**
   * Releases the lock, and records a success. It rejects with LockLost if the lock was not held until now, and with
   * LockdError if it was already released in another way.
   */
  succeed(): Promise<void> {
    this.#hasClaimed = true;
    return this.#hold.succeed();
  }

  /**
   * Releases the lock without a claim of success. With untilSuccess or keepOnFailureMs, that counts as a failure.
   * It rejects with LockLost if the lock was not held until now, but never after a call of succeed.
   */
  release(): Promise<void> {
    return this.#hasClaimed ? this.#hold.end() : this.#hold.endOrThrow();
  }

  /**
   * Is release for work that has failed. The history of the lock and its next holder get a string as it is,
   * and only the type of an error. A lock with keepOnFailureMs is kept.
   */
  fail(why: unknown): Promise<void> {
    return this.#hold.fail(why, typeof why === "string" ? why : undefined);
  }

  /** @internal Releases the lock of a block that threw. A thrown string is not meant for the history. */
  failBlock(error: unknown): Promise<void> {
    return this.#hold.fail(error);
  }

  /** Is release for work that has neither succeeded nor failed, even with untilSuccess or keepOnFailureMs. */
  abandon(): Promise<void> {
    return this.#hold.endOrThrow({ kind: "unfinished" });
  }

  /** @internal */
  finishBlock(): Promise<void> {
    return this.#hold.finishBlock();
  }

  /** @internal */
  enterBlock(): void {
    this.#hold.enterBlock();
  }

  /**
   * @internal Without this, a plain `using` would throw and keep the lock. Node.js's own `using` cannot be
   * told from a library that inspects the lock, so its block runs, and the release follows in the background.
   */
  get [Symbol.dispose](): () => void {
    if (isCompiledUsing(new Error().stack)) {
      if (!this.#isEntered) void this.#hold.end();
      throw new TypeError(USING_ADVICE);
    }
    return () => {
      void this.#hold.end();
      process.emitWarning(`lockd: ${USING_ADVICE}`);
      if (this.#hold.loss && !this.#hasThrown) throw this.#hold.loss;
    };
  }

  /** Is release, but does not repeat a loss that check or token has thrown: the two would become a SuppressedError. */
  get [Symbol.asyncDispose](): () => Promise<void> {
    if (isCompiledUsing(new Error().stack)) this.#enter();
    this.enterBlock(); // reading this property is all that a native `await using` does first
    return this.#dispose;
  }

  /** Keeps a block from running under a lock that is gone, or that another block will release. */
  #enter(): void {
    if (this.#hold.stopError && !this.#isEntered) void this.#hold.end(); // no block will do it
    this.check();
    if (this.#isEntered) throw new LockdError("another block is using this lock; call client.lock for each block");
    this.#isEntered = true;
  }

  #dispose(): Promise<void> {
    return this.#hasThrown ? this.#hold.end() : this.release();
  }
}

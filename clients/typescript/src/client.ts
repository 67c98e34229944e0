import { randomInt } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { Cancellation, forwardAbort } from "./cancellation.js";
import { inForeground, now, waitAtMost } from "./clock.js";
import { type Cluster, duration } from "./cluster.js";
import { closeIdleConnections } from "./connections.js";
import { Deadline } from "./deadline.js";
import { isRefused, LockdError, LockLost, Refused, Unavailable } from "./errors.js";
import { Hold } from "./hold.js";
import { type Holder, readHolders } from "./holders.js";
import { IdleSessions } from "./idle.js";
import type { Json } from "./json.js";
import { type NoGenerator, refuseGeneratorFunction, refuseUnfinishedWork } from "./lazy.js";
import { Lock } from "./lock.js";
import { checkName, checkOptions, MAX_WAIT_MS, refFields } from "./options.js";
import type { AcquireOptions, Call, ClientOptions, KeyOptions, LockOptions, QueryOptions } from "./options.js";
import { clusterChooser } from "./redirect.js";
import { hasSessions, Session } from "./session.js";
import { TICK_MS } from "./stream.js";
import { sleep } from "./timers.js";

const DEFAULT_TTL_MS = 60_000;
/** How long a refused call waits for the name of a tree, and for its session to be closed. */
const AFTER_REFUSAL_MS = 1000;
/** A call that has more others beside it opens its session with a log entry of its own. */
const MAX_RESERVING = 4;
/** How long close waits for running blocks. It is short, because a block may be the caller. */
const CLOSE_WAIT_MS = 2000;

/** Returns 80 random bits. Unlike randomBytes, randomInt draws from a buffer. */
function newRunId(): string {
  const bits = Buffer.allocUnsafe(10);
  bits.writeUIntBE(randomInt(2 ** 40), 0, 5);
  bits.writeUIntBE(randomInt(2 ** 40), 5, 5);
  return `node-${bits.toString("hex")}`;
}

const printable = (text: string) => [...text.replace(/\p{C}/gu, "")].slice(0, 64).join("");

/**
 * A client of one cluster. It does not keep the process alive. Clients share their connections, so one
 * that is never closed leaks nothing.
 */
export class Client {
  readonly #chooseCluster: () => Cluster;
  readonly #newSession: Json;
  readonly #idle = new IdleSessions();
  readonly #timeoutMs?: number;
  /** The locks from their request to the end of their release. */
  readonly #locks = new Set<Hold>();
  /** The calls that are under way, with the means to cancel them. */
  readonly #calls = new Map<Cancellation, Promise<unknown>>();
  #closed?: Promise<void>;

  /** Throws Refused for a bad option, and LockdError for bad addresses or credentials. */
  constructor(options: ClientOptions = {}) {
    checkOptions("new Client", options);
    this.#chooseCluster = clusterChooser(options);
    this.#timeoutMs = options.timeoutMs ?? undefined;
    const client = { name: printable(basename(process.argv[1] ?? "node")), host: printable(hostname()), pid: process.pid };
    const ttl = duration(options.ttlMs ?? DEFAULT_TTL_MS);
    this.#newSession = { ttl, lock_delay: duration(options.lockDelayMs), client };
  }

  /**
   * Locks all references, such as "prod/db", or none; with options.any, that many of them. It rejects with
   * Refused, Unavailable or the reason of options.signal, and then nothing stays locked or queued.
   */
  lock(refs: string | string[], options: LockOptions = {}): Promise<Lock> {
    return this.#call("lock", options, (signal) => this.#acquire(refFields(refs, options), options, signal));
  }

  /**
   * Is lock for the time of work, whose result it returns. If work returns, that is a success, unless options.signal
   * has cancelled it. If work throws, the lock is released with that failure, as by Lock.fail, and the error goes on.
   *
   * The work must be finished when it returns. A generator function is refused with a TypeError before anything is
   * locked. If work returns an iterator, an open stream or an array of pending promises, that TypeError is its failure.
   */
  async withLock<T, Step = never>(
    refs: string | string[], options: LockOptions,
    work: ((lock: Lock) => T | { throw(error: never): Step }) & NoGenerator<Step>,
  ): Promise<Awaited<T>> {
    refuseGeneratorFunction(work);
    const lock = await this.lock(refs, options);
    lock.enterBlock();
    let result: Awaited<T>;
    try {
      lock.check(); // the client may have been closed since the grant
      result = await (work(lock) as T);
      await refuseUnfinishedWork(result);
    } catch (error) {
      await lock.failBlock(error).catch(() => {}); // the error of the work says more than a loss
      throw error;
    }
    await lock.finishBlock();
    return result;
  }

  /** Locks a key, which up to options.limit runs may hold. It waits and fails like lock. */
  lockKey(key: string, options: KeyOptions = {}): Promise<Lock> {
    return this.#call("lockKey", options, (signal) => {
      checkName("key", key);
      return this.#acquire({ key, limit: options.limit ?? undefined }, options, signal);
    });
  }

  /** Returns the runs that hold a reference, then those that hold a tree above it, then its freezes. */
  holders(ref: string, options: QueryOptions = {}): Promise<Holder[]> {
    return this.#call("holders", options, (signal) => this.#query("ref", ref, signal));
  }

  /** Returns the runs that hold a key. */
  keyHolders(key: string, options: QueryOptions = {}): Promise<Holder[]> {
    return this.#call("keyHolders", options, (signal) => this.#query("key", key, signal));
  }

  /**
   * Releases the client's locks as Lock.release does. They count as lost from now on. Calls that wait, and all later
   * ones, reject with LockdError. It never rejects, and may be called again.
   *
   * A running block of withLock or `await using` keeps its lock until it is left, and the client keeps renewing it.
   * close waits up to 2 s for that, and then warns.
   */
  close(): Promise<void> {
    if (!this.#closed) {
      // The locks' listeners run below, and must find the client closed.
      this.#closed = inForeground(Promise.resolve().then(() => this.#drain()));
      for (const cancel of this.#calls.keys()) cancel.abort(new LockdError("the client is closed"));
      for (const lock of this.#locks) lock.noteClose();
    }
    return this.#closed;
  }

  /** Is close. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #drain(): Promise<void> {
    // A call that is under way ends its own lock.
    const held = [...this.#locks].filter((lock) => lock.tokens.size > 0);
    for (const lock of held) {
      if (!lock.runningBlock) void lock.end();
    }
    await waitAtMost(CLOSE_WAIT_MS, Promise.all(held.map((lock) => lock.runningBlock)));
    await Promise.allSettled(this.#calls.values());
    const running = held.filter((lock) => lock.runningBlock).map((lock) => lock.names).join(", ");
    if (running) process.emitWarning(`lockd: the client is closed, but these locks are still held: ${running}`);
    await Promise.all([...this.#locks].filter((lock) => !lock.runningBlock).map((lock) => lock.end()));
    await this.#idle.close();
    if (!hasSessions()) closeIdleConnections();
  }

  /** Runs work with a signal that aborts with options.signal, and when the client is closed. */
  #call<T>(name: Call, options: QueryOptions, work: (signal: Cancellation) => Promise<T>): Promise<T> {
    const cancel = new Cancellation();
    const run = async () => {
      if (this.#closed) throw new LockdError("the client is closed");
      checkOptions(name, options);
      const stopForwarding = options.signal ? forwardAbort(options.signal, cancel) : undefined;
      try {
        return await work(cancel);
      } finally {
        stopForwarding?.();
      }
    };
    const running = run();
    this.#calls.set(cancel, running);
    const result = inForeground(running).finally(() => this.#calls.delete(cancel));
    // "using lock = client.lock(...)" fails in any case. Without this, it would take the lock and keep it.
    const get = (target: object, key: string | symbol, receiver: unknown): unknown => {
      if (key !== Symbol.dispose && key !== Symbol.asyncDispose) return Reflect.get(target, key, receiver);
      const error = new TypeError(`an await is missing: write "await using lock = await client.${name}(...)"`);
      cancel.abort(error);
      result.then((lock) => (lock instanceof Lock ? lock.abandon() : undefined)).catch(() => {});
      throw error;
    };
    // Jest and util.inspect would call a getter, but they cannot find these keys in a proxy.
    return Object.setPrototypeOf(result, new Proxy(Object.create(Object.getPrototypeOf(result)), { get }));
  }

  #query(kind: "ref" | "key", name: string, signal: Cancellation): Promise<Holder[]> {
    checkName(kind, name);
    return readHolders(this.#chooseCluster(), kind, name, { signal, deadline: new Deadline(this.#timeoutMs) });
  }

  async #acquire(names: Json, options: AcquireOptions, signal: Cancellation): Promise<Lock> {
    const cluster = this.#chooseCluster();
    const { waitMs = Infinity, reason, runId, latest, minHoldMs, first, keepOnFailureMs } = options;
    const [waitEnd, deadline] = [now() + waitMs, new Deadline(this.#timeoutMs, waitMs)];
    const isInSeries = this.#idle.noteLock();
    // A reserved or an idle session may be gone, and then the call must start again. With latest, it must not.
    for (let mayFail = !latest; ; mayFail = false) {
      signal.throwIfAborted();
      const reused = mayFail ? this.#idle.take(cluster) : undefined;
      const reserve = (mayFail && this.#calls.size <= MAX_RESERVING) || undefined; // many reservations would collide
      const settings = { reserve, ...this.#newSession };
      const session = reused ?? (await Session.open(cluster, settings, deadline, signal));
      const onEnd = (ended: Hold) => this.#locks.delete(ended);
      const lock = new Hold(session, this.#idle, runId || newRunId(), names, this.#timeoutMs, onEnd);
      lock.mayReuse = isInSeries && !latest;
      this.#locks.add(lock);
      const left = waitEnd - now();
      const asked = Math.min(left, MAX_WAIT_MS);
      try {
        const fields = {
          reason: reason ?? undefined,
          wait: duration(asked),
          latest: (latest && left > 0) || undefined,
          min_hold: duration(minHoldMs),
          until_success: Boolean(options.untilSuccess) || undefined,
          first: Boolean(first) || undefined,
          keep_on_failure: duration(keepOnFailureMs),
          outer_run_id: options.outerRunId || undefined,
        };
        await lock.acquire(fields, waitEnd, deadline, signal);
        lock.callerSignal = options.signal;
        return new Lock(lock);
      } catch (error) {
        const ended = lock.end(); // in an outage, it goes on in the background
        if (signal.aborted) await ended;
        if (error instanceof Refused) await waitAtMost(AFTER_REFUSAL_MS, inForeground(ended));
        const problem = error instanceof Refused ? error.problem : {};
        const hasNoSession = error instanceof LockLost || isRefused(error, "session_not_found");
        const waitedMost = left > asked && problem.code === "occupied" && "waited_ms" in problem && !problem.withdrawn;
        if (hasNoSession) signal.throwIfAborted();
        if (latest || !(hasNoSession || waitedMost)) throw error; // with latest, it would supersede newer requests
        if (now() >= waitEnd && !session.toOpen && !reused) {
          throw new Unavailable(`the request has lost its session: ${(error as Error).message}`, { cause: error });
        }
      }
      if (!session.toOpen && !reused) await sleep(TICK_MS); // otherwise the failure is no sign of trouble
    }
  }
}

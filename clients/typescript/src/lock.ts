// Each lock has a session of its own. Closing it ends the hold, the waiting request and any late copy of it.
import { setTimeout as sleep } from "node:timers/promises";
import { ATTEMPT_MS, type Cluster, duration, type Json, now } from "./cluster.js";
import { isRefused, LockLost, Refused } from "./errors.js";

/** How long a node may hold back its answer to a waiting request. */
const POLL_MS = 5000;
/** If no node works on a release for that long, it goes on in the background. */
const RELEASE_WAIT_MS = 5000;

/** @internal */
export function sendKeepalive(cluster: Cluster, session: string, ttlMs: number, signal?: AbortSignal) {
  const options = { signal, attemptMs: Math.min(ttlMs / 4, ATTEMPT_MS), isCommand: false };
  return cluster.call("POST", `/v1/sessions/${session}/keepalive`, undefined, options);
}

/** A lock that Client has acquired. Declare it with `await using`, or call release. */
export class Lock {
  readonly runId: string;
  /** The fencing token of each name. */
  readonly tokens = new Map<string, number>();
  /** A number below the key's limit that no other holder has. */
  slot = 0;
  /** The last holder, if its hold expired or was broken. It may have left its work half done. */
  previous?: { run_id: string; end: string };

  readonly #cluster: Cluster;
  readonly #session: string;
  readonly #ttlMs: number;
  readonly #work = new AbortController();
  /** Ends the keepalives. They outlast #work if one of several names is broken, and during the release. */
  readonly #lease = new AbortController();
  readonly #onEnd: () => void;
  #renewed: number;
  #path = "";
  #loss?: LockLost;
  #hasThrown = false;
  #ended?: Promise<void>;

  /** @internal */
  constructor(cluster: Cluster, runId: string, opened: { body: Json; sent: number }, onEnd: () => void) {
    this.#cluster = cluster;
    this.runId = runId;
    this.#session = opened.body.id;
    this.#ttlMs = opened.body.ttl_ms;
    this.#renewed = opened.sent;
    this.#onEnd = onEnd;
    void this.#keepAlive();
  }

  /** Aborts, with LockLost as its reason, when the lock is lost or released. Pass it to the work. */
  get signal(): AbortSignal {
    this.#hasLease();
    return this.#work.signal;
  }

  /** The fencing token, to be sent with each write; the highest, for several names. It throws like check. */
  get token(): number {
    this.check();
    return Math.max(...this.tokens.values());
  }

  /** Throws LockLost unless the lock is held. It reads the clock, so it is right even while the event loop is blocked. */
  check(): void {
    this.#hasThrown ||= this.signal.aborted;
    this.#work.signal.throwIfAborted();
  }

  /** Releases the lock. It rejects with LockLost if the lock was not held until now. */
  async release(): Promise<void> {
    this.#hasLease();
    await this.end();
    if (this.#loss) throw this.#loss;
  }

  /** Is release, but does not repeat a loss that check or token has thrown: the two would become a SuppressedError. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#hasThrown ? this.end() : this.release();
  }

  /** @internal */
  async acquire(request: Json, signal?: AbortSignal): Promise<void> {
    this.#path = "key" in request ? "/v1/keys" : "/v1/locks";
    const body = { ...request, run_id: this.runId, session: this.#session, seq: 1, poll: duration(POLL_MS) };
    const either = AbortSignal.any(signal ? [signal, this.signal] : [this.signal]);
    const attemptMs = ATTEMPT_MS + (request.wait ? POLL_MS : 0);
    const send = () => this.#cluster.call("POST", this.#path + "/acquire", body, { signal: either, attemptMs });
    let answer: Json;
    while ((answer = (await send()).body).result === "queued") await sleep(20); // a node that shuts down answers at once
    if (answer.session !== this.#session) this.lose();
    this.check();
    this.slot = answer.slot ?? 0;
    for (const grant of answer.locks ?? [answer]) {
      this.tokens.set(grant.ref ?? grant.key, grant.token);
      this.previous ??= grant.previous;
    }
  }

  /** @internal */
  lose(why = "it was broken or taken over, or its session has ended"): void {
    this.#loss ??= new LockLost(`${[...this.tokens.keys()].join(", ") || "the place in the queue"} is lost: ${why}`);
    this.#work.abort(this.#loss);
  }

  /** @internal */
  end(): Promise<void> {
    if (!this.#ended) {
      const warn = (error: Error) => process.emitWarning(`lockd: run ${this.runId} has not released its lock, which will expire: ${error.message}`);
      this.#ended = new Promise((resolve) => {
        const timer = setTimeout(resolve, RELEASE_WAIT_MS).unref();
        // A caller whose acquire has failed or was aborted does not wait longer.
        const onProgress = () => void (this.tokens.size > 0 && timer.refresh());
        void this.#closeSession(onProgress).catch(warn).then(resolve);
      });
      this.#onEnd();
      this.#work.abort(new LockLost("the lock was released"));
    }
    return this.#ended;
  }

  #hasLease(): boolean {
    const margin = Math.min(this.#ttlMs / 10, 2000); // for the work to stop
    if (!this.#lease.signal.aborted && now() >= this.#renewed + this.#ttlMs - margin) {
      this.#lease.abort();
      if (!this.#ended) this.lose("no keepalive was answered in time");
    }
    return !this.#lease.signal.aborted;
  }

  async #keepAlive(): Promise<void> {
    const [signal, ttl] = [this.#lease.signal, this.#ttlMs];
    // A single timer for the end of the lease would stop while the machine is suspended.
    const ticker = setInterval(() => this.#hasLease(), Math.min(ttl / 50, 250)).unref();
    while (this.#hasLease()) {
      try {
        await sleep(Math.max(this.#renewed + ttl / 3 - now(), Math.min(ttl / 20, 1000)), undefined, { signal, ref: false });
        const kept = await sendKeepalive(this.#cluster, this.#session, ttl, signal);
        if (this.#hasLease()) this.#renewed = kept.sent;
        if (kept.body.lost && !this.#ended) this.lose();
      } catch (error) {
        if (!isRefused(error, "session_not_found")) continue;
        this.#lease.abort();
        if (!this.#ended) this.lose();
      }
    }
    clearInterval(ticker);
  }

  async #closeSession(onProgress: () => void): Promise<void> {
    const unlessRefused = (error: unknown) => {
      if (!(error instanceof Refused)) throw error;
    };
    const gives = [...this.tokens].map(([name, token]) => ({ [this.#path === "/v1/keys" ? "key" : "ref"]: name, token }));
    if (gives.length > 0) {
      const body = { ...(gives.length === 1 ? gives[0] : { refs: gives }), run_id: this.runId, session: this.#session, seq: 2 };
      await this.#cluster.call("POST", this.#path + "/release", body, { onProgress })
        .catch((error) => (isRefused(error, "not_held", "session_not_found") ? this.lose() : unlessRefused(error)))
        .finally(() => this.#lease.abort());
      onProgress();
    }
    this.#lease.abort();
    await this.#cluster.call("DELETE", `/v1/sessions/${this.#session}`, undefined, { onProgress }).catch(unlessRefused);
  }
}

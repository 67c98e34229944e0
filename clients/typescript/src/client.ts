import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ATTEMPT_MS, Cluster, duration, type Json, now } from "./cluster.js";
import { isRefused, LockLost, Refused, Unavailable } from "./errors.js";
import { Lock, sendKeepalive } from "./lock.js";
import { TICK_MS, watch } from "./stream.js";

/** The longest wait that the cluster accepts. */
const MAX_WAIT_MS = 24 * 3600_000;

export interface ClientOptions {
  /** A file of `lockctl user add`, or its content. The default is LOCKD_CREDENTIALS. */
  credentials?: string;
  /** The nodes' URLs. The default is LOCKD_ADDR, else those in the credentials, else the local cluster. */
  addresses?: string[];
  /** How long the locks of a process stay after it has died, 1 s to 24 h. The default is 15 s. */
  ttlMs?: number;
  /** How long they stay closed after that, and after a break, up to 60 s. */
  lockDelayMs?: number;
  /**
   * How long a call goes on while no node serves it. The default is 30 s, not counting up to 5 minutes
   * in which a node is working on the command.
   */
  timeoutMs?: number;
}

export interface AcquireOptions {
  /** Limits the waiting; 0 only tries. The default is no limit. */
  waitMs?: number;
  /** Ends the waiting. It has no effect once the lock is held. */
  signal?: AbortSignal;
  /** Is shown to users who ask who holds the lock. */
  reason?: string;
  /** Makes several locks those of one run, so that the cluster can refuse a deadlock. */
  runId?: string;
  /** Lets only the newest request for these names wait (rule 19). */
  latest?: boolean;
  /** Keeps the lock closed for so long after the grant, even if it is released (rule 20). */
  minHoldMs?: number;
}

export interface LockOptions extends AcquireOptions {
  /** Excludes only exclusive locks. */
  shared?: boolean;
  /** Also locks everything below the references. */
  tree?: boolean;
}

export interface KeyOptions extends AcquireOptions {
  /** How many runs may hold the key. The default is 1. */
  limit?: number;
}

const printable = (text: string) => [...text.replace(/\p{C}/gu, "")].slice(0, 64).join("");

/** A client of one cluster. It does not keep the process alive, and needs no closing. */
export class Client {
  readonly #cluster: Cluster;
  readonly #newSession: Json;
  /** By session. */
  readonly #held = new Map<string, Lock>();
  #isWatching = false;

  constructor({ addresses, credentials, ttlMs = 15_000, lockDelayMs, timeoutMs }: ClientOptions = {}) {
    this.#cluster = new Cluster(addresses, credentials, timeoutMs);
    const client = { name: printable(basename(process.argv[1] ?? "node")), host: printable(hostname()), pid: process.pid };
    this.#newSession = { ttl: duration(ttlMs), lock_delay: duration(lockDelayMs), client };
  }

  /**
   * Locks all references, such as "prod/db", or none. It rejects with Refused, Unavailable or the reason
   * of options.signal, and then nothing stays locked or queued.
   */
  lock(refs: string | string[], options: LockOptions = {}): Promise<Lock> {
    const [mode, scope] = [options.shared ? "shared" : "exclusive", options.tree ? "tree" : "node"];
    return this.#acquire({ refs: [refs].flat().map((ref) => ({ ref, mode, scope })) }, options);
  }

  /** Locks a key, which up to options.limit runs may hold. It waits and fails like lock. */
  lockKey(key: string, options: KeyOptions = {}): Promise<Lock> {
    return this.#acquire({ key, limit: options.limit }, options);
  }

  async #acquire(names: Json, { waitMs = Infinity, signal, reason, runId, latest, minHoldMs }: AcquireOptions): Promise<Lock> {
    const deadline = now() + waitMs;
    for (;;) {
      const opened = await this.#openSession(signal);
      const lock = new Lock(this.#cluster, runId || `node-${randomBytes(10).toString("hex")}`, opened, () => this.#held.delete(opened.body.id));
      const left = deadline - now();
      try {
        await lock.acquire({ ...names, reason, wait: duration(Math.min(left, MAX_WAIT_MS)), latest: latest && left > 0, min_hold: duration(minHoldMs) }, signal);
        this.#held.set(opened.body.id, lock);
        if (!this.#isWatching) void this.#watch();
        return lock;
      } catch (error) {
        await lock.end();
        const problem = error instanceof Refused ? error.problem : {};
        const hasNoSession = error instanceof LockLost || isRefused(error, "session_not_found");
        const waitedMost = left > MAX_WAIT_MS && problem.code === "occupied" && "waited_ms" in problem && !problem.withdrawn;
        if (latest || !(hasNoSession || waitedMost)) throw error; // with latest, it would supersede newer requests
        if (now() >= deadline) throw new Unavailable("the cluster was too slow, or out of reach, to keep a session alive", { cause: error });
      }
      await sleep(TICK_MS);
    }
  }

  /** If the session is slow to open, its lease begins with a keepalive. Nothing relies on the lease yet. */
  async #openSession(signal?: AbortSignal): Promise<{ body: Json; sent: number }> {
    for (;;) {
      const { body, sent } = await this.#cluster.call("POST", "/v1/sessions", this.#newSession, { signal });
      if (now() < sent + body.ttl_ms / 3) return { body, sent };
      try {
        return { body, sent: (await sendKeepalive(this.#cluster, body.id, body.ttl_ms, signal)).sent };
      } catch (error) {
        if (!isRefused(error, "session_not_found")) throw error;
      }
    }
  }

  async #watch(): Promise<void> {
    const releaseAll = () => this.#held.forEach((lock) => lock.end());
    this.#isWatching = true;
    process.on("beforeExit", releaseAll);
    for (let pause = TICK_MS; ; ) { // short locks need no stream
      await sleep(pause, undefined, { ref: false });
      if (this.#held.size === 0) break;
      const began = now();
      await watch(this.#cluster, () => new Set(this.#held.keys()), (session) => this.#held.get(session)?.lose()).catch(() => {});
      pause = now() - began > 1000 ? TICK_MS : Math.min(2 * pause, ATTEMPT_MS);
    }
    process.off("beforeExit", releaseAll);
    this.#isWatching = false;
  }
}

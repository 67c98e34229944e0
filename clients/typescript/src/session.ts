// Opens sessions and renews them. A session serves one lock at a time, and one request renews many.
import { Cancellation, unlessAborted } from "./cancellation.js";
import { measureStalls, now, stalled, waitAtMost, whenDue } from "./clock.js";
import type { CallOptions, Cluster } from "./cluster.js";
import { freeSpareFile, reserveFiles } from "./connections.js";
import { Deadline, MAX_STALL_MS } from "./deadline.js";
import { isRefused, Unavailable } from "./errors.js";
import type { Json } from "./json.js";
import { ATTEMPT_MS, MAX_BATCH } from "./limits.js";
import { Race } from "./race.js";
import { clearTimeout, setInterval, sleep } from "./timers.js";

/** How long a cancelled call waits for a session that is being opened, in order to close it. */
const LATE_OPEN_MS = 1000;
/** How long the first keepalive of a session that was slow to open waits for others. */
const GATHER_MS = 100;
/** The least time between two attempts of a keepalive that are under way together. */
const MIN_WAIT_MS = 250;
/** A longer TTL lengthens only the lease, so it does not delay the news of a break or of a failed node. */
const MAX_TIMING_BASE_MS = 15_000;

/** Returns the time of which the keepalives' intervals and timeouts are fractions. */
const timingBase = (ttlMs: number): number => Math.min(ttlMs, MAX_TIMING_BASE_MS);
const keepaliveIntervalMs = (ttlMs: number): number => timingBase(ttlMs) / 3;
const keepaliveAttemptMs = (ttlMs: number): number => Math.min(timingBase(ttlMs) / 4, ATTEMPT_MS);

/** A session's lease, as the client counts it. */
export class Session {
  readonly cluster: Cluster;
  readonly id: string;
  readonly ttlMs: number;
  /** Is called when the lease or one of the session's holds is lost. */
  onLoss: (why?: string) => void = () => {};
  /** When the last acknowledged request was sent, by the clock `now`. */
  renewedAt: number;
  /** What the acquire sends to open the session, while that may be only reserved. */
  toOpen?: Json;
  /** Says why the cluster has refused the API token since the last renewal, if it has. */
  denial?: string;
  #lastSeq = 0;
  #stalledAtRenewal = stalled();
  #isRenewed = true;
  readonly #keeper: Keeper;

  private constructor(cluster: Cluster, opened: Json, sent: number, toOpen?: Json) {
    this.cluster = cluster;
    this.toOpen = toOpen;
    this.id = opened.id;
    this.ttlMs = opened.ttl_ms;
    this.renewedAt = sent;
    this.#keeper = Keeper.of(cluster, this.ttlMs);
    this.#keeper.sessions.add(this);
  }

  /** If the session is slow to open, its lease begins with a keepalive. Nothing relies on the lease yet. */
  static async open(cluster: Cluster, settings: Json, deadline: Deadline, signal: Cancellation): Promise<Session> {
    for (;;) {
      signal.throwIfAborted();
      const opening = cluster.call("POST", "/v1/sessions", settings, { deadline });
      try {
        const { body, sent } = await unlessAborted(opening, signal);
        if (body.reserved) return new Session(cluster, body, now(), { ...settings, reserve: undefined });
        if (now() < sent + keepaliveIntervalMs(body.ttl_ms)) return new Session(cluster, body, sent);
        const renewedAt = await unlessAborted(beginLease(cluster, body, deadline), signal);
        if (renewedAt !== undefined) return new Session(cluster, body, renewedAt);
      } catch (error) {
        deadline.stopRetrying();
        const closing = opening.then(({ body }) => closeSession(cluster, body.id)).catch(() => {});
        if (signal.aborted) await waitAtMost(LATE_OPEN_MS, closing);
        throw error;
      }
    }
  }

  /** Numbers a command, so that the cluster applies it once (rule 12). */
  nextSeq(): number {
    this.#lastSeq++;
    return this.#lastSeq;
  }

  /** Returns the fields of a command after which the cluster refuses late copies of all earlier ones. */
  nextFence(): Json {
    const acked = this.#lastSeq || undefined;
    return { session: this.id, seq: this.nextSeq(), acked };
  }

  /** By the clock `now`. It leaves a margin for the work to stop. */
  get leaseEnd(): number {
    return this.renewedAt + this.ttlMs - Math.min(this.ttlMs / 10, 2000);
  }

  /** Reads the clock, and reports a lease that is over to onLoss. */
  hasLease(time = now()): boolean {
    if (this.#isRenewed && time >= this.leaseEnd) {
      const stalledMs = stalled() - this.#stalledAtRenewal;
      this.stopRenewing();
      this.onLoss(stalledMs < this.ttlMs / 4
        ? this.denial ?? "no keepalive was answered in time"
        : `this process was too late to renew it: it was paused, or its event loop was blocked, ` +
          `for ${(stalledMs / 1000).toFixed(1)} s of a TTL of ${this.ttlMs / 1000} s`);
    }
    return this.#isRenewed;
  }

  /** Reports whether no keepalive is late, so that a new lock gets the usual lease. */
  isFresh(): boolean {
    return this.hasLease() && now() < this.renewedAt + timingBase(this.ttlMs) / 2;
  }

  /** Records the answer to a keepalive that was sent at `sent`. kept is undefined if the session is gone. */
  noteKeepalive(sent: number, kept?: Json): void {
    if (!this.hasLease()) return;
    this.denial = undefined;
    if (kept) [this.renewedAt, this.#stalledAtRenewal] = [sent, stalled()];
    else this.stopRenewing();
    if (!kept || kept.lost) this.onLoss();
  }

  stopRenewing(): void {
    this.#isRenewed = false;
    this.#keeper.remove(this);
  }
}

/** The first keepalives that are about to be sent, by cluster. */
const gathering = new Map<Cluster, { ids: string[]; answer: Promise<{ body: Json; sent: number }> }>();

/**
 * Returns when the first keepalive of a session was sent, or undefined if the session has expired.
 * Sessions share the request, because a node lets few keepalives of one address run at a time.
 */
function beginLease(cluster: Cluster, opened: Json, deadline: Deadline): Promise<number | undefined> {
  let batch = gathering.get(cluster);
  if (!batch || batch.ids.length === MAX_BATCH) {
    const ids: string[] = [];
    const options = { attemptMs: keepaliveAttemptMs(opened.ttl_ms), isCommand: false, pool: "probes" } as const;
    const answer = sleep(GATHER_MS).then(() => {
      if (gathering.get(cluster)?.ids === ids) gathering.delete(cluster);
      return cluster.call("POST", "/v1/sessions/keepalive", { ids }, options);
    });
    gathering.set(cluster, (batch = { ids, answer }));
  }
  batch.ids.push(opened.id);
  return new Promise((resolve, reject) => {
    const stopTimer = whenDue(() => deadline.cutOff(), () => reject(new Unavailable("no node answers keepalives")));
    batch.answer.then(({ body, sent }) => {
      deadline.noteAnswer();
      resolve(body.gone?.includes(opened.id) ? undefined : sent);
    }).catch(reject).finally(stopTimer);
  });
}

/** Ends a session with its holds, its waiting request and any late copy of that. By default, it outlasts an outage. */
export function closeSession(
  cluster: Cluster, id: string, { deadline = new Deadline(MAX_STALL_MS), onProgress }: CallOptions = {},
): Promise<unknown> {
  return cluster.call("DELETE", `/v1/sessions/${id}`, undefined, { deadline, onProgress });
}

/** Reports whether the process renews any session. */
export const hasSessions = (): boolean => keepers.size > 0;

const keepers = new Set<Keeper>();

/** Renews the sessions of one cluster that have the same TTL, until none is left. */
class Keeper {
  readonly sessions = new Set<Session>();
  readonly #cluster: Cluster;
  readonly #ttlMs: number;
  readonly #stopped = new Cancellation();
  readonly #stopMeasuring = measureStalls();
  readonly #ticker: NodeJS.Timeout;
  /** No keepalive starts before this time. */
  #nextAt = 0;

  static of(cluster: Cluster, ttlMs: number): Keeper {
    return [...keepers].find((k) => k.#cluster === cluster && k.#ttlMs === ttlMs) ?? new Keeper(cluster, ttlMs);
  }

  private constructor(cluster: Cluster, ttlMs: number) {
    this.#cluster = cluster;
    this.#ttlMs = ttlMs;
    // A single timer for the end of a lease would stop while the machine is suspended.
    this.#ticker = setInterval(() => this.#tick(), Math.min(timingBase(ttlMs) / 50, 250)).unref();
    keepers.add(this);
    reserveFiles();
  }

  remove(session: Session): void {
    if (!this.sessions.delete(session) || this.sessions.size > 0) return;
    clearTimeout(this.#ticker);
    this.#stopped.abort("no session is left");
    this.#stopMeasuring();
    keepers.delete(this);
    while (keepers.size === 0 && freeSpareFile());
  }

  #tick(): void {
    reserveFiles();
    const time = now();
    let isDue = false;
    for (const session of this.sessions) {
      if (session.hasLease(time) && time >= session.renewedAt + keepaliveIntervalMs(this.#ttlMs)) isDue = true;
    }
    if (isDue && time >= this.#nextAt) void this.#renew();
  }

  /** Renews the oldest sessions first, so that a flood of new requests cannot delay a holder. */
  async #renew(): Promise<void> {
    this.#nextAt = Infinity;
    const all = [...this.sessions];
    try {
      while (all.length > 0) {
        const batch = all.splice(0, MAX_BATCH);
        const ids = batch.map((session) => session.id);
        // If one of these is missing, its TTL has not begun, or its acquire will find it gone.
        const alive = new Map<string, Json>(batch.filter((session) => session.toOpen).map(({ id }) => [id, {}]));
        const { body, sent } = await this.#send(ids);
        for (const kept of body.alive ?? []) alive.set(kept.id, kept);
        for (const session of batch) session.noteKeepalive(sent, alive.get(session.id));
      }
    } catch (error) { // the next round tries again, until the leases are over
      if (isRefused(error, "unauthenticated")) {
        const denial = `its keepalives were refused as ${(error as Error).message}`;
        for (const session of this.sessions) session.denial = denial;
      }
    }
    this.#nextAt = now() + timingBase(this.#ttlMs) / 20;
  }

  /** It goes on until a node responds, or no session is left. */
  async #send(ids: string[]): Promise<{ body: Json; sent: number }> {
    const race = new Race(() => {
      const leaseEnd = [...this.sessions].reduce((end, session) => Math.min(end, session.leaseEnd), Infinity);
      return Math.max((leaseEnd - now()) / 2, this.#ttlMs / 30, MIN_WAIT_MS);
    });
    const stopListening = this.#stopped.onAbort(() => race.end());
    try {
      return await this.#cluster.call("POST", "/v1/sessions/keepalive", { ids }, {
        race, signal: this.#stopped, deadline: new Deadline(Infinity), attemptMs: keepaliveAttemptMs(this.#ttlMs),
        pool: "keepalives",
      });
    } finally {
      stopListening();
      race.end();
    }
  }
}

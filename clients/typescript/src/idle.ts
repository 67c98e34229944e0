// Keeps the sessions of released locks for the next locks of one client, which then need no request to open one.
// A session serves one lock at a time, so the failure of one lock cannot affect another. See clients/DESIGN.md.
import { now, waitAtMost } from "./clock.js";
import type { Cluster } from "./cluster.js";
import { Deadline } from "./deadline.js";
import { closeSession, type Session } from "./session.js";
import { clearTimeout, setTimeout } from "./timers.js";

/** How long a session waits for the next lock, and the longest pause within a series of locks. */
const IDLE_MS = 1000;
/** Closing a kept session costs a log entry, so a shorter series keeps none. */
const MIN_SERIES = 8;
/** How long close waits for the cluster. A session that it leaves holds nothing, and expires. */
const CLOSE_WAIT_MS = 1000;

/** The clients that have idle sessions. They share one listener, because Node.js warns of more than ten. */
const inUse = new Set<IdleSessions>();

function closeBeforeExit(): void {
  for (const sessions of inUse) void sessions.close();
}

export class IdleSessions {
  /** The newest is last and is taken first, so that a surplus times out. */
  readonly #idle: { session: Session; since: number }[] = [];
  /** The requests that close a session, until they settle. */
  readonly #closing = new Set<Promise<unknown>>();
  #sweep?: NodeJS.Timeout;
  /** The releases of the current series, and how many of them a new lock has followed. */
  #releases = 0;
  #successors = 0;
  #releasedAt = -Infinity;

  /** Counts a new lock, and reports whether it continues a series, so that another one is likely to follow it. */
  noteLock(): boolean {
    this.#resetAfterPause();
    if (this.#successors === this.#releases) return false; // many locks at once are not a series
    this.#successors++;
    return this.#successors >= MIN_SERIES;
  }

  noteRelease(): void {
    this.#resetAfterPause();
    this.#releases++;
    this.#releasedAt = now();
  }

  #resetAfterPause(): void {
    if (now() - this.#releasedAt <= IDLE_MS) return;
    this.#releases = 0;
    this.#successors = 0;
  }

  /** Returns an open session that holds nothing. A client's cluster changes while it uses a test node. */
  take(cluster: Cluster): Session | undefined {
    const newest = this.#idle.at(-1)?.session;
    if (newest?.cluster !== cluster || !newest.isFresh()) return undefined;
    this.#idle.pop();
    return newest;
  }

  /** Takes over a session whose lock the cluster has released. */
  put(session: Session): void {
    session.onLoss = () => session.stopRenewing();
    this.#idle.push({ session, since: now() });
    if (inUse.has(this)) return;
    if (inUse.size === 0) process.on("beforeExit", closeBeforeExit);
    inUse.add(this);
    this.#scheduleSweep();
  }

  /** Closes the sessions that are idle now. It keeps the process alive meanwhile, and never rejects. */
  async close(): Promise<void> {
    this.#closeIdleSince(Infinity);
    this.#leave();
    if (this.#closing.size > 0) await waitAtMost(CLOSE_WAIT_MS, Promise.all(this.#closing));
  }

  #scheduleSweep(): void {
    const sweep = (): void => {
      this.#closeIdleSince(now() - IDLE_MS);
      if (this.#idle.length > 0) this.#scheduleSweep();
      else this.#leave();
    };
    this.#sweep = setTimeout(sweep, Math.max(this.#idle[0].since + IDLE_MS - now(), 1)).unref();
  }

  #leave(): void {
    clearTimeout(this.#sweep);
    inUse.delete(this);
    if (inUse.size === 0) process.off("beforeExit", closeBeforeExit);
  }

  #closeIdleSince(time: number): void {
    const count = this.#idle.findLastIndex(({ since }) => since <= time) + 1;
    for (const { session } of this.#idle.splice(0, count)) {
      session.stopRenewing();
      const closing: Promise<unknown> = closeSession(session.cluster, session.id, { deadline: new Deadline() })
        .catch(() => {}) // it is gone, or will expire
        .then(() => this.#closing.delete(closing));
      this.#closing.add(closing);
    }
  }
}

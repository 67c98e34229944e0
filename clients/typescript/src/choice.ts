// Chooses the node for the next attempt, by the rule in clients/DESIGN.md.
import { randomInt } from "node:crypto";
import { monotonic } from "./timers.js";

/** How long a node that has failed is asked only after the others. */
const AVOID_MS = 10_000;
/** That many requests within BUSY_WINDOW_MS make a client busy for BUSY_MS. */
const BUSY_REQUESTS = 32;
const BUSY_WINDOW_MS = 4000;
const BUSY_MS = 10_000;
/**
 * So do that many in a row that each take more than SLOW_MS, with less than SLOW_PAUSE_MS between them.
 * One lock takes up to five requests.
 */
const SLOW_REQUESTS = 7;
const SLOW_MS = 100;
const SLOW_PAUSE_MS = 400;
/** How long a new client waits for a TCP connection while other nodes are untried. */
const FIRST_DIAL_MS = 500;

interface Node {
  url: string;
  failedAt: number;
  /** It is random, so that clients neither start at the same node nor move to the same one. */
  rank: number;
}

export class Choice {
  given: string[] = [];
  /** In lower case. */
  voters: string[] = [];
  #nodes = new Map<string, Node>();
  #own = "";
  #servedAt = 0;
  #recent = { since: -Infinity, requests: 0 };
  #slowRequests = 0;
  #respondedAt = -Infinity;
  #busyUntil = -Infinity;

  /** The given nodes, the learned ones, and lanes. */
  get all(): string[] {
    return [...this.#nodes.keys()];
  }

  set all(urls: string[]) {
    const find = (url: string): Node => this.#nodes.get(url) ?? { url, failedAt: -Infinity, rank: randomInt(2 ** 32) };
    this.#nodes = new Map(urls.map((url) => [url, find(url)]));
  }

  /** The node that the client uses until it fails. */
  get own(): string {
    if (!this.#nodes.has(this.#own)) this.#own = this.#best(new Set());
    return this.#own;
  }

  /** Returns leader while the client is busy, and otherwise its own node. It avoids the nodes in tried. */
  pick(tried: Set<string>, leader: string): string {
    const { own } = this;
    // A learned leader counts only after the given nodes have failed.
    const isUsable = this.given.includes(leader) || !this.given.includes(own);
    const isWell = monotonic() - (this.#nodes.get(leader)?.failedAt ?? Infinity) >= AVOID_MS;
    if (monotonic() < this.#busyUntil && isUsable && isWell && !tried.has(leader)) return leader;
    return tried.has(own) ? this.#best(tried) : own;
  }

  /** Voters come first, because the other addresses may be those of machines that are gone. */
  #best(tried: Set<string>): string {
    const last = (has: (url: string) => boolean, a: Node, b: Node): number => Number(has(a.url)) - Number(has(b.url));
    const failedAt = (node: Node): number => Math.max(node.failedAt, this.#servedAt - AVOID_MS); // forgets older ones
    return [...this.#nodes.values()].sort((a, b) =>
      last((url) => tried.has(url), a, b) ||
      failedAt(a) - failedAt(b) ||
      last((url) => !this.voters.includes(url.toLowerCase()), a, b) ||
      last((url) => !this.given.includes(url), a, b) ||
      a.rank - b.rank)[0].url;
  }

  /** A new client cannot know which addresses belong to machines that are off, or gone. */
  dialMs(attempts: number): number | undefined {
    return this.#servedAt === 0 && attempts < this.#nodes.size ? FIRST_DIAL_MS : undefined;
  }

  noteRequest(): void {
    const time = monotonic();
    if (time - this.#recent.since > BUSY_WINDOW_MS) this.#recent = { since: time, requests: 0 };
    this.#recent.requests++;
    if (this.#recent.requests >= BUSY_REQUESTS) this.#busyUntil = time + BUSY_MS;
  }

  /** Detects a caller that loops at a node too far away for BUSY_REQUESTS. began is by the clock `monotonic`. */
  noteResponse(began: number): void {
    if (began < this.#respondedAt) return; // a failover or a batch of grants delays many requests at once
    const time = monotonic();
    if (time - began <= SLOW_MS) this.#slowRequests = 0;
    else if (began - this.#respondedAt >= SLOW_PAUSE_MS) this.#slowRequests = 1;
    else this.#slowRequests++;
    this.#respondedAt = time;
    if (this.#slowRequests >= SLOW_REQUESTS) this.#busyUntil = time + BUSY_MS;
  }

  noteAnswer(): void {
    this.#servedAt = monotonic();
  }

  /** Makes the node that has just renewed a lease the client's own, because it has a connection. */
  keep(url: string): void {
    this.#own = url;
  }

  noteFailure(url: string): void {
    const node = this.#nodes.get(url);
    if (node) node.failedAt = monotonic();
    if (url === this.#own) this.#own = "";
  }
}

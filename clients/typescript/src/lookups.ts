// Finds the addresses of hosts, by the rule for lookups in clients/DESIGN.md.
// Node cannot cancel a lookup. Each one occupies a thread of libuv's pool, and the process cannot exit before it.
import { randomInt } from "node:crypto";
import dns, { type LookupAddress } from "node:dns";
import { isIP } from "node:net";
import { monotonic, sleepInBackground } from "./timers.js";

/** How long a lookup may take before the last known addresses are used. */
const PATIENCE_MS = 250;
/** When a host's first lookup is repeated. After a lost packet, glibc would wait for 5 s. */
const REPEAT_MS = 1000;
/** How many lookups libuv runs at a time, by default. */
const MAX_RUNNING = 2;
/** A result is reused for as long as its lookup took, within these limits. */
const [MIN_REUSE_MS, MAX_REUSE_MS] = [250, 5000];
/** How old the latest lookup of a host must be for a prefetch. */
const PREFETCH_AGE_MS = 300_000;
/** The pause before each prefetch, in which the process is free to exit. */
const PREFETCH_PAUSE_MS = 500;
/** Node uses the same for its own connections. */
const HINTS = process.platform === "win32" ? 0 : dns.ADDRCONFIG;

/** Spreads processes over the nodes. The families keep their order. */
function shuffled(found: LookupAddress[]): LookupAddress[] {
  const all: LookupAddress[] = [];
  for (const each of found) all.splice(randomInt(all.length + 1), 0, each);
  const place = ({ family }: LookupAddress) => found.findIndex((each) => each.family === family);
  return all.sort((a, b) => place(a) - place(b));
}

let running = 0;

class Lookup {
  readonly began = monotonic();
  readonly done: Promise<void>;
  readonly doneOrLate: Promise<void>;
  /** The last known addresses. They keep their order, although name servers rotate them. */
  addresses: LookupAddress[];
  error: Error | null = null;
  sharedUntil = Infinity;

  constructor(host: string, known: LookupAddress[], mayRepeat: boolean) {
    this.addresses = known;
    this.done = new Promise<LookupAddress[]>((resolve, reject) => {
      const ask = () => {
        dns.lookup(host, { all: true, hints: HINTS }, (error, found) => {
          running--;
          if (error) reject(error);
          else resolve(found);
        });
        running++;
      };
      ask();
      if (!mayRepeat) return;
      void sleepInBackground(REPEAT_MS).then(() => {
        // A repeat that had to queue would only delay other hosts and the exit.
        if (this.sharedUntil === Infinity && running < MAX_RUNNING) ask();
      });
    }).then((found) => {
      const order = known.concat(shuffled(found));
      const place = ({ address }: LookupAddress) => order.findIndex((each) => each.address === address);
      this.addresses = [...found].sort((a, b) => place(a) - place(b));
    }).catch((error) => {
      this.error = error;
    }).then(() => {
      const reuseMs = Math.min(Math.max(monotonic() - this.began, MIN_REUSE_MS), MAX_REUSE_MS);
      this.sharedUntil = this.addresses.length > 0 ? monotonic() + reuseMs : 0;
    });
    this.doneOrLate = Promise.race([this.done, sleepInBackground(PATIENCE_MS)]);
  }
}

const latest = new Map<string, Lookup>();
/** The hosts that wait for a prefetch, including the one under way. */
const toPrefetch = new Set<string>();

export const knownAddresses = (host: string): LookupAddress[] => latest.get(host)?.addresses ?? [];

function refresh(host: string, isAwaited: boolean): Lookup {
  const last = latest.get(host);
  if (last && monotonic() < last.sharedUntil) return last;
  const lookup = new Lookup(host, knownAddresses(host), isAwaited && !last);
  latest.set(host, lookup);
  return lookup;
}

/** Brings knownAddresses up to date for a new connection. It throws only if no address is known. */
export async function resolveHost(host: string): Promise<void> {
  const lookup = refresh(host, true);
  await (lookup.addresses.length > 0 ? lookup.doneOrLate : lookup.done);
  // Each caller gets a copy, because it may extend the message.
  if (lookup.addresses.length === 0) throw Object.assign(new Error(lookup.error?.message), lookup.error);
}

function needsPrefetch(host: string): boolean {
  const isName = !isIP(host) && !host.startsWith("[");
  return isName && monotonic() - (latest.get(host)?.began ?? -Infinity) >= PREFETCH_AGE_MS;
}

/** Looks up the hosts that are due, one at a time, so that a failover needs no name server. */
export async function prefetch(urls: string[]): Promise<void> {
  const isRunning = toPrefetch.size > 0;
  urls.map((url) => new URL(url).hostname).filter(needsPrefetch).forEach((host) => toPrefetch.add(host));
  if (isRunning) return;
  for (const host of toPrefetch) {
    await sleepInBackground(PREFETCH_PAUSE_MS);
    if (needsPrefetch(host)) await refresh(host, false).done;
    toPrefetch.delete(host);
  }
}

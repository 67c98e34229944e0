// Two clocks. Leases follow `now`. Timeouts follow `awake`, so that a node is not blamed for the
// time in which this process could not read its answer.
import { uptime } from "node:os";
import { clearTimeout, monotonic, setImmediate, setInterval, setTimeout } from "./timers.js";

/** How often the event loop is sampled. A gap of twice that is a stall. */
const SAMPLE_MS = 100;
/** Timeouts leave room for shorter stalls, so a busy process does not stretch them. */
const LONG_STALL_MS = 500;
/** The resolution of uptime. */
const UPTIME_STEP_MS = 10;
/** Node.js fires a longer timer at once. */
const MAX_TIMER_MS = 2 ** 31 - 1;

let [offset, readAt] = [0, { date: 0, time: -Infinity }];
let [stalledMs, longStalledMs, sampledAt, measurements] = [0, 0, 0, 0];
let sampler: NodeJS.Timeout | undefined;

/** Reads a monotonic clock, in ms, that also runs while the machine is suspended (rule 8). */
export function now(): number {
  const time = monotonic();
  // uptime opens a file. That is slow, and without a free descriptor it rounds down to seconds. The date shows
  // a suspension at once, unless a test has frozen it.
  const hasDateMoved = Math.abs(Date.now() - readAt.date) >= UPTIME_STEP_MS;
  if (process.platform === "linux" && (hasDateMoved || time > readAt.time + SAMPLE_MS)) {
    readAt = { date: Date.now(), time };
    offset = Math.max(offset, uptime() * 1000 - monotonic());
  }
  return time + offset;
}

/** Returns how far the event loop's next sample is overdue, beyond toleratedMs. */
function overdue(time: number, toleratedMs: number): number {
  return measurements > 0 ? Math.max(time - sampledAt - SAMPLE_MS - toleratedMs, 0) : 0;
}

function sample(): void {
  const time = now();
  stalledMs += overdue(time, SAMPLE_MS);
  longStalledMs += overdue(time, LONG_STALL_MS);
  sampledAt = time;
}

/** Returns for how many ms the process has been paused or blocked. It counts during measureStalls. */
export function stalled(): number {
  return stalledMs + overdue(now(), SAMPLE_MS);
}

/** Reads a clock that stands still during a long stall. */
export function awake(): number {
  const time = now();
  return time - longStalledMs - overdue(time, LONG_STALL_MS);
}

/** Counts stalls until the returned function is called. */
export function measureStalls(): () => void {
  if (measurements++ === 0) {
    sampledAt = now();
    // An immediate runs after the sockets were read. A flood of timers is a stall, too.
    sampler = setInterval(() => setImmediate(sample), SAMPLE_MS).unref();
  }
  return () => {
    if (measurements === 1) {
      sample();
      clearTimeout(sampler);
    }
    measurements--;
  };
}

/**
 * Calls action once the clock `awake` reaches due(), which may move to a later time meanwhile.
 * The returned function cancels that.
 */
export function whenDue(due: () => number, action: () => void): () => void {
  const start = (): NodeJS.Timeout =>
    setTimeout(() => {
      if (awake() >= due()) action();
      else timer = start();
    }, Math.min(Math.max(due() - awake(), 1), MAX_TIMER_MS)).unref();
  let timer = start();
  return () => clearTimeout(timer);
}

/** Keeps the process alive until work has settled. The package's other timers and sockets do not. */
export async function inForeground<T>(work: Promise<T>): Promise<T> {
  const timer = setInterval(() => {}, MAX_TIMER_MS);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}

/** Waits until work has settled, but for timeoutMs at most. */
export function waitAtMost(timeoutMs: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, timeoutMs);
    const finish = (): void => {
      clearTimeout(timer);
      resolve();
    };
    work.then(finish, finish);
  });
}

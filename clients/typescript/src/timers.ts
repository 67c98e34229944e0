// Node's real timers. Test tools replace the global ones, and some also those of "node:timers", before or
// after this package is loaded. No other file may import timers.
import { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import timers from "node:timers";

type Start = (action: () => void, ms: number) => NodeJS.Timeout;
type Timer = new (action: () => void, ms: number, args: undefined, repeats: boolean, isRef: boolean) => NodeJS.Timeout;

/** If the timers are fakes already, it returns the class of the real ones, which a socket still uses. */
function behindFakes(): Timer | undefined {
  const [socket, sample] = [new Socket().setTimeout(1000), timers.setTimeout(() => {}, 1000)];
  const real = Object.getOwnPropertySymbols(socket).map((key) => Reflect.get(socket, key)).find((part) => part?.refresh);
  socket.destroy();
  timers.clearTimeout(sample);
  return real && !(sample instanceof real.constructor) ? real.constructor : undefined;
}

const Real = behindFakes();
const starter = (usual: Start, repeats: boolean): Start =>
  Real ? (action, ms) => new Real(action, ms, undefined, repeats, true).refresh() : usual;

export const setTimeout = starter(timers.setTimeout, false);
export const setInterval = starter(timers.setInterval, true);
export const setImmediate: (action: () => void) => void = Real ? (action) => setTimeout(action, 1) : timers.setImmediate;
/** It also ends an interval. */
export const clearTimeout: (timer?: NodeJS.Timeout) => void = Real ? (timer) => timer?.close() : timers.clearTimeout;
export const monotonic: () => number = performance.now.bind(performance);

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
/** Is sleep, but does not keep the process alive. */
export const sleepInBackground = (ms: number): Promise<void> => new Promise((wake) => setTimeout(wake, ms).unref());

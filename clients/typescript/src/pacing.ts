// Spreads a flood of the process's own requests over many turns of the event loop, so that
// keepalives run in between.
import { setImmediate } from "./timers.js";

const STEPS_PER_TURN = 16;

const waiting: (() => void)[] = [];
let steps = 0;

function beginTurn(): void {
  const admitted = waiting.splice(0, STEPS_PER_TURN);
  steps = admitted.length;
  if (steps > 0) setImmediate(beginTurn);
  admitted.forEach((resume) => resume());
}

/** Resolves at once, unless this turn of the event loop has had its share. Callers keep their order. */
export function pace(): Promise<void> {
  if (steps === 0) setImmediate(beginTurn);
  return steps++ < STEPS_PER_TURN ? Promise.resolve() : new Promise((resume) => waiting.push(resume));
}

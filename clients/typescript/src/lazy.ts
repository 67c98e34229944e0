// Refuses work that would run after withLock has released its lock. No check here starts that work.
import { isReadable, isWritable, Stream, Writable } from "node:stream";
import { ReadableStream } from "node:stream/web";
import { types } from "node:util";

/**
 * Makes the compiler refuse a function that returns a generator. Step is inferred only from a generator's `throw`.
 * A condition on T itself would also refuse each generic function that wraps withLock.
 */
export type NoGenerator<Step> = [Step] extends [never] ? object
  : unknown extends Step ? object
  : "a generator would run after the release; iterate over it inside withLock";

/** Unlike types.isGeneratorFunction, the tag also reveals a bound function. */
export function refuseGeneratorFunction(work: unknown): void {
  if (!Object.prototype.toString.call(work).endsWith("GeneratorFunction]")) return;
  const remedy = "pass a function that iterates over the generator";
  throw new TypeError(`withLock refuses a generator function, whose body would run after the release; ${remedy}`);
}

/** Rejects with a TypeError if result is unfinished work, or is an array, a set or a map that contains some. */
export async function refuseUnfinishedWork(result: unknown): Promise<void> {
  if (!isObject(result)) return;
  const parts = partsOf(result);
  const promises = parts.filter(types.isPromise);
  let fulfilled = 0;
  let rejected = 0;
  // The handlers also keep a later rejection from crashing a program that never got these promises.
  for (const promise of promises) Promise.prototype.then.call(promise, () => fulfilled++, () => rejected++);
  await undefined; // the handlers of settled promises run first
  if (fulfilled + rejected < promises.length) refuse("promises that are still pending", AWAIT_ALL);
  if (rejected > 0) refuse("a rejected promise", AWAIT_ALL);
  for (const part of parts) refuseLazyValue(part);
}

const AWAIT_ALL = "await Promise.all(...) or Promise.allSettled(...) in it, and return that result";

function refuse(what: string, remedy: string): never {
  throw new TypeError(`withLock's function has not finished its work: it returned ${what}; ${remedy}`);
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

const hasMethod = (value: object, key: PropertyKey): boolean =>
  key in value && typeof Reflect.get(value, key) === "function";

/** Returns result, and the objects in its arrays, sets and maps at any depth. */
function partsOf(result: object): object[] {
  const parts = new Set([result]);
  for (const part of parts) {
    if (!Array.isArray(part) && !types.isSet(part) && !types.isMap(part)) continue;
    for (const item of part.values()) {
      if (isObject(item)) parts.add(item);
    }
  }
  return [...parts];
}

function refuseLazyValue(value: object): void {
  if (value instanceof Stream || value instanceof ReadableStream) {
    if (isOpen(value)) refuse("an open stream", "read it to its end there, or await pipeline(...)");
  } else if (hasMethod(value, Symbol.asyncIterator)) {
    refuse("an async generator or iterable", "iterate over it there, or await Array.fromAsync(...)");
  } else if (hasMethod(value, Symbol.iterator) && hasMethod(value, "next")) {
    refuse("a generator or an iterator", "iterate over it there, or return Array.from(...)");
  } else if (hasMethod(value, "then") && !types.isPromise(value)) {
    // Only a call of `then` could tell its state, and that starts a lazy query.
    refuse("a thenable that may be pending", AWAIT_ALL);
  }
}

function isOpen(stream: Stream | ReadableStream): boolean {
  const isFlushing = stream instanceof Writable && stream.writableEnded && !stream.writableFinished;
  if (isFlushing) return !stream.destroyed;
  return Boolean(isReadable(stream as ReadableStream) || isWritable(stream as Writable));
}

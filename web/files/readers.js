// Reads that cost too much to repeat each time the page is drawn.

import { get } from "./api.js";

const pageSize = 1000;
// A read stays in use for pauses times as long as it took, up to maxPauseMS.
const pauses = 5, maxPauseMS = 15000;

const readers = new Map(), memory = new Map();

// paced returns a function that calls read, or returns the promise of a call that is running or recent.
export function paced(read) {
  let result, nextAt = 0;
  return () => {
    const began = performance.now();
    if (began < nextAt) return result;
    nextAt = Infinity;
    result = read();
    result.then(() => (nextAt = performance.now() + Math.min(maxPauseMS, pauses * (performance.now() - began))),
      () => (nextAt = 0));
    return result;
  };
}

// readWith keeps a reader in a slot, with what it has read, for as long as the user and its parameters stay the same.
export function readWith(slot, newReader, user, ...parameters) {
  const key = JSON.stringify([user, parameters]), old = readers.get(slot);
  if (old?.key !== key) {
    old?.controller.abort();
    const controller = new AbortController();
    readers.set(slot, { key, controller, read: newReader(...parameters, controller.signal) });
  }
  return readers.get(slot).read();
}

// resourceReader returns a function that reads all pages of the resources that match query, as one page.
export const resourceReader = (query, signal) => paced(async () => {
  const read = (after) => get("resources", { ...query, after, limit: pageSize, consistency: "stale" });
  const first = await read(), resources = [...first.resources];
  for (let page = first; page.next; ) {
    signal.throwIfAborted();
    page = await read(page.next);
    resources.push(...page.resources);
  }
  return { ...first, resources };
});

// remembered calls read once for a key, and reuses its result for lifetimeMS(result). It forgets an error at once.
export function remembered(key, lifetimeMS, read) {
  if (!memory.has(key)) {
    const result = read(), forget = () => memory.delete(key);
    memory.set(key, result);
    result.then((value) => setTimeout(forget, lifetimeMS(value)), forget);
  }
  return memory.get(key);
}

// forgetResources makes the next reads of resources ask the node, after an action that may have changed them.
export function forgetResources() {
  for (const slot of readers.keys()) if (slot !== "spans") readers.delete(slot);
}

// forgetAll keeps what one user has read from the next user.
export const forgetAll = () => memory.clear();

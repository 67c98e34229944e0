// Cancels the package's own work. AbortSignal is costly to create, and AbortSignal.any cannot be undone, so a signal
// that the program reuses would grow with each call.

/** An AbortController and its signal in one. */
export class Cancellation {
  aborted = false;
  reason: unknown;
  readonly #listeners = new Set<(reason: unknown) => void>();

  abort(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const listener of this.#listeners) listener(reason);
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }

  /** Calls listener on the abort, or at once after it. The returned function removes the listener. */
  onAbort(listener: (reason: unknown) => void): () => void {
    if (this.aborted) listener(this.reason);
    else this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Settles like work, or rejects with the reason of signal. The work continues in that case. */
export function unlessAborted<T>(work: Promise<T>, signal: Cancellation): Promise<T> {
  return new Promise((resolve, reject) => {
    const stopListening = signal.onAbort(reject);
    work.then(resolve, reject).then(stopListening);
  });
}

/** The followers of a signal share one listener, because Node.js warns of more than ten. */
const followers = new WeakMap<AbortSignal, Set<Cancellation>>();

function abortFollowers(this: AbortSignal): void {
  for (const follower of followers.get(this) ?? []) follower.abort(this.reason);
}

/** Aborts follower when a signal of the program aborts, until the returned function is called. */
export function forwardAbort(signal: AbortSignal, follower: Cancellation): () => void {
  if (signal.aborted) follower.abort(signal.reason);
  const all = followers.get(signal) ?? new Set();
  if (all.size === 0) signal.addEventListener("abort", abortFollowers);
  all.add(follower);
  followers.set(signal, all);
  return () => {
    all.delete(follower);
    if (all.size === 0) signal.removeEventListener("abort", abortFollowers);
  };
}

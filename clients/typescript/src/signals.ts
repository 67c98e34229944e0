// Links abort signals. AbortSignal.any cannot be undone, so a long-lived signal would grow with each call.

/** The followers of a signal share one listener, because Node.js warns of more than ten. */
const followers = new WeakMap<AbortSignal, Set<AbortController>>();

function abortFollowers(this: AbortSignal): void {
  for (const follower of followers.get(this) ?? []) follower.abort(this.reason);
}

/** Aborts follower when signal aborts, until the returned function is called. */
export function forwardAbort(signal: AbortSignal, follower: AbortController): () => void {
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

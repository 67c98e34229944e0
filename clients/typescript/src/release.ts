// Tells the cluster how the work under a lock has turned out.
import type { CallOptions, Cluster } from "./cluster.js";
import { Refused } from "./errors.js";
import type { Json } from "./json.js";

const MAX_FAILURE_BYTES = 256;

/** Returns the type of a thrown value. Its message may contain a secret, so the cluster is not told of that. */
export function typeOf(error: unknown): string {
  if (!(error instanceof Error)) return typeof error;
  return error.name === "Error" ? error.constructor.name : error.name;
}

/** Returns a text that the cluster accepts as a failure. */
export function failureText(text: string): string {
  const bytes = new Uint8Array(MAX_FAILURE_BYTES);
  const { written } = new TextEncoder().encodeInto(text.replace(/[\p{Cc}\s]+/gu, " ").trim(), bytes);
  return new TextDecoder().decode(bytes.subarray(0, written)) || "failed";
}

/** Sends a release, which also closes its session if body has `close`. It rejects if no node serves. */
export async function sendRelease(
  cluster: Cluster, path: string, body: Json, options: CallOptions,
): Promise<{ isLost: boolean; isSessionGone: boolean; refusal?: Refused }> {
  let mayHaveClosed = false;
  const onUnknownOutcome = (): void => {
    mayHaveClosed = Boolean(body.close);
  };
  try {
    await cluster.call("POST", path, body, { onUnknownOutcome, ...options });
    return { isLost: false, isSessionGone: Boolean(body.close) };
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    // The stored response to an earlier attempt is gone with the session that it has closed (rule 8).
    if (error.code === "session_not_found") return { isLost: !mayHaveClosed, isSessionGone: true };
    if (error.code === "not_held") return { isLost: true, isSessionGone: false };
    return { isLost: false, isSessionGone: false, refusal: error };
  }
}

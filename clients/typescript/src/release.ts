// Tells the cluster how the work under a lock has turned out.
import { inspect } from "node:util";
import type { CallOptions, Cluster } from "./cluster.js";
import { isBelowLevel, Refused } from "./errors.js";
import type { Json } from "./json.js";

const MAX_FAILURE_BYTES = 256;

/** Returns a text that the cluster accepts as a failure. */
export function failureText(error: unknown): string {
  const text = typeof error === "string" ? error
    : error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
  const bytes = new Uint8Array(MAX_FAILURE_BYTES);
  const { written } = new TextEncoder().encodeInto(text.replace(/[\p{Cc}\s]+/gu, " ").trim(), bytes);
  return new TextDecoder().decode(bytes.subarray(0, written)) || "failed";
}

/** Sends a release, without the fields of body that the cluster is too old for. It rejects if no node serves. */
export async function sendRelease(
  cluster: Cluster, path: string, body: Json, options: CallOptions,
): Promise<{ isLost: boolean; isSessionGone: boolean; refusal?: Refused }> {
  let mayHaveClosed = false;
  const onUnknownOutcome = (): void => {
    if (body.close) mayHaveClosed = true;
  };
  for (;;) {
    try {
      await cluster.call("POST", path, body, { onUnknownOutcome, ...options });
      return { isLost: false, isSessionGone: Boolean(body.close) };
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      // The stored response to an earlier attempt is gone with the session that it has closed (rule 8).
      if (error.code === "session_not_found") return { isLost: !mayHaveClosed, isSessionGone: true };
      if (error.code === "not_held") return { isLost: true, isSessionGone: false };
      const older = forLowerLevel(body, error);
      if (!older) return { isLost: false, isSessionGone: false, refusal: error };
      body = older;
    }
  }
}

/** Returns body without its newest fields, or undefined unless the cluster is too old for them. */
function forLowerLevel(body: Json, refusal: Refused): Json | undefined {
  if (body.unfinished && isBelowLevel(4, refusal)) return { ...body, unfinished: undefined };
  const needsLevel3 = body.failure || body.close;
  if (needsLevel3 && isBelowLevel(3, refusal)) return { ...body, failure: undefined, close: undefined };
  return undefined;
}

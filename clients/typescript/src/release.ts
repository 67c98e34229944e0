// Tells the cluster how the work under a lock has turned out.
import { inspect } from "node:util";
import type { CallOptions, Cluster } from "./cluster.js";
import { Refused } from "./errors.js";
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
): Promise<{ isLost: boolean; isSessionGone: boolean }> {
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
      const older = error.code === "invalid_request" && forLowerLevel(body);
      if (!older) return { isLost: error.code === "not_held", isSessionGone: false };
      body = older;
    }
  }
}

/** Returns body without its newest fields, or undefined if level 1 knows them all. */
function forLowerLevel(body: Json): Json | undefined {
  if (body.unfinished) return { ...body, unfinished: undefined }; // needs level 4
  if (body.failure || body.close) return { ...body, failure: undefined, close: undefined }; // need level 3
  return undefined;
}

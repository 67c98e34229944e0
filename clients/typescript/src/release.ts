// Tells the cluster how the work under a lock has turned out.
import { inspect } from "node:util";
import type { CallOptions, Cluster } from "./cluster.js";
import { isRefused, Refused } from "./errors.js";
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
): Promise<{ isLost: boolean }> {
  for (;;) {
    try {
      await cluster.call("POST", path, body, options);
      return { isLost: false };
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      const older = error.code === "invalid_request" && forLowerLevel(body);
      if (!older) return { isLost: isRefused(error, "not_held", "session_not_found") };
      body = older;
    }
  }
}

/** Returns body without its newest fields, or undefined if level 1 knows them all. */
function forLowerLevel(body: Json): Json | undefined {
  if (body.unfinished) return { ...body, unfinished: undefined }; // needs level 4
  if (body.failure) return { ...body, failure: undefined }; // needs level 3
  return undefined;
}

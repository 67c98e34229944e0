// Ends an acquire whose outcome is unknown, without releasing what its run holds.
import { Cancellation } from "./cancellation.js";
import { isRefused } from "./errors.js";
import type { Json } from "./json.js";
import { SEQ, type Session } from "./session.js";
import { clearTimeout, setTimeout } from "./timers.js";

/** How long a cancelled call may take to save the other locks of its run. */
const RECALL_MS = 2000;
/** A release that names this token releases nothing. */
const NO_TOKEN = Number.MAX_SAFE_INTEGER;

/**
 * Reports whether the cluster can no longer grant `acquire`, which is the body of a request. The cluster
 * may have granted it already. A waiting request for a key cannot be recalled.
 */
export async function recall(
  { cluster, sender, usedSeq }: Session, acquire: Json, cancel: Cancellation,
): Promise<boolean> {
  const signal = new Cancellation();
  const timer = setTimeout(() => signal.abort(new Error("no answer")), RECALL_MS);
  const stopListening = cancel.onAbort((reason) => signal.abort(reason));
  const { run_id, session, key, refs, ref = refs?.[0].ref } = acquire;
  const acked = usedSeq + SEQ.release;
  const release = async (fields: Json): Promise<void> => {
    const [path, name] = ref ? ["/v1/locks/release", { ref }] : ["/v1/keys/release", { key }];
    try {
      await cluster.call("POST", path, { ...name, run_id, session, acked, ...fields }, { sender, signal });
    } catch (error) {
      if (!isRefused(error, "not_held")) throw error;
    }
  };
  try {
    // Its "acked" makes the cluster refuse late copies of the acquire, which would outdate the read.
    await release({ seq: usedSeq + SEQ.fence, token: NO_TOKEN });
    const path = `/v1/runs?${new URLSearchParams({ run_id, limit: "1" })}`;
    const { body: run } = await cluster.call("GET", path, undefined, { sender, signal, isCommand: false });
    // Another call of the run may have moved the request to its own session, and still wants it.
    const isWaiting = [run.request, ...(run.duplicates ?? [])].some((request) => request?.session === session);
    if (isWaiting) await release({ seq: usedSeq + SEQ.withdraw, withdraw: true });
    return true;
  } catch (error) {
    return isRefused(error, "session_not_found");
  } finally {
    clearTimeout(timer);
    stopListening();
  }
}

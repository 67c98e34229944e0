// Sends the calls of a client that has no addresses or credentials of its own to the node of startTestNode.
import { Cluster } from "./cluster.js";
import type { ClientOptions } from "./options.js";

// The CommonJS and the ES module form of this package share the set.
const shared = globalThis as unknown as Record<symbol, Set<string> | undefined>;

/** The URLs of the running test nodes, oldest first. */
export const testNodes: Set<string> = (shared[Symbol.for("lockd.testNodes.1")] ??= new Set());

const newestTestNode = (): string | undefined => [...testNodes].at(-1);

/**
 * Returns a function that chooses the cluster for a new call. A client that was created under a test node stays
 * with it while it runs. It never turns to the real cluster, because a test may stop its node to cause an outage.
 */
export function clusterChooser({ addresses, credentials }: ClientOptions): () => Cluster {
  const configured = Cluster.of(addresses, credentials, process.env);
  if (addresses?.length || credentials) return () => configured;
  const ownNode = newestTestNode() ?? "";
  return () => {
    const url = newestTestNode();
    return url && !testNodes.has(ownNode) ? Cluster.of([url], undefined, {}) : configured;
  };
}

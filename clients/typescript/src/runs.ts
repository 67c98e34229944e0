// An acquire with the run id and a name of another lock takes that lock's hold over (rule 3). This
// file makes sure that the other lock knows it first, if it belongs to this process.
import { waitAtMost } from "./clock.js";
import type { Json } from "./json.js";

/** How long a cluster may take to say whether a hold is intact. A cancelled call waits less. */
const [CONFIRM_MS, ABANDON_MS] = [5000, 1000];

/** A lock, from its request until its session is closed. */
export interface Claim {
  readonly runId: string;
  /** Canonical names, each with its kind as a prefix. Change them only with narrowClaim. */
  names: string[];
  readonly session: string;
  /** Is the same object for claims that certainly have the same cluster and user. */
  readonly cluster: object;
  isGranted: boolean;
  /** Another claim had one of the names at some time. */
  isContested: boolean;
  /** Is set once the lock is being released or given up, and settles when that is done. */
  ended?: Promise<void>;
  /** Sends a keepalive for a session as this claim's user. It returns undefined if the user has no such session. */
  ask(session: string, timeoutMs: number): Promise<Json | undefined>;
  lose(why: string): void;
}

// The CommonJS and the ES module form of this package share the table. Change the symbol with Claim.
const shared = globalThis as unknown as Record<symbol, Map<string, Set<Claim>> | undefined>;
const claims = (shared[Symbol.for("lockd.claims.1")] ??= new Map<string, Set<Claim>>());

const keysOf = (claim: Claim): string[] => claim.names.map((name) => JSON.stringify([claim.runId, name]));

function rivalsOf(claim: Claim): Claim[] {
  return [...new Set(keysOf(claim).flatMap((key) => [...(claims.get(key) ?? [])]))].filter((c) => c !== claim);
}

const holdersBeside = (claim: Claim): Claim[] => rivalsOf(claim).filter((rival) => rival.isGranted && !rival.ended);

/** Returns a reference as the cluster stores it. */
export function canonical(ref: string): string {
  const segments: string[] = [];
  for (const segment of ref.normalize("NFC").split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  return segments.join("/");
}

export function addClaim(claim: Claim): void {
  for (const rival of rivalsOf(claim)) rival.isContested = claim.isContested = true;
  for (const key of keysOf(claim)) claims.set(key, (claims.get(key) ?? new Set()).add(claim));
}

export function removeClaim(claim: Claim): void {
  for (const key of keysOf(claim)) {
    claims.get(key)?.delete(claim);
    if (claims.get(key)?.size === 0) claims.delete(key);
  }
}

/** Leaves a claim for a pool only the names that it was granted. */
export function narrowClaim(claim: Claim, names: string[]): void {
  removeClaim(claim);
  claim.names = names;
  addClaim(claim);
}

/** Asks the cluster, because a rival may have another cluster or user, and answers may overtake each other. */
async function confirm(claim: Claim, timeoutMs: number): Promise<void> {
  const kept = await claim.ask(claim.session, timeoutMs).catch(() => undefined);
  if (!kept || kept.lost) claim.lose("this process has locked it again with the same run id");
}

/** Marks the locks as lost that the grant of claim has replaced, or claim if it was replaced itself. */
export async function settleGrant(claim: Claim): Promise<void> {
  claim.isGranted = true;
  if (!claim.isContested) return;
  await Promise.all(holdersBeside(claim).map((rival) => confirm(rival, CONFIRM_MS)));
  // A request that was given up can be granted until its session is closed.
  await waitAtMost(CONFIRM_MS, Promise.all(rivalsOf(claim).map((rival) => rival.ended)));
  await confirm(claim, CONFIRM_MS);
}

/**
 * Marks the locks as lost whose holds the request of claim may have taken, or may still take. It
 * must finish before the session of claim is closed, which frees those holds for other runs.
 *
 * recall tries to end the request without a release, and reports whether it has.
 */
export async function settleAbandonment(claim: Claim, recall: () => Promise<boolean>): Promise<void> {
  const hasEnded = holdersBeside(claim).length > 0 && (await recall());
  const why = "this process has given up a request for it with the same run id, which may have taken it over";
  await Promise.all(holdersBeside(claim).map(async (rival) => {
    if (hasEnded) return confirm(rival, ABANDON_MS);
    if (rival.cluster === claim.cluster) return rival.lose(why);
    const isSameRun = rival.ask(claim.session, ABANDON_MS).catch(() => true);
    await confirm(rival, ABANDON_MS);
    if (await isSameRun) rival.lose(why);
  }));
}

// An acquire with the run id and a name of another lock of the same client takes that lock's hold over (rule 3).
// This file makes sure that the other lock knows it first.
import { waitAtMost } from "./clock.js";

/** How long a cluster may take to say whether a hold is intact. A cancelled call waits less. */
const [CONFIRM_MS, ABANDON_MS] = [5000, 1000];

/** A lock, from its request to the end of its release. */
export interface Claim {
  readonly runId: string;
  /** Canonical names, each with its kind as a prefix. Change them only with narrowClaim. */
  names: string[];
  readonly table: ClaimTable;
  /** The claims of a client differ in this while it uses a test node. */
  readonly cluster: object;
  isGranted: boolean;
  /** Another claim had one of the names at some time. */
  isContested: boolean;
  /** Is set once the lock is being released or given up, and settles when that is done. */
  ended?: Promise<void>;
  /** Reports whether the cluster confirms in time that its session has lost nothing. It never rejects. */
  isIntact(timeoutMs: number): Promise<boolean>;
  lose(why: string): void;
}

/** The claims of one client, by run and name. */
export type ClaimTable = Map<string, Set<Claim>>;

const keysOf = (claim: Claim): string[] => claim.names.map((name) => JSON.stringify([claim.runId, name]));

function rivalsOf(claim: Claim): Claim[] {
  const sharingNames = new Set(keysOf(claim).flatMap((key) => [...(claim.table.get(key) ?? [])]));
  return [...sharingNames].filter((other) => other !== claim && other.cluster === claim.cluster);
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
  for (const key of keysOf(claim)) claim.table.set(key, (claim.table.get(key) ?? new Set()).add(claim));
}

export function removeClaim(claim: Claim): void {
  for (const key of keysOf(claim)) {
    claim.table.get(key)?.delete(claim);
    if (claim.table.get(key)?.size === 0) claim.table.delete(key);
  }
}

/** Leaves a claim for a pool only the names that it was granted. */
export function narrowClaim(claim: Claim, names: string[]): void {
  removeClaim(claim);
  claim.names = names;
  addClaim(claim);
}

/** Asks the cluster, because answers may overtake each other. */
async function confirm(claim: Claim, timeoutMs: number): Promise<void> {
  const isIntact = await claim.isIntact(timeoutMs);
  if (!isIntact) claim.lose("this client has locked it again with the same run id");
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
  const why = "this client has given up a request for it with the same run id, which may have taken it over";
  await Promise.all(holdersBeside(claim).map((rival) => (hasEnded ? confirm(rival, ABANDON_MS) : rival.lose(why))));
}

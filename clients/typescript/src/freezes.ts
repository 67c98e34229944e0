// Describes a freeze to the program.
import type { Json } from "./json.js";

/** Keeps new work from a reference and from all below it (rule 27). */
export interface Freeze {
  ref: string;
  /** Tells the freezes of one reference apart. */
  id: string;
  reason: string;
  /** Is empty in a cluster without users. */
  user: string;
  since: Date;
  /** Is undefined if the freeze stays until it is removed. */
  endsAt?: Date;
}

/** @internal */
export function freezeOf({ ref, id, reason, user = "", frozen_at, ends_at }: Json): Freeze {
  return { ref, id, reason, user, since: new Date(frozen_at), endsAt: ends_at ? new Date(ends_at) : undefined };
}

/** @internal Returns each freeze of a refusal once, although it may cover several of the references. */
export function freezesIn(problem: Json): Freeze[] {
  const all: Json[] = (problem.conflicts ?? []).flatMap((conflict: Json) => conflict.freezes ?? []);
  return [...new Map(all.map((freeze) => [`${freeze.ref}\n${freeze.id}`, freezeOf(freeze)])).values()];
}

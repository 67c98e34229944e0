// Words the cluster's refusals for the user of a library. The cluster's own texts advise on HTTP.
import type { Json } from "./json.js";

/** What the client has found out about an occupied reference, beyond the refusal. */
export interface Surroundings {
  /** The request was for a tree. */
  wantsTree?: boolean;
  /** The states of the refused references, by reference. */
  states?: Map<string, Json>;
}

/** Reports whether the node or the cluster lacks a field. Nodes up to version 0.3.0 say so only in the text. */
export function lacksField(problem: Json, field: string): boolean {
  return problem.level ? problem.field === field : String(problem.detail).startsWith(`field "${field}" is unknown`);
}

const TEXTS = new Map<string, (problem: Json) => string>(Object.entries({
  deadlock: (p: Json) => `waiting would close a cycle of runs${p.cycle ? `: ${p.cycle.join(" -> ")}` : ""}`,
  already_waiting: () => "the run is already waiting for another lock; await that first, or use another runId",
  limit_mismatch: (p: Json) => (p.limit
    ? `the run holds the name with limit ${p.limit} and cannot lower it; release it first`
    : "the run shares the reference without a limit, and cannot add one; release it first"),
  invalid_request: (p: Json) => (lacksField(p, "until_success")
    ? "the cluster is too old for untilSuccess; upgrade all nodes, then run `lockctl upgrade finish`"
    : p.detail),
  overloaded: () => "the cluster, or your share of it, has too many locks, waiting requests or sessions",
  unauthenticated: () => "the cluster needs valid credentials; set LOCKD_CREDENTIALS or the option credentials",
  session_not_found: () => "the session has expired or was closed",
  frozen: () => "the cluster was restored, and grants nothing until an admin thaws it",
  no_leader: () => "the node knows no leader",
  outcome_unknown: () => "the node has not learned the outcome in time",
  shutting_down: () => "the node is shutting down",
}));

function describeHolder(hold: Json): string {
  const { name, host, pid } = hold.client ?? {};
  const from = [hold.user && `user ${hold.user}`, name, host && `on ${host}`, pid && `(pid ${pid})`].filter(Boolean);
  const since = hold.acquired_at ? ` since ${hold.acquired_at.replace(/\.\d+/, "")}` : "";
  const who = `run ${hold.run_id}${since}${from.length > 0 ? `, ${from.join(" ")}` : ""}`;
  return hold.reason ? `${who}: ${hold.reason}` : who;
}

function describeFrozen(ref: string, freezes: Json[]): string {
  const [freeze] = freezes;
  const side = freeze.ref.length < ref.length ? "below" : "above";
  const subject = freeze.ref === ref ? ref : `${ref} is ${side} ${freeze.ref}, which`;
  const time = `since ${freeze.frozen_at}${freeze.ends_at ? ` until ${freeze.ends_at}` : ""}`.replace(/\.\d+/g, "");
  const more = freezes.length > 1 ? ` (and ${freezes.length - 1} more)` : "";
  return `${subject} is frozen ${time}${freeze.user ? `, user ${freeze.user}` : ""}: ${freeze.reason}${more}`;
}

/** Returns the failure of a kept hold, unless its reason contains that already. */
function describeFailure({ kept, reason = "", failure = "" }: Json): string {
  return kept && !reason.endsWith(failure) ? ` (kept after a failure: ${failure})` : "";
}

function describeHold(hold: Json): string {
  if (hold.run_id) return `held by ${describeHolder(hold)}${describeFailure(hold)}`;
  if (hold.min_hold_until) return `closed until ${hold.min_hold_until}, for the minHoldMs of its last holder`;
  return "closed for the lock delay of its last holder";
}

function describeConflict(name: string, holds: Json[], { wantsTree, states }: Surroundings): string {
  const state = states?.get(name);
  if (holds.length === 0) {
    const [above, first] = [state?.waiting_above?.[0], state?.waiters?.[0]];
    if (above) return `${name} is behind a request in the queue for the tree ${above.ref}, by ${describeHolder(above)}`;
    return `${name} has a queue, and others are ahead in it${first ? `, first ${describeHolder(first)}` : ""}`;
  }
  const [hold] = holds;
  const text = describeHold(hold) + (holds.length > 1 ? ` (and ${holds.length - 1} more)` : "");
  const tree = state?.covered_by?.find((above: Json) => above.token === hold.token);
  if (tree) return `${name} is in the tree ${tree.ref}, which is ${text}`;
  if (state?.holders.some((own: Json) => own.token === hold.token)) return `${name} is ${text}`;
  if (wantsTree) return `${name} or a name below it is ${text}`;
  return hold.scope === "tree" ? `${name} is in a tree that is ${text}` : `${name} is ${text}`;
}

/** Returns the message of a refusal, which begins with its code. */
export function describeRefusal(problem: Json, surroundings: Surroundings = {}): string {
  if (problem.code !== "occupied") return `${problem.code}: ${TEXTS.get(problem.code)?.(problem) ?? problem.detail}`;
  if (problem.removed) return `occupied: ${problem.detail}`; // only this text contains the operator's reason
  if (problem.withdrawn) return "occupied: the request has left the queue, because its run has released the name";
  const conflicts: Json[] = problem.key ? [{ ref: `key ${problem.key}`, holders: problem.holders }] : problem.conflicts;
  if (!conflicts) return `occupied: ${problem.detail}`;
  const texts = conflicts.map(({ ref, holders, freezes }) =>
    (freezes?.length ? describeFrozen(ref, freezes) : describeConflict(ref, holders ?? [], surroundings)));
  return `occupied: ${texts.join("; ") || "another run held the lock when the request arrived"}`;
}

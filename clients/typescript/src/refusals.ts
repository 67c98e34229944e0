// Words the cluster's refusals for the user of a library.
import type { Json } from "./json.js";

/** These replace the details that advise on HTTP. */
const TEXTS = new Map<string, string>(Object.entries({
  session_not_found: "the session has expired or was closed",
  frozen: "the cluster was restored, and grants nothing until an admin thaws it",
  no_leader: "the node knows no leader",
  outcome_unknown: "the node has not learned the outcome in time",
  shutting_down: "the node is shutting down",
}));

/** Returns the message of a refusal, which begins with its code. */
export function describeRefusal(problem: Json): string {
  return `${problem.code}: ${TEXTS.get(problem.code) ?? problem.detail}`;
}

// What the node says is in the way, now. The page does not predict what an action will set free: that depends on
// limits, pools, hotfixes and the order of the queue, which only the lock table knows.

import { linkToLock } from "./address.js";
import { h } from "./dom.js";
import { blockedUntil, count, fact, hasEnded, holder, nameText, path, program, separated, sub } from "./format.js";

const maxBlockers = 3;

const lockLink = (name) => h("a", { href: linkToLock(name) }, path(nameText(name)));

export const frozenBy = ({ frozen_by, any }) => frozen_by &&
  [any ? "skips what is frozen: " : "waits for the freeze of ", separated(", ", frozen_by.map((ref) => lockLink({ ref })))];

// behind names the first blockers of a waiter, and links the other locks at which they are. It names them by program
// if the state of the lock has them, and else by run id.
export function behind({ blocked_by, blocked_by_users, blocked_at, more_blockers }, state) {
  const known = [...state.holders, ...state.waiters, ...(state.covered_by ?? []), ...(state.waiting_above ?? [])]
    .filter((other) => !other.same_run); // a duplicate blocks no request
  const blockers = blocked_by.slice(0, maxBlockers).map((run_id, i) => {
    const user = blocked_by_users?.[i] ?? "nobody", ref = blocked_at?.[i];
    const record = known.find((other) => other.run_id === run_id && (other.user ?? "nobody") === user);
    return [program(record ?? { run_id }), ref && ref !== state.ref && [" at ", lockLink({ ref })]];
  });
  const hasMore = more_blockers || blocked_by.length > maxBlockers;
  return blockers.length > 0 && ["behind ", separated(", ", blockers), hasMore && " and others"];
}

// firstWaiter describes the head of a lock's queue for a dialog. Behind a limit, a waiter needs only one of its
// blockers to go, so they are not listed as if it needed all.
export function firstWaiter(state) {
  const [first] = state.waiters;
  if (first?.position !== 1) return state.waiter_count > 0 && fact("Waiting", count(state.waiter_count, "request"));
  const blockers = first.limit > 1 ? `wants one of ${first.limit} slots` : behind(first, state);
  return fact("Waiting", holder(first), state.waiter_count > 1 && `, and ${state.waiter_count - 1} more`,
    first.frozen_by && h("div", {}, h("b", { class: "warn" }, "▲ ", frozenBy(first))), sub(blockers),
    first.hidden && sub("also wants locks that you may not read"));
}

// otherObstacles lists the freezes, holds and tree requests of a lock's state, except the one that a dialog is about.
export function otherObstacles(state, isSubject) {
  const others = (records = []) => records.filter((record) => !isSubject(record));
  const at = ({ ref = state.ref }) => ref !== state.ref && [" on ", lockLink({ ref })];
  const lines = [
    ...others(state.freezes).map((freeze) => h("b", { class: "warn" }, "the freeze of ", lockLink(freeze))),
    ...others([...state.holders, ...(state.covered_by ?? [])])
      .map((hold) => [hasEnded(hold) ? blockedUntil(hold) : ["the hold of ", holder(hold)], at(hold)]),
    ...others(state.waiting_above).map((wait) => ["the request of ", holder(wait), " for the tree ", lockLink(wait)]),
  ];
  return lines.length > 0 && fact("Also there", lines.slice(0, maxBlockers).map((line) => h("div", {}, line)),
    lines.length > maxBlockers && sub("and others"));
}

// What the node says is in the way, now. The page does not predict what an action will set free: that depends on
// limits, pools, hotfixes and the order of the queue, which only the lock table knows.

import { linkToLock } from "./address.js";
import { get, pathOf } from "./api.js";
import { h } from "./dom.js";
import {
  blockedUntil, duration, fact, hasEnded, holder, joined, nameText, path, program, separated, sub,
} from "./format.js";

const maxBlockers = 3, maxElsewhere = 5, pageSize = 20;

const lockLink = (name) => h("a", { href: linkToLock(name) }, path(nameText(name)));
const lockLinks = (refs) => separated(", ", refs.map((ref) => lockLink({ ref })));

// stoppedBy names the freezes and the other blocked names for which a waiter waits.
export const stoppedBy = ({ frozen_by, blocked_refs, any }) => joined(
  frozen_by && [any ? "skips what is frozen: " : "waits for the freeze of ", lockLinks(frozen_by)],
  blocked_refs && [any ? "skips what is blocked: " : "waits for what is blocked: ", lockLinks(blocked_refs)]);

// behind names the first blockers of a waiter, and links the other locks at which they are. It names them by program
// if the state of the lock has them, and else by run id.
export function behind({ blocked_by, blocked_by_users, blocked_at, more_blockers }, state, isShown = () => true) {
  const known = [...state.holders, ...state.waiters, ...(state.covered_by ?? []), ...(state.waiting_above ?? [])]
    .filter((other) => !other.same_run); // a duplicate blocks no request
  const runs = blocked_by.map((run_id, i) => {
    const user = blocked_by_users?.[i] ?? "nobody", ref = blocked_at?.[i], isElsewhere = ref && ref !== state.ref;
    const record = known.find((other) => other.run_id === run_id && (other.user ?? "nobody") === user);
    return isShown(isElsewhere) &&
      h("span", {}, program(record ?? { run_id }), isElsewhere && [" at ", lockLink({ ref })]);
  }).filter(Boolean);
  const blockers = [...Map.groupBy(runs, (run) => run.textContent).values()]
    .map((alike) => [alike.length > 1 && `${alike.length} runs of `, alike[0]]);
  const hasMore = more_blockers || blockers.length > maxBlockers;
  return blockers.length > 0 && ["behind ", separated(", ", blockers.slice(0, maxBlockers)), hasMore && " and others"];
}

const readState = (name) => get(pathOf(name), { ...name, limit: pageSize });

// situationOf returns a function that reads what else holds, freezes or waits at a name, for a dialog about subject.
export const situationOf = (name, subject) => async () => {
  const isTree = Boolean(subject.id) || subject.scope === "tree";
  const [state, elsewhere] = await Promise.all([
    readState(name), name.ref ? readWaitersElsewhere(name.ref, isTree) : [],
  ]);
  const [tree] = state.waiting_above ?? [];
  const isSubject = (record) => (subject.id ? record.ref === subject.ref && record.id === subject.id
    : record.token === subject.token);
  const heardMS = state.holders.find(isSubject)?.last_heard_ms;
  return h("dl", {}, heardMS !== undefined && fact("Last heard", `${duration(heardMS)} ago`),
    waiter(state.waiters[0], state), tree && await waiterAbove(tree),
    waitersElsewhere(elsewhere, [...state.waiters, tree]), otherStops(state, isSubject));
};

// readWaitersElsewhere returns the requests that want ref or its tree, but are in the queue of another name: the first
// for each name below it, and those that select among resources.
async function readWaitersElsewhere(ref, isTree) {
  const [{ names = [] }, { resources, waiters = [] }] = await Promise.all([
    isTree && get("overview", { prefix: `${ref}/`, order: "waiting", limit: pageSize }),
    get("resources", { ref, limit: 1, consistency: "stale" }),
  ]);
  const below = names.filter((name) => name.ref?.startsWith(`${ref}/`) && name.longest)
    .map(({ ref, longest, waiter_count }) => ({ ...longest, ref, others: waiter_count - 1 }));
  const selecting = isTree || resources[0]?.ref === ref ? waiters.filter((wait) => wait.where) : [];
  return [...below, ...selecting.filter((wait) => !below.some((other) => other.ref === wait.ref))];
}

// waitersElsewhere leaves out the runs that the dialog has already counted. A run may wait for several names.
function waitersElsewhere(waits, counted) {
  const runOf = (wait) => `${wait?.user} ${wait?.run_id}`, known = new Set(counted.map(runOf));
  const runs = [...Map.groupBy(waits.filter((wait) => wait.others || !known.has(runOf(wait))), runOf).values()];
  const place = (wait) => [lockLink(wait), wait.others > 0 && ` (and ${wait.others} more)`];
  const line = (same) => h("div", {}, holder(same[0]), same[0].where ? " for a resource below " : " for ",
    separated(", ", same.slice(0, maxBlockers).map(place)));
  return runs.length > 0 && fact("Waiting", runs.slice(0, maxElsewhere).map(line),
    runs.length > maxElsewhere && sub("and others"));
}

// waiterAbove reads the tree's own queue, because only that has all blockers of its request.
async function waiterAbove(tree) {
  const state = await readState({ ref: tree.ref }).catch(() => null);
  const wait = state?.waiters.find(({ request }) => request === tree.request);
  return waiter(wait ?? tree, state ?? { holders: [], waiters: [] }, [" for the tree ", lockLink(tree)]);
}

// A waiter with a limit needs only one holder of the name to go, so those are not listed as if it needed all.
function waiter(wait, state, where) {
  if (!wait) return false;
  const hasSlots = wait.limit > 1, stops = stoppedBy(wait);
  return fact("Waiting", holder(wait), where,
    !where && state.waiter_count > 1 && `, and ${state.waiter_count - 1} more`,
    stops.length > 0 && h("div", {}, h("b", { class: "warn" }, "▲ ", stops)),
    sub(joined(hasSlots && `wants one of ${wait.limit} slots`,
      behind(wait, state, (isElsewhere) => isElsewhere || !hasSlots),
      wait.hidden && "also wants locks that you may not read")));
}

function otherStops(state, isSubject) {
  const others = (records = []) => records.filter((record) => !isSubject(record));
  const at = ({ ref = state.ref }) => ref !== state.ref && [" on ", lockLink({ ref })];
  const lines = [
    ...others(state.freezes).map((freeze) => h("b", { class: "warn" }, "the freeze of ", lockLink(freeze))),
    ...others([...state.holders, ...(state.covered_by ?? [])])
      .map((hold) => [hasEnded(hold) ? blockedUntil(hold) : ["the hold of ", holder(hold)], at(hold)]),
  ];
  return lines.length > 0 && fact("Also there", lines.slice(0, maxBlockers).map((line) => h("div", {}, line)),
    lines.length > maxBlockers && sub("and others"));
}

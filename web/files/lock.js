// One lock: who holds it, who is next, how the last holds ended, and what to do.

import { address, link, linkToGroup, linkToLock, linkToTimeline } from "./address.js";
import { get, pathOf } from "./api.js";
import { askToUnblock, blockedFacts } from "./blocked.js";
import { askToBreak, askToLift, askToPromote, askToRemove, isLiftable, reasonAndFailure } from "./break.js";
import { alarm, keysInUse, unknownName } from "./coverage.js";
import { waysToTake } from "./device.js";
import { h } from "./dom.js";
import {
  blockedUntil, brokenBy, commands, details, duration, endOf, fact, hasEnded, holder, joined, linked, nameText, number,
  passes, path, program, rule, sub, text, time,
} from "./format.js";
import { askToFreeze, askToMoveEnd, askToUnfreeze, freezeFacts, freezeInBrief } from "./freeze.js";
import { graph } from "./graph.js";
import { askToExtend, askToHold, askToRelease, askToWithdraw, mayRelease, mayWithdraw } from "./hold.js";
import { labelList, readInventory } from "./inventory.js";
import { jobsInBrief } from "./jobs.js";
import { isKnown, mayRead } from "./names.js";
import { queue } from "./queue.js";
import { trackRecord } from "./record.js";
import { countUses, useCounts } from "./resources.js";
import { commandsFor } from "./shell.js";

const pageSize = 20;

export const title = (name) =>
  h("div", { class: "title" }, h("h2", {}, path(nameText(name))),
    h("a", { href: linkToLock({}), "aria-keyshortcuts": "Escape" }, "Close"));

// lock reads from the node's own table if there is no leader. It offers no action then.
export async function lock(name, status, access) {
  const after = address().get("after"), consistency = !status.leader && "stale";
  const may = async (verb) => !consistency && (await get("can", { ...name, verb })).allowed;
  const [{ state, endings, isTreeOnly }, mayLock, mayBreak, below, otherKind, group] = await Promise.all([
    read(name, after, consistency), name.ref && may("lock"), may("break"),
    name.ref && get("overview", { prefix: `${name.ref}/`, limit: pageSize }).catch(() => null),
    otherKindNotice(name, consistency),
    name.ref && readInventory("lock", access, name.ref).catch(() => null),
  ]);
  const references = below?.names.filter((other) => other.ref) ?? [];
  const frozenBelow = below?.freezes?.filter((freeze) => freeze.ref.startsWith(`${state.ref}/`)) ?? [];
  const isTree = state.holders.some((hold) => hold.scope === "tree");
  const unknown = await unknownWarning(state, endings, references);
  const free = group?.jobs[0]?.ref === nameText(state) ? "not running" : "free";
  const idle = consistency ? "not known to be held" : unknown ? "unknown" : free;
  const holdActions = (hold) => [
    !consistency && mayRelease(hold, access) && button("primary", "Release …", () => askToRelease(name, hold)),
    mayLock && mayRelease(hold, access) && button("plain", "Change expiry …", () => askToExtend(name, hold)),
    mayBreak && !mayRelease(hold, access) && isLiftable(hold) &&
      button("primary", "Release …", () => askToLift(name, hold)),
    mayBreak &&
      button("danger", "Break …", () => askToBreak(name, hold)),
  ];
  const blockedNotice = (hold) => h("div", { class: "hold", "data-key": `blocked ${hold.token}` },
    blockedFacts(hold, endings),
    mayBreak && hold.min_hold_until &&
      h("div", { class: "actions" }, button("plain", "Unblock …", () => askToUnblock(name, hold, endings))));
  const leaveAction = (wait) => (!consistency && name.ref && mayWithdraw(wait, access)
    ? button("plain", "Stop waiting …", () => askToWithdraw(name, wait))
    : mayBreak && button("plain", "Take it out of the queue …", () => askToRemove(name, wait)));
  const waitAction = (wait) => [leaveAction(wait), " ",
    mayBreak && !wait.first && !wait.promoted_by && !wait.through &&
      button("plain", "Promote …", () => askToPromote(name, wait))];
  return h("div", { "data-key": JSON.stringify(name) },
    title(state), h("div", { class: "title" }, sub(summary(state, references.length + frozenBelow.length, idle)),
      h("a", { href: linkToTimeline(state) }, "Timeline")),
    group && resourceLines(group, state.ref, !consistency && access),
    isTreeOnly &&
      h("p", { class: "sub" }, "You may read only names below it, so this shows only its tree locks and freezes."),
    alarm(unknown), otherKind,
    state.build_number && h("p", {}, `Highest build: ${state.build_number}. Lower build numbers are refused.`),
    state.freezes?.map((freeze) => freezeNotice(freeze, state, mayBreak)),
    state.holders.map((hold) => (hasEnded(hold) ? blockedNotice(hold) : holdFacts(hold, holdActions))),
    state.freezes && !isTreeOnly && await stillRunning(state, consistency),
    lines("Covered by", state.covered_by?.map((hold) => elsewhere(hold, treeHold(hold)))),
    lines("Waiting for a tree above", state.waiting_above?.map((wait) =>
      elsewhere(wait, joined(holder(wait), linked(wait.reason), `for ${duration(wait.waited_ms)}`)))),
    lines(`Waiting: ${number(state.waiter_count)}`, await queue(state, consistency, waitAction)),
    (after || state.next) && h("p", { class: "sub" }, joined(
      after && h("a", { href: link({ after: "" }) }, "Back to the first"), state.next && h("a", { href: link({ after: state.next }) }, "Show the next"))),
    mayLock && h("p", { class: "actions" },
      mayBreak && button(false, state.freezes ? "Add a freeze …" : "Freeze …", () => askToFreeze(state.ref)),
      !isTree && !state.freezes && !state.waiters.some((wait) => mayWithdraw(wait, access)) &&
        button(false, "Take a tree lock …", () => askToHold(state.ref, mayBreak))),
    h("p", { class: "sub rights" }, missingRights(state, status, mayLock, mayBreak)),
    !after && await graph(state, consistency),
    lines("Frozen below", frozenBelow.slice(0, pageSize).map((freeze) => elsewhere(freeze, freezeInBrief(freeze)))),
    lines(isTree ? "It covers" : "In use below", references.map((other) => elsewhere(other, joined(
      other.holder && (hasEnded(other.holder) ? blockedUntil(other.holder) : ["held by ", program(other.holder)]),
      other.waiter_count && `${number(other.waiter_count)} waiting`)))),
    below?.total > pageSize && sub(h("a", { href: link({ search: `${name.ref}/`, view: "", order: "", skip: "" }) },
      `List all ${number(below.total)}`)),
    lines("Before", endings.map(ending)),
    !isTreeOnly && [h("h3", {}, "In a terminal"), terminal(state)]);
}

// unknownWarning keeps a mistyped name from looking free, or safely stopped.
function unknownWarning({ key, ref, holders, waiter_count, freezes, covered_by, build_number }, endings, inUseBelow) {
  const isInUse = holders.some((hold) => hold.session || hold.scope !== "tree") || waiter_count + inUseBelow.length > 0;
  if (isInUse || build_number) return false;
  if (key) return endings.length === 0 && "No use of this key is known. Check its spelling.";
  if (freezes?.some((freeze) => freeze.ref === ref)) return unknownName(ref, "This freeze covers no known name.");
  if (freezes || covered_by?.length > 0) return false; // it is blocked from above, however it is spelled
  return unknownName(ref, holders.length > 0 ? "This tree lock covers no known name." : "This name is not known.");
}

// resourceLines describes the jobs and devices at and below ref. Without access, it offers no action.
function resourceLines(inventory, ref, access) {
  const { jobs, devices, queueLength } = inventory;
  const own = [...jobs, ...devices].find((resource) => resource.ref === ref);
  const { borrow, takeOut } = access && devices.includes(own)
    ? waysToTake(own, inventory, access, (label, onclick) => button(false, `${label} …`, onclick)) : {};
  return [
    jobs.length > 0 && jobsInBrief(jobs, ref),
    devices.length > 0 && h("p", {},
      h("a", { href: linkToGroup(ref) }, devices[0] === own ? "A resource" : "Its resources"), ": ",
      joined(useCounts(countUses(devices)), queueLength && `${number(queueLength)} waiting`)),
    own && [h("div", {}, labelList(own)), trackRecord(own)],
    (borrow || takeOut) && h("div", { class: "actions device" }, borrow, takeOut),
  ];
}

// freezeNotice offers no action for a freeze above, because that also stops other names.
function freezeNotice(freeze, { ref }, mayBreak) {
  const isHere = freeze.ref === ref;
  return h("div", { class: "notice freeze", "data-key": `${freeze.ref} ${freeze.id}` },
    h("dl", {}, fact(h("b", { class: "warn" }, "Frozen"),
      isHere ? path(ref) : h("a", { href: linkToLock(freeze) }, path(freeze.ref)), " and all below"),
        freezeFacts(freeze)),
    isHere && mayBreak && h("div", { class: "actions" },
      button("primary", "Unfreeze …", () => askToUnfreeze(freeze)),
      button("plain", "Change expiry …", () => askToMoveEnd(freeze))));
}

async function stillRunning({ ref }, consistency) {
  const { running, running_count, persistent_count, partial } = await get("work", { ref, consistency });
  if (running_count === 0 && !partial) {
    const [known, keys] = await Promise.all([isKnown(ref), keysInUse(ref)]);
    if (!known) return keys;
    const isAllClear = !consistency && !keys && persistent_count === 0;
    return [h("p", {}, h("b", { class: isAllClear && "good" }, "No jobs are running here."),
      consistency && " Without a leader, this may be out of date.",
      persistent_count > 0 &&
        ` Holds without a session: ${number(persistent_count)}. Their owners may still be at work.`), keys];
  }
  return lines(`Still running: ${partial ? "at least " : ""}${number(running_count)}`,
    running.map((hold) => elsewhere(hold,
      hold.run_id ? joined(holder(hold), linked(hold.reason), `for ${duration(hold.held_ms)}`) : blockedUntil(hold))));
}

// read falls back to the lists, which have the tree locks and freezes above what the user may read (rule 16).
async function read(name, after, consistency) {
  try {
    const [state, { endings }] = await Promise.all([
      get(pathOf(name), { ...name, after, consistency, limit: pageSize }), get("history", { ...name, consistency }),
    ]);
    return { state, endings };
  } catch (error) {
    if (error.code !== "forbidden" || !name.ref) throw error;
    const [{ locks: [listed] }, around] = await Promise.all([
      get("locks", { prefix: name.ref, consistency, limit: 1 }),
      get("freezes", { ...name, consistency }).catch(() => null),
    ]);
    const freezes = around?.freezes.filter((freeze) => freeze.ref === name.ref) ?? [];
    const isListed = listed?.ref === name.ref;
    if (!isListed && freezes.length === 0) throw error;
    const state = isListed ? listed : { ...name, holders: [], waiters: [], holder_count: 0, waiter_count: 0 };
    if (freezes.length > 0) state.freezes = freezes;
    return { state, endings: [], isTreeOnly: true };
  }
}

// otherKindNotice warns that keys and references do not exclude each other. The user may have no rule for the
// other kind, and not every key is a valid reference.
async function otherKindNotice(name, consistency) {
  const other = name.key ? { ref: name.key } : { key: name.ref };
  if (!consistency && !await mayRead(other)) return false;
  const state = await get(pathOf(other), { ...other, consistency, limit: 1 }).catch(() => null);
  const tree = state?.freezes?.at(0) ?? state?.covered_by?.at(0) ?? state?.waiting_above?.at(0);
  const isInUse = state?.holder_count > 0 || state?.waiter_count > 0;
  return (isInUse || tree) && h("div", { class: "notice" },
    isInUse && h("p", {}, "The ", h("a", { href: linkToLock(other) }, name.key ? "reference" : "key", " of this name"),
      " is in use, too. A key and a reference do not exclude each other."),
    tree && h("p", {}, state.freezes ? "The freeze of " : "The tree lock on ",
      h("a", { href: linkToLock({ ref: tree.ref }) }, path(tree.ref)),
      " does not cover this key. Keys ignore trees: lock the reference instead."));
}

// missingRights explains the actions that the panel does not offer.
function missingRights(state, status, mayLock, mayBreak) {
  if (!status.leader) return "Without a leader, no lock can be changed here.";
  return [
    state.ref && !mayLock && ["For a tree lock, you need a rule such as ", rule("lock", state), ". "],
    state.ref && !mayBreak && ["To freeze or unfreeze it, you need ", rule("break", state), ". "],
    !mayBreak && state.holder_count + state.waiter_count > 0 &&
      ["To break a hold, unblock the name or take a waiter out of the queue, you need a rule such as ",
        rule("break", state), "."],
  ];
}

// summary calls a name idle if nothing holds it or waits at, above or below it.
function summary(state, inUseBelow, idle) {
  const { key, limit, holders, holder_count, waiter_count, covered_by, waiting_above, freezes } = state;
  const unheld = waiter_count || inUseBelow || covered_by?.length || waiting_above?.length ? "not held itself" : idle;
  return joined(key ? "key" : "reference", freezes ? "frozen" : !holder_count && unheld,
    holders.length > 0 && holders.every(hasEnded) && "blocked",
    limit > 1 ? `${holder_count} of ${limit} slots taken` : holder_count > 1 && `${number(holder_count)} holders`);
}

const button = (kind, label, onclick) => h("button", { class: kind, "data-key": label, onclick }, label);

const lines = (heading, items) => items?.length > 0 && [h("h3", {}, heading), h("ol", { class: "lines" }, items)];

const elsewhere = ({ ref }, what) =>
  h("li", {}, h("div", {}, h("a", { href: linkToLock({ ref }) }, path(ref)), sub(what)));

function treeHold(hold) {
  if (hasEnded(hold)) return blockedUntil(hold);
  return joined([holder(hold), " holds it and all below"], linked(hold.reason), hold.ends_at && ["ends ", endOf(hold)]);
}

function holdFacts(hold, actions) {
  return h("div", { class: "hold", "data-key": hold.token },
    h("dl", {},
      fact("Holder", holder(hold)),
      reasonAndFailure(hold),
      hold.build_number && fact("Build", String(hold.build_number)),
      hold.through && fact("Hotfix", passes(hold)),
      hold.outer_run_id && fact("Nested in", text(hold.outer_run_id)),
      hold.kept && fact("Kept", h("b", { class: "warn" }, hold.failure ? "its job has failed" : "its job has ended")),
      hold.to_be_kept && fact("Kept", "when its job ends"),
      isSharedTreeLock(hold) && fact("Lets in", "readers, and also jobs and reboots with a limit above 1"),
      fact("Since", `${duration(hold.held_ms)} ago, `, time(hold.acquired_at)),
      hold.session && fact("Last heard", lastHeard(hold)),
      hold.ends_at ? fact("Ends", endOf(hold)) : fact("Lease", lease(hold)),
      hold.min_hold_until && fact("Afterwards", blockedUntil(hold), hold.until_success && ", if it succeeds"),
      hold.limit > 1 && fact("Slot", `${hold.slot}, with a limit of ${hold.limit}`),
      fact("Token", joined(String(hold.token), hold.scope && hold.mode, hold.scope === "tree" && "and all below")),
      h("dt", { class: "run" }, "Run"), h("dd", { class: "run" }, text(hold.run_id))),
    h("div", { class: "actions" }, actions(hold)));
}

const isSharedTreeLock = ({ mode, scope, session, limit }) =>
  mode === "shared" && scope === "tree" && !session && !limit;

// lastHeard marks a holder that has been silent for half its TTL. The clients renew well before that.
function lastHeard({ last_heard_ms, expires_in_ms }) {
  if (last_heard_ms === undefined) return "not known at present";
  const ago = `${duration(last_heard_ms)} ago`;
  return last_heard_ms > expires_in_ms ? h("b", { class: "warn" }, `${ago}: its keepalive is overdue`) : ago;
}

function lease({ session, expires_in_ms }) {
  if (!session) return "none: it stays until it is released or broken";
  return expires_in_ms === undefined ? "not known at present" : `ends in ${duration(expires_in_ms)} unless it is renewed`;
}

function ending(ended) {
  const { end, by, failure, reason, held_ms, ended_at } = ended;
  const how = { closed: "released with its session", replaced: "got a new token" }[end] ?? end;
  return h("li", {},
    h("div", {}, program(ended),
      h("div", { class: end === "expired" || end === "broken" || failure ? "sub warn" : "sub" },
        ended.build_number && `build ${ended.build_number}, `,
        `${how} after ${duration(held_ms)}`, by && brokenBy(by),
        failure && [ended.unfinished ? ", cancelled: " : ", failed: ", text(failure)]),
      sub(details(ended, linked(reason)))),
    h("span", { class: "sub" }, time(ended_at)));
}

function terminal(state) {
  return commands(...commandsFor(nameText(state), Boolean(state.key)));
}

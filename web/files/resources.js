// The resources: which are free, in use or out of service, and their one queue. They come from the node's own table.

import { address, chosenName, link, linkToLock, linkToTimeline } from "./address.js";
import { get } from "./api.js";
import { askToBreak, askToLift, isLiftable } from "./break.js";
import { h } from "./dom.js";
import {
  commands, duration, joined, linked, number, ownReason, path, program, sub, table, text, timeLeft,
} from "./format.js";
import { askToFreezeDevice, askToUnfreeze, freezeInBrief } from "./freeze.js";
import {
  askToBorrow, askToRelease, askToRepair, hasLevel4, mayBreakSome, mayHoldSomeTree, mayRelease,
} from "./hold.js";
import { selector } from "./queue.js";
import { trackRecord } from "./record.js";

const pageSize = 100;

const states = { free: "free", in_use: "in use", out_of_service: "out of service" };

// useCounts says in one line how the names of a pool are used.
export const useCounts = (counts) => joined(...Object.entries(states).map(([state, label]) =>
  (counts[state] > 0 || state === "free") && h("span", { class: counts[state] > 0 && state }, `${number(counts[state])} ${label}`)));

// parseFilter divides a search into conditions on labels and other words.
export function parseFilter(search) {
  const all = search.split(/\s+/).filter(Boolean), isCondition = (word) => /^[a-z][a-z0-9_.-]*[!~]?=./.test(word);
  return { where: all.filter(isCondition), words: all.filter((word) => !isCondition(word)) };
}

export async function resources(status, access) {
  const { group, state, older, search = "" } = Object.fromEntries(address());
  const { where, words } = parseFilter(search);
  const read = (after) => get("resources", {
    ref: group, state, after, where, search: words.join(" "), limit: pageSize, consistency: "stale",
  });
  const [first, later] = await Promise.all([read(), older && read(older)]), page = later || first;
  if (!first.counts && !first.waiters) return empty(search || group);
  const tiles = Object.entries(states).map(([id, label]) =>
    h("a", { class: id, href: link({ state: id === state ? "" : id, older: "" }), "aria-current": id === state && "true" },
      h("b", {}, number(first.counts?.[id] ?? 0)), " ", label));
  return [
    group && h("p", {}, joined(["Below ", h("b", {}, path(group))],
      h("a", { href: linkToTimeline({ ref: group }, where.join(" ")) }, "Timeline"),
      h("a", { href: link({ group: "", older: "" }) }, "Show all"))),
    h("div", { class: "tiles" }, tiles, h("span", {}, h("b", {}, number(first.waiter_count ?? 0)), " waiting")),
    h("div", { class: "lab" },
      h("div", {}, table("Resources", ["Name", "State", "Labels", "Action"], ["Action"],
        page.resources.map((resource) => row(resource, status, access)), "resources"),
      h("p", { class: "pages sub" }, older && h("a", { "data-key": "first", href: link({ older: "" }) }, "Back to the first"),
        page.next && h("a", { "data-key": "next", href: link({ older: page.next }) }, "Next"))),
      first.waiters && h("aside", {}, h("h3", {}, "The queue"), h("ol", { class: "lines" }, first.waiters.map(waiter)),
        first.waiter_count > first.waiters.length && sub(`and ${number(first.waiter_count - first.waiters.length)} more`))),
  ];
}

const empty = (filter) => (filter ? h("div", { class: "unmatched" }, h("h2", {}, "No resource matches “", path(filter), "”"))
  : h("div", { class: "empty" }, h("h2", {}, "There are no resources"),
    h("p", {}, "Add your devices and machines, and jobs can select them by their labels:"),
    commands("lockctl resource set lab/pixel os=android")));

function row(resource, status, access) {
  const { ref, labels, state, holders, freezes = [] } = resource;
  const hold = holders.find((other) => state === "out_of_service" && !other.session) ?? holders[0];
  const onclick = ({ target }) => {
    if (!target.closest("a, button") && getSelection().isCollapsed) location.hash = linkToLock({ ref });
  };
  return h("tr", { "data-key": ref, class: chosenName()?.ref === ref && "chosen", onclick },
    h("th", { scope: "row" }, h("a", { class: "name", href: linkToLock({ ref }) }, path(ref))),
    h("td", {}, h("b", { class: state }, states[state]),
      freezes.map((freeze) => h("div", { class: "sub whole" },
        joined(["frozen", freeze.ref !== ref && [" with ", path(freeze.ref)]], freezeInBrief(freeze)))),
      hold && h("div", { class: "sub whole" }, joined(
        hold.ref !== ref && ["with all of ", path(hold.ref)], hold.run_id ? program(hold) : "closed", hold.user,
        ownReason(hold), hold.failure && ["failed: ", text(hold.failure)],
        hold.ends_at && `${timeLeft(hold.ends_at)} left`)),
      trackRecord(resource)),
    h("td", {}, Object.entries(labels).sort().map(([key, value]) => [h("span", { class: "label" }, text(`${key}=${value}`)), " "])),
    h("td", { class: "num" }, status.leader && actions(resource, hold, status, access)));
}

function actions({ ref, state, freezes = [] }, hold, status, access) {
  const button = (label, onclick) => onclick && h("button", { class: "plain", "data-key": label, onclick }, label);
  const name = { ref };
  const isHere = hold?.ref === ref && hold.run_id && !hold.session;
  const release = isHere && mayRelease(hold, access) && (() => askToRelease(name, hold));
  const mayLift = isHere && hasLevel4(status) && mayBreakSome(access) && isLiftable(hold);
  const lift = mayLift && (() => askToLift(name, hold, "back in service"));
  const takeOutLabel = hasLevel4(status) && mayBreakSome(access) ? "Freeze" : "Take out of service";
  const takeOut = mayHoldSomeTree(access) && button(takeOutLabel, () => askToTakeOut(name, status, access));
  if (state !== "out_of_service") {
    return takeOut && [button("Release", release) || button("Borrow", () => askToBorrow(name, status, access)),
      " ", !release && button("Release", lift), " ", takeOut];
  }
  const freeze = freezes.find((other) => other.ref === ref);
  if (freeze) return mayBreakSome(access) && button("Unfreeze", () => askToUnfreeze(freeze));
  if (!isHere) return freezes.length > 0 && takeOut; // a device can break while its whole lab is frozen
  const takeAway = async () => askToBreak(name, hold, await get("locks", name), [], "back in service");
  return button("Release", release || lift) || button("Break", mayBreakSome(access) && takeAway);
}

// askToTakeOut falls back to a hold if the cluster or the user cannot freeze the resource.
async function askToTakeOut(name, status, access) {
  const { allowed } = await get("can", { ...name, verb: "break" }).catch(() => ({ allowed: mayBreakSome(access) }));
  if (allowed && hasLevel4(status)) askToFreezeDevice(name);
  else askToRepair(name, status, access);
}

function waiter(wait) {
  const name = h("a", { href: linkToLock(wait) }, path(wait.ref));
  return h("li", { "data-key": wait.request }, h("span", { class: "sub" }, number(wait.position)),
    h("div", {}, program(wait), sub(joined(
      wait.where ? selector(wait, name) : wait.any ? [`any ${wait.any} of `, name, ` and ${wait.pool_size - 1} more`] : name,
      wait.user, linked(wait.reason), wait.first && "goes first",
      wait.parked && h("span", { class: "warn" }, "parked")))),
    h("span", { class: "sub" }, duration(wait.waited_ms)));
}

// The devices: which are free, in use or out of service, and their one queue. They come from the node's own table.

import { address, linkToLock } from "./address.js";
import { get } from "./api.js";
import { askToBreak, askToLift, isLiftable } from "./break.js";
import { h } from "./dom.js";
import {
  blockedUntil, commands, duration, hasEnded, joined, linked, number, ownReason, path, program, sameRun, sub, table,
  text, timeLeft,
} from "./format.js";
import { askToFreezeDevice, askToUnfreeze } from "./freeze.js";
import { askToBorrow, askToRelease, askToRepair, mayBreakSome, mayHoldSomeTree, mayRelease } from "./hold.js";
import {
  countBy, freezeLines, groupLine, labelList, pageOf, readInventory, resourceRow, stateTile,
} from "./inventory.js";
import { jobsInBrief } from "./jobs.js";
import { selector } from "./queue.js";
import { trackRecord } from "./record.js";

const states = { free: "free", in_use: "in use", blocked: "blocked", out_of_service: "out of service" };

// stateOf tells a blocked device from one that is in use. The node reports both as in_use.
const stateOf = ({ state, holders }) => (state === "in_use" && holders.every(hasEnded) ? "blocked" : state);

// useCounts says in one line how the names of a pool are used.
export const useCounts = (counts) => joined(...Object.entries(states).map(([state, label]) =>
  (counts[state] > 0 || state === "free") && h("span", { class: counts[state] > 0 && state }, `${number(counts[state])} ${label}`)));

export const countUses = (devices) => ({ free: 0, ...countBy(devices, stateOf) });

export async function resources(status, access) {
  const { group, state, search } = Object.fromEntries(address());
  const { jobs, devices, queue, queueLength } = await readInventory("list", access, group, search);
  const jobLine = jobs.length > 0 && jobsInBrief(jobs, group);
  if (devices.length + queue.length === 0) return [jobLine, empty(search || group)];
  const counts = countUses(devices);
  const { shown, links } = pageOf(devices.filter((device) => !states[state] || stateOf(device) === state));
  const tiles = Object.entries(states).filter(([id]) => id !== "blocked" || counts.blocked > 0 || state === id);
  return [
    groupLine(group, search), jobLine,
    h("div", { class: "tiles" }, tiles.map(([id, label]) => stateTile(id, label, id, counts[id])),
      h("span", {}, h("b", {}, number(queueLength)), " waiting")),
    h("div", { class: "lab" },
      h("div", {}, table("Resources", ["Name", "State", "Labels", "Action"], ["Action"],
        shown.map((resource) => row(resource, status, access)), "resources"), links),
      queue.length > 0 && h("aside", {}, h("h3", {}, "The queue"), h("ol", { class: "lines" }, queue.map(waiter)),
        queueLength > queue.length && sub(`and ${number(queueLength - queue.length)} more`))),
  ];
}

const empty = (filter) => (filter
  ? h("div", { class: "unmatched" }, h("h2", {}, "No device matches “", path(filter), "”"))
  : h("div", { class: "empty" }, h("h2", {}, "No devices are listed"),
    h("p", {}, "Add your devices and machines, and jobs can select them by their labels:"),
    commands("lockctl resource set lab/pixel os=android")));

function row(resource, status, access) {
  const { ref, holders } = resource, state = stateOf(resource);
  const hold = holders.find((other) => state === "out_of_service" && !other.session) ?? holders[0];
  return resourceRow(ref,
    h("td", {}, h("b", { class: resource.failing ? "bad" : state }, states[state]), freezeLines(resource),
      hold && h("div", { class: "sub whole" }, joined(
        hold.ref !== ref && ["with all of ", path(hold.ref)], hold.run_id ? program(hold) : blockedUntil(hold),
        hold.user, ownReason(hold), hold.failure && ["failed: ", text(hold.failure)],
        hold.ends_at && `${timeLeft(hold.ends_at)} left`)),
      trackRecord(resource)),
    h("td", {}, labelList(resource)),
    h("td", { class: "num" }, status.leader && actions(resource, hold, status, access)));
}

function actions({ ref, state, freezes = [] }, hold, { level }, access) {
  const button = (label, onclick) => onclick && h("button", { class: "plain", "data-key": label, onclick }, label);
  const name = { ref };
  const isHere = hold?.ref === ref && hold.run_id && !hold.session;
  const release = isHere && mayRelease(hold, access) && (() => askToRelease(name, hold));
  const mayLift = isHere && mayBreakSome(access) && isLiftable(hold);
  const lift = mayLift && (() => askToLift(name, hold, "back in service"));
  const takeOutLabel = mayBreakSome(access) ? "Freeze" : "Take out of service";
  const takeOut = mayHoldSomeTree(access) && button(takeOutLabel, () => askToTakeOut(name, access));
  if (state !== "out_of_service") {
    return takeOut && [button("Release", release) || button("Borrow", () => askToBorrow(name, access)),
      " ", !release && button("Release", lift), " ", takeOut];
  }
  const freeze = freezes.find((other) => other.ref === ref);
  if (freeze) return mayBreakSome(access) && button("Unfreeze", () => askToUnfreeze(freeze));
  if (!isHere) return freezes.length > 0 && takeOut; // a device can break while its whole lab is frozen
  const takeAway = async () =>
    askToBreak(name, hold, { state: await get("locks", name), level, reason: "back in service" });
  return button("Release", release || lift) || button("Break", mayBreakSome(access) && takeAway);
}

// askToTakeOut falls back to a hold if the user cannot freeze the resource.
async function askToTakeOut(name, access) {
  const { allowed } = await get("can", { ...name, verb: "break" }).catch(() => ({ allowed: mayBreakSome(access) }));
  if (allowed) askToFreezeDevice(name);
  else askToRepair(name, access);
}

function waiter(wait) {
  const name = h("a", { href: linkToLock(wait) }, path(wait.ref));
  return h("li", { "data-key": wait.request }, h("span", { class: "sub" }, number(wait.position)),
    h("div", {}, program(wait), sub(joined(
      wait.where ? selector(wait, name) : wait.any ? [`any ${wait.any} of `, name, ` and ${wait.pool_size - 1} more`] : name,
      wait.user, linked(wait.reason), wait.first && "goes first",
      wait.parked && h("span", { class: "warn" }, "parked"))), sameRun(wait)),
    h("span", { class: "sub" }, duration(wait.waited_ms)));
}

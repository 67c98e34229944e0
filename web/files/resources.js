// The devices: which are free, in use or out of service, and their one queue. They come from the node's own table.

import { address, linkToLock } from "./address.js";
import { rowActions, wants } from "./device.js";
import { h } from "./dom.js";
import {
  blockedUntil, commands, duration, hasEnded, joined, linked, number, ownReason, path, program, sameRun, separated, sub,
  table, text, timeLeft,
} from "./format.js";
import {
  countBy, freezeLines, labelList, pageOf, readInventory, resourceRow, scopeLines, stateTile,
} from "./inventory.js";
import { jobsInBrief } from "./jobs.js";
import { selector } from "./queue.js";
import { trackRecord } from "./record.js";

const maxHolds = 3;
const states = { free: "free", in_use: "in use", blocked: "blocked", out_of_service: "out of service" };
// A failing device is in one of those states, too.
const tiles = { ...states, failing: "failing" }, rareTiles = ["blocked", "failing"];

// stateOf tells a blocked device from one that is in use. The node reports both as in_use.
const stateOf = ({ state, holders }) => (state === "in_use" && holders.every(hasEnded) ? "blocked" : state);

// useCounts says in one line how the names of a pool are used.
export const useCounts = (counts) => joined(...Object.entries(states).map(([state, label]) =>
  (counts[state] > 0 || state === "free") && h("span", { class: counts[state] > 0 && state }, `${number(counts[state])} ${label}`)));

export const countUses = (devices) => ({ free: 0, ...countBy(devices, stateOf) });

export async function resources(status, access) {
  const { group, state, search } = Object.fromEntries(address());
  const inventory = await readInventory("list", access, group, search);
  const { jobs, devices, queue, queueLength } = inventory;
  const head = [await scopeLines(group, search), jobs.length > 0 && jobsInBrief(jobs, group, search)];
  if (devices.length + queue.length === 0) return [head, empty(search || group)];
  const byTile = { ...Object.groupBy(devices, stateOf), failing: devices.filter((device) => device.failing) };
  const { shown, links } = pageOf(Object.hasOwn(tiles, state) ? byTile[state] ?? [] : devices);
  const shownTiles = Object.entries(tiles)
    .filter(([id]) => !rareTiles.includes(id) || byTile[id]?.length || state === id);
  return [
    head,
    h("div", { class: "tiles states" }, shownTiles.map(([id, label]) => stateTile(id, label, id, byTile[id]?.length)),
      h("span", {}, h("b", {}, number(queueLength)), " waiting")),
    h("div", { class: "lab" },
      h("div", {}, table("Resources", ["Name", "State", "Labels", "Action"], ["Action"],
        shown.map((resource) => row(resource, inventory, status, access)), "resources"), links),
      queue.length > 0 && h("aside", {}, h("h3", {}, "The queue"), h("ol", { class: "lines" }, queue.map(waiter)),
        queueLength > queue.length && sub(`and ${number(queueLength - queue.length)} more`))),
  ];
}

const empty = (filter) => (filter
  ? h("div", { class: "unmatched" }, h("h2", {}, "No device that you may read matches “", path(filter), "”"))
  : h("div", { class: "empty" }, h("h2", {}, "No device that you may read is listed"),
    h("p", {}, "Add your devices and machines, and jobs can select them by their labels:"),
    commands("lockctl resource set lab/pixel os=android")));

const note = (...parts) => h("div", { class: "sub whole" }, joined(...parts));

// requestNote tells of the user's own request for a device, or else of a request for its tree, which jobs cannot pass.
function requestNote(device, { ownWaiters, queue }) {
  const own = ownWaiters.find((wait) => !wait.any && wants(wait, device));
  const wait = own ?? queue.find((other) => other.ref !== device.ref && !other.parked && wants(other, device));
  if (!wait) return false;
  const tree = wait.ref !== device.ref && [" for all of ", path(wait.ref)];
  return note(h("b", { class: "warn" }, own ? "your request waits" : "a tree lock waits", tree), linked(wait.reason),
    `for ${duration(wait.waited_ms)}`);
}

function row(resource, inventory, status, access) {
  const { ref, holders } = resource, state = stateOf(resource);
  const jobsLast = holders.toSorted((a, b) => Boolean(a.session) - Boolean(b.session));
  return resourceRow(ref,
    h("td", {}, h("b", { class: resource.failing ? "bad" : state }, states[state]), freezeLines(resource),
      jobsLast.slice(0, maxHolds).map((hold) => note(
        hold.ref !== ref && ["with all of ", path(hold.ref)], hold.run_id ? program(hold) : blockedUntil(hold),
        hold.user, ownReason(hold), hold.failure && ["failed: ", text(hold.failure)],
        hold.ends_at && `${timeLeft(hold.ends_at)} left`)),
      holders.length > maxHolds && note("and others"),
      requestNote(resource, inventory), trackRecord(resource)),
    h("td", {}, labelList(resource)),
    h("td", { class: "num" }, status.leader && separated(" ", rowActions(resource, inventory, access))));
}

function waiter(wait) {
  const name = h("a", { href: linkToLock(wait) }, path(wait.ref));
  return h("li", { "data-key": wait.request }, h("span", { class: "sub" }, number(wait.position)),
    h("div", {}, program(wait), sub(joined(
      wait.where ? selector(wait, name) : wait.any ? [`any ${wait.any} of `, name, ` and ${wait.pool_size - 1} more`] : name,
      wait.scope === "tree" && "and all below", wait.user, linked(wait.reason), wait.first && "goes first",
      wait.parked && h("span", { class: "warn" }, "parked"))), sameRun(wait)),
    h("span", { class: "sub" }, duration(wait.waited_ms)));
}

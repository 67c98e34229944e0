// What the views of jobs and of devices share. Both are resources, and a job is one with an expect.

import { address, chosenName, link, linkToLock, linkToTimeline } from "./address.js";
import { missingRule } from "./coverage.js";
import { h } from "./dom.js";
import { filterLine, parseFilter } from "./filter.js";
import { byName, joined, number, path, text } from "./format.js";
import { freezeInBrief } from "./freeze.js";
import { readWith, resourceReader } from "./readers.js";

const pageSize = 100;

// readInventory reads all matching resources, because the node counts jobs and devices together.
export async function readInventory(slot, access, ref, search = "") {
  const { where, phrase } = parseFilter(search);
  const { resources, waiters = [], waiter_count = 0, own_waiters: ownWaiters = [] } =
    await readWith(slot, resourceReader, access, { ref, where, search: phrase });
  const { jobs = [], devices = [] } = Object.groupBy(resources.toSorted((a, b) => byName(a.ref, b.ref)),
    (resource) => (resource.expect ? "jobs" : "devices"));
  const queue = waiters.filter((wait) => !jobs.some((job) => job.ref === wait.ref));
  return { jobs, devices, queue, ownWaiters, queueLength: waiter_count - (waiters.length - queue.length) };
}

export function countBy(list, stateOf) {
  const counts = {};
  for (const state of list.map(stateOf)) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}

// stateTile filters the list by a state. A zero has no colour, because it is neither good nor bad news.
export function stateTile(state, label, colour, total = 0) {
  const isChosen = address().get("state") === state;
  const href = link({ state: isChosen ? "" : state, skip: "" });
  return h("a", { class: total > 0 ? colour : "muted", href, "aria-current": isChosen && "true" },
    h("b", {}, number(total)), " ", label);
}

// scopeLines say which resources a view has asked for, and whether the user may read them.
export const scopeLines = async (group, search = "") => [
  group && h("p", {}, joined(["Below ", h("b", {}, path(group))],
    h("a", { href: linkToTimeline({ ref: group }, search) }, "Timeline"),
    h("a", { href: link({ group: "", skip: "" }) }, "Show all"))),
  filterLine(search), await missingRule({ ref: group }),
];

// pageOf returns the part of list that the address names, and the links to the other parts.
export function pageOf(list) {
  const wanted = parseInt(address().get("skip"));
  const skip = wanted > 0 && wanted < list.length ? wanted : 0;
  const end = Math.min(skip + pageSize, list.length);
  const links = list.length > end - skip && h("p", { class: "pages sub" },
    `${number(skip + 1)} to ${number(end)} of ${number(list.length)}.`,
    skip > 0 && h("a", { "data-key": "previous", href: link({ skip: Math.max(0, skip - pageSize) }) }, "Previous"),
    end < list.length && h("a", { "data-key": "next", href: link({ skip: end }) }, "Next"));
  return { shown: list.slice(skip, end), links };
}

// resourceRow begins with the name, and opens its lock on a click.
export function resourceRow(ref, ...cells) {
  const href = linkToLock({ ref });
  const onclick = ({ target }) => {
    if (!target.closest("a, button") && getSelection().isCollapsed) location.hash = href;
  };
  return h("tr", { "data-key": ref, class: chosenName()?.ref === ref && "chosen", onclick },
    h("th", { scope: "row" }, h("a", { class: "name", href }, path(ref))), cells);
}

export const freezeLines = ({ ref, freezes = [] }) => freezes.map((freeze) => h("div", { class: "sub whole" },
  joined(["frozen", freeze.ref !== ref && [" with ", path(freeze.ref)]], freezeInBrief(freeze))));

export const labelList = ({ labels }) =>
  Object.entries(labels).sort().map(([key, value]) => [h("span", { class: "label" }, text(`${key}=${value}`)), " "]);

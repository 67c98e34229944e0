// What needs a person: overdue jobs, failing devices, freezes, tree locks, kept failures, and the losses of
// the last hour. It stands above the list, and is short enough for the first screen of a phone.

import { linkToLock, linkToView } from "./address.js";
import { unknownName } from "./coverage.js";
import { h } from "./dom.js";
import { joined, nameText, number, ownReason, path, separated, sub, text, timeLeft } from "./format.js";
import { freezeInBrief } from "./freeze.js";
import { failuresInBrief, successInBrief } from "./record.js";

// Beyond maxDescribed of a kind, only the names are shown.
const maxDescribed = 2;
// The names of the newest maxChecked freezes, and of as many tree locks, are checked for typos.
const maxChecked = 5;

const lockLink = (record) => h("a", { href: linkToLock(record) }, path(nameText(record)));

const item = (kind, label, ...children) => h("li", { class: kind, "data-key": label }, h("b", {}, label), h("div", {}, children));

function records(kind, label, list, describe, total = list.length) {
  const rest = list.slice(maxDescribed);
  return list.length > 0 && item(kind, label, list.slice(0, maxDescribed).map((record) =>
    h("div", {}, lockLink(record), record.scope === "tree" && " and all below", sub(describe(record)))),
  rest.length > 0 && h("div", {}, "Also ", separated(", ", rest.map(lockLink)),
    total > list.length && ` and ${number(total - list.length)} more`));
}

const holdInLine = (hold) =>
  joined(text(hold.failure), ownReason(hold), hold.user, hold.ends_at ? `${timeLeft(hold.ends_at)} left` : "no end");

// widestFirst keeps a frozen tree ahead of devices that are out of service.
const widestFirst = (freezes) => [...freezes].sort((a, b) => a.ref.split("/").length - b.ref.split("/").length);

export const troubledResources = ({ overdue = [], overdue_count, failing = [], failing_count }) => [
  records("failed", "Overdue", overdue, successInBrief, overdue_count),
  records("failed", "Keeps failing", failing, failuresInBrief, failing_count),
];

// mistyped lists the freezes and tree locks that cover no known name.
async function mistyped(freezes, holds) {
  const treeLocks = holds.filter((hold) => hold.scope === "tree");
  const refs = new Set([...freezes.slice(0, maxChecked), ...treeLocks.slice(0, maxChecked)].map(({ ref }) => ref));
  const warnings = await Promise.all([...refs].map((ref) => unknownName(ref, lockLink({ ref }))));
  return warnings.some(Boolean) &&
    item("failed", "Covers no known name", warnings.map((warning) => warning && h("div", {}, warning)));
}

export const attention = async ({ attention: holds = [], freezes = [], freeze_count, ...rest } = {}, losses = []) => [
  await mistyped(freezes, holds),
  troubledResources(rest),
  records("frozen", "Frozen", widestFirst(freezes), freezeInBrief, freeze_count),
  records("locked", "Tree locks", holds.filter((hold) => !hold.failure), holdInLine),
  records("failed", "Kept after a failure", holds.filter((hold) => hold.failure), holdInLine),
  losses.length > 0 && item("lost", "Lost in the last hour",
    separated(", ", losses.map((loss) => [lockLink(loss), h("span", { class: "sub" }, ` ${loss.end}`)])),
    " ", h("a", { class: "sub", href: linkToView("losses") }, "List all")),
];

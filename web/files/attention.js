// What needs a person: overdue jobs, failing devices, freezes, tree locks, kept failures, and the losses of
// the last hour. It stands above the list, and is short enough for the first screen of a phone.

import { address, link, linkToLock, linkToView } from "./address.js";
import { unknownName } from "./coverage.js";
import { h } from "./dom.js";
import { count, joined, nameText, number, ownReason, path, separated, sub, text, timeLeft } from "./format.js";
import { freezeInBrief } from "./freeze.js";
import { firstLosses, omittedLosses } from "./losses.js";
import { failuresInBrief, successInBrief } from "./record.js";

// Beyond maxDescribed of a kind, only the names are shown, and beyond maxNamed only their number.
const maxDescribed = 2, maxNamed = 5;
// The names of the newest maxChecked freezes, and of as many tree locks, are checked for typos.
const maxChecked = 5, maxMistyped = 3;

const lockLink = (record) => h("a", { href: linkToLock(record) }, path(nameText(record)));

const item = (kind, label, ...children) => h("li", { class: kind, "data-key": label }, h("b", {}, label), h("div", {}, children));

// records takes the first of total records. linkToRest makes a link of the words that count the others. Without it,
// the link shows all that the page has.
function records(kind, label, list, total, describe, linkToRest) {
  const isUncut = address().get("all") === label;
  const shown = isUncut ? list : list.slice(0, maxNamed), named = shown.slice(maxDescribed);
  const more = total > shown.length && `and ${number(total - shown.length)} more`;
  linkToRest ??= (words) =>
    (isUncut ? `${words}, which a search finds` : h("a", { href: link({ all: label }) }, words));
  return list.length > 0 && item(kind, label, shown.slice(0, maxDescribed).map((record) =>
    h("div", {}, lockLink(record), record.scope === "tree" && " and all below", sub(describe(record)))),
  named.length > 0 && h("div", {}, "Also ", separated(", ", named.map(lockLink)), " ", more && linkToRest(more)));
}

const holdInLine = (hold) =>
  joined(text(hold.failure), ownReason(hold), hold.user, hold.ends_at ? `${timeLeft(hold.ends_at)} left` : "no end");

// widestFirst keeps a frozen or locked tree ahead of devices that are out of service.
const widestFirst = (trees) => trees.toSorted((a, b) => a.ref.split("/").length - b.ref.split("/").length);

// troubledResources takes the overview of a group, or of all. Jobs and devices are listed in different views.
export function troubledResources(page, group) {
  const { overdue = [], overdue_count, failing = [], failing_count, failing_job_count: jobs = 0 } = page;
  const to = (view, state, words) => h("a", { href: linkToView(view, { state, group }) }, words);
  const devices = failing_count - jobs;
  const linkToFailing = (words) => (jobs > 0 && devices > 0
    ? [`${words}. In all: `, to("jobs", "failing", count(jobs, "job")), " and ",
      to("resources", "failing", count(devices, "device"))]
    : to(jobs > 0 ? "jobs" : "resources", "failing", words));
  return [
    records("failed", "Overdue", overdue, overdue_count, successInBrief, (words) => to("jobs", "overdue", words)),
    records("failed", "Keeps failing", failing, failing_count, failuresInBrief, linkToFailing),
  ];
}

// mistyped lists the freezes and tree locks that cover no known name.
async function mistyped(freezes, treeLocks) {
  const refs = new Set([...freezes.slice(0, maxChecked), ...treeLocks.slice(0, maxChecked)].map(({ ref }) => ref));
  const warnings = (await Promise.all([...refs].map((ref) => unknownName(ref, lockLink({ ref }))))).filter(Boolean);
  return warnings.length > 0 && item("failed", "Covers no known name",
    warnings.slice(0, maxMistyped).map((warning) => h("div", {}, warning)),
    warnings.length > maxMistyped && `and at least ${warnings.length - maxMistyped} more`);
}

export async function attention(page = {}, recent) {
  const losses = { ...recent, list: recent.list.filter((loss) => !loss.unblocked) };
  const { attention: holds = [], freezes = [] } = page;
  const { kept = [], trees = [] } = Object.groupBy(holds, (hold) => (hold.kept && hold.failure ? "kept" : "trees"));
  return [
    await mistyped(freezes, trees),
    troubledResources(page),
    records("frozen", "Frozen", widestFirst(freezes), page.freeze_count, freezeInBrief),
    records("failed", "Kept after a failure", kept, page.kept_count, holdInLine),
    records("locked", "Tree locks", widestFirst(trees), page.tree_lock_count, holdInLine),
    losses.list.length > 0 && item("lost", "Lost in the last hour",
      separated(", ", firstLosses(losses).map((loss) => [lockLink(loss), h("span", { class: "sub" }, ` ${loss.end}`)])),
      " ", omittedLosses(losses), " ", h("a", { class: "sub", href: linkToView("losses") }, "List all")),
    page.partial && item("locked", "Incomplete", "The table is too large to scan, so more may need attention."),
  ];
}

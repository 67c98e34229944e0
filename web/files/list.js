// The list of locks. The node searches and sorts, so a page costs the same in a table of any size.

import { address, chosenName, link, linkToGroup, linkToLock } from "./address.js";
import { get } from "./api.js";
import { unknownName, wildcardNote } from "./coverage.js";
import { h } from "./dom.js";
import {
  blockedUntil, commands, count, details, duration, endOf, hasEnded, howEnded, joined, linked, nameText, number,
  ownReason, path, program, sub, table, text, time, timeLeft,
} from "./format.js";
import { freezeInBrief } from "./freeze.js";
import { readInventory } from "./inventory.js";
import { jobCounts } from "./jobs.js";
import { countUses, useCounts } from "./resources.js";

const pageSize = 100;
const maxOpen = 16;
const maxFreezes = 5;

export function orders() {
  const present = address().get("order") ?? "";
  return Object.entries({ "": "Contended first", oldest: "Oldest first", tree: "Tree" }).map(([order, label]) =>
    h("a", { href: link({ order, skip: "" }), "aria-current": order === present && "true" }, label));
}

// readList returns nothing if the node has not caught up.
export function readList() {
  const { search, order, skip } = Object.fromEntries(address());
  return get("overview", { search, order, skip, pools: true, limit: pageSize }).catch((error) => {
    if (error.code !== "no_leader") throw error;
  });
}

export async function list(page, access) {
  const { search, order, skip } = Object.fromEntries(address());
  if (!page) return h("div", { class: "empty" }, h("h2", {}, "This node does not know the locks yet"));
  const above = [search && page.freezes && await frozen(page), page.above?.map(treeAbove)];
  if (page.total === 0 && !page.partial) return [above, empty(search, above.some(Boolean))];
  const names = await withResources(page.names, access);
  const rows = order === "tree" ? await branch(names, "", search) : names.map((name) => row(name, nameText(name)));
  return [above, table("Locks", ["Name", "Held by", "Reason", "For", "Waiting"], ["For", "Waiting"], rows, "locks"),
    pages(page, Number(skip ?? 0))];
}

// withResources describes each pool by its resources. The node counts an overdue job as free, and a blocked device
// as in use.
async function withResources(names, access) {
  if (!names.some((name) => name.has_resources)) return names;
  const inventory = await readInventory("pools", access);
  const groups = new Map(names.filter((name) => name.has_resources).map(({ ref }) => [ref, { jobs: [], devices: [] }]));
  for (const kind of ["jobs", "devices"]) {
    for (const resource of inventory[kind]) groups.get(groupOf(resource))?.[kind].push(resource);
  }
  return names.map((name) => {
    if (!groups.has(name.ref) || !name.pool) return name;
    const { jobs, devices } = groups.get(name.ref);
    const { blocked = 0 } = countUses(devices);
    const pool = { ...name.pool, blocked, in_use: Math.max(0, name.pool.in_use - blocked) };
    for (const { state } of jobs) pool[state] = Math.max(0, pool[state] - 1);
    return {
      ...name, jobs: jobs.length > 0 && jobs, pool: sizeOf(name.pool) > jobs.length && pool,
      oldest: oldestHold([...jobs, ...devices]),
    };
  });
}

const groupOf = ({ ref }) => ref.split("/").slice(0, -1).join("/");

const oldestHold = (resources) => resources
  .flatMap(({ ref, holders }) => holders.filter((hold) => hold.ref === ref && !hasEnded(hold)))
  .sort((a, b) => a.token - b.token)[0];

const sizeOf = (pool) => pool.free + pool.in_use + (pool.blocked ?? 0) + pool.out_of_service;

// frozen tells of the freezes that match the search, or cover the searched name.
const frozen = async ({ freezes, freeze_count }) => h("div", { class: "notice" },
  await Promise.all(freezes.slice(0, maxFreezes).map(async (freeze) => h("p", {},
    h("b", {}, h("a", { href: linkToLock(freeze) }, path(freeze.ref)), " is frozen: "), freezeInBrief(freeze),
    " ", await unknownName(freeze.ref, "It covers no known name.")))),
  freeze_count > maxFreezes && h("p", {}, `And ${number(freeze_count - maxFreezes)} more.`));

// treeAbove tells of a tree lock that covers the searched name, or waits to.
function treeAbove({ ref, holder, longest }) {
  const tree = h("a", { href: linkToLock({ ref }) }, path(ref));
  const who = (record) => [program(record), record.user && ` (${record.user})`,
    record.reason && [": “", linked(record.reason), "”"], ". "];
  const keptOut = ({ mode }) => (mode === "shared" ? "exclusive locks" : "locks");
  return h("div", { class: "notice", "data-key": ref },
    holder && h("p", {}, h("b", {}, "A tree lock covers ", tree, " and all below. "),
      holder.run_id ? ["Held by ", who(holder)] : ["It is ", blockedUntil(holder), ". "],
      `Other runs get no ${keptOut(holder)} there. `, holder.ends_at && ["It ends ", endOf(holder), "."]),
    longest && h("p", {}, h("b", {}, "A tree lock waits for ", tree, " and all below. "),
      `Asked for ${duration(longest.waited_ms)} ago by `, who(longest),
      longest.parked ? "It is parked, so others may pass it." : `New ${keptOut(longest)} there wait behind it.`));
}

function empty(search, isBelowTree) {
  if (search) {
    const [before, after] = isBelowTree ? ["“", "” has no lock of its own"] : ["No lock in use matches “", "”"];
    return h("div", { class: "unmatched" }, h("h2", {}, before, path(search), after), wildcardNote(search),
      h("p", {}, "It may be misspelled, have a history, or be hidden by your rules. Look it up as a ",
        h("a", { href: linkToLock({ ref: search }) }, "reference"),
        " or as a ", h("a", { href: linkToLock({ key: search }) }, "key"), "."));
  }
  return h("div", { class: "empty" }, h("h2", {}, "No lock that you may read is held"),
    h("p", {}, "Locks appear here as soon as they are taken. Try one:"),
    commands("lockctl run demo/hello -- sleep 60"));
}

function pages({ names, total, partial }, skip) {
  const end = skip + names.length;
  return h("p", { class: "pages sub" },
    h("span", {}, names.length < total && `${number(Math.min(skip + 1, end))} to ${number(end)} of `, count(total, "name"),
      address().get("order") === "tree" ? " at the top." : ".",
      partial && " There are too many to scan. Search for the beginning of a name to find any other."),
    skip > 0 && h("a", { "data-key": "previous", href: link({ skip: Math.max(0, Math.min(skip, total) - pageSize) }) }, "Previous"),
    end < total && h("a", { "data-key": "next", href: link({ skip: end }) }, "Next"));
}

// branch returns the rows of one level of the tree, each followed by those below it if it is open.
function branch(names, prefix, search) {
  const open = address().getAll("open").slice(-maxOpen);
  const indent = () => prefix.split("/").slice(1).map(() => h("span", { class: "indent" }));
  return Promise.all(names.map(async (name) => {
    const isOpen = Boolean(name.below) && open.includes(name.ref);
    const toggle = !name.below ? h("span", { class: "indent" }) : h("a", {
      class: "toggle", "aria-expanded": String(isOpen), "aria-label": `Below ${name.ref}`,
      href: link({ open: isOpen ? open.filter((ref) => ref !== name.ref) : [...open, name.ref] }),
    }, isOpen ? "▾" : "▸");
    const own = row(name, nameText(name).slice(prefix.length), [indent(), toggle]);
    if (!isOpen) return own;
    const below = `${name.ref}/`;
    const page = await get("overview", { search, order: "tree", prefix: below, limit: pageSize });
    const more = page.total - page.names.length;
    return [own, await branch(page.names, below, search),
      more > 0 && h("tr", {}, h("td", { colspan: 5 },
        h("a", { href: link({ order: "", skip: "", search: below }) }, `${number(more)} more below `, path(name.ref))))];
  }));
}

function linkOf(name) {
  const { ref, holder, pool, jobs, has_resources } = name;
  if (holder) return linkToLock(name);
  if (pool) return has_resources ? linkToGroup(ref) : link({ search: `${ref}/`, skip: "" });
  return jobs ? linkToGroup(ref, "jobs") : linkToLock(name);
}

function row(name, label, before) {
  const { key, ref, holder, longest, pool, jobs, oldest, frozen_by } = name;
  const href = linkOf(name);
  const chosen = chosenName();
  const isChosen = chosen?.key === key && chosen?.ref === ref;
  const isStopped = frozen_by || isTreeLock(holder);
  const waiting = name.waiter_count + (name.waiting_below ?? 0);
  const onclick = ({ target }) => {
    if (!target.closest("a") && getSelection().isCollapsed) location.hash = href;
  };
  return h("tr",
    { "data-key": key ? `key ${key}` : `ref ${ref}`, class: isChosen ? "chosen" : isStopped && "stopped", onclick },
    h("th", { scope: "row" }, h("div", { class: "branch" }, before, h("div", {},
      h("a", { class: "name", href, "aria-current": isChosen && "true" }, path(label)),
      sub(joined(key && "key", pool && `a pool of ${number(sizeOf(pool))}`, jobs && count(jobs.length, "job"),
        name.limit > 1 && `${name.holder_count} of ${name.limit} slots`,
        holder?.scope === "tree" ? "and all below" : name.below && `${number(name.below)} below`)),
      frozen_by && h("div", { class: "sub warn" }, "frozen", frozen_by !== ref && [" with ", path(frozen_by)]),
      otherKind(name)))),
    h("td", {}, heldBy(name), pool && h("div", {}, useCounts(pool)), jobs && h("div", {}, jobCounts(jobs))),
    h("td", { title: holder?.reason }, holder && ownReason(holder),
      holder?.failure && h("div", { class: "sub bad" }, "failed: ", text(holder.failure))),
    h("td", { class: "num" }, holder?.run_id && time(holder.acquired_at, duration(holder.held_ms)),
      holder?.ends_at && h("div", { class: "sub whole" }, time(holder.ends_at, `${timeLeft(holder.ends_at)} left`)),
      oldest && !holder?.run_id && [time(oldest.acquired_at, duration(oldest.held_ms)), sub(path(oldest.ref))]),
    h("td", { class: waiting ? "num" : "num none" }, waiting ? queue(waiting, longest) : sub(0)));
}

const isTreeLock = (hold) => hold?.scope === "tree" && hold.run_id && !hold.session && !hold.through && !hold.limit;

function queue(waiting, longest) {
  return [h("b", { class: "warn" }, number(waiting), h("span", { class: "phone" }, " waiting")),
    sub(longest ? `first for ${duration(longest.waited_ms)}` : "below it"), longest?.parked && sub("parked")];
}

// otherKind warns that keys and references do not exclude each other.
function otherKind({ key, other_kind_in_use, ignored_tree }) {
  const warning = joined(other_kind_in_use && `also in use as a ${key ? "reference" : "key"}`,
    ignored_tree && ["ignores the tree lock on ", path(ignored_tree)]);
  return warning.length > 0 && h("div", { class: "sub warn" }, warning);
}

function heldBy({ ref, holder, holder_count, covered_by, awaited_tree, limit }) {
  if (!holder && covered_by) return sub("covered by ", path(covered_by));
  if (!holder) return awaited_tree && sub("a tree lock waits for ", path(awaited_tree));
  const others = holder_count > 1 && h("span", { class: "sub" }, ` and ${number(holder_count - 1)} more`);
  if (hasEnded(holder)) return [howEnded(holder), others, h("div", { class: "sub whole" }, blockedUntil(holder))];
  return [program(holder), others, sub(details(holder, ref && holder.mode === "shared" && !limit && "shared"))];
}

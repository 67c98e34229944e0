// The list of locks. The node searches and sorts, so a page costs the same in a table of any size.

import { address, chosenName, link, linkToLock } from "./address.js";
import { get } from "./api.js";
import { h } from "./dom.js";
import { closedBecause, commands, count, duration, joined, nameText, number, sub, table, text, time } from "./format.js";

const pageSize = 100;
const maxOpen = 16;

export function orders() {
  const present = address().get("order") ?? "";
  return Object.entries({ "": "Contended first", oldest: "Oldest first", tree: "Tree" }).map(([order, label]) =>
    h("a", { href: link({ order, skip: "" }), "aria-current": order === present && "true" }, label));
}

export async function list() {
  const { search, order, skip } = Object.fromEntries(address());
  const page = await get("overview", { search, order, skip, limit: pageSize }).catch((error) => {
    if (error.code !== "no_leader") throw error;
  });
  if (!page) return h("div", { class: "empty" }, h("h2", {}, "This node does not know the locks yet"));
  if (page.total === 0 && !page.partial) return empty(search);
  const rows = order === "tree" ? await branch(page.names, "", search) : page.names.map((name) => row(name, nameText(name)));
  return [table("Locks", ["Name", "Held by", "Reason", "For", "Waiting"], ["For", "Waiting"], rows), pages(page, Number(skip ?? 0))];
}

function empty(search) {
  if (search) {
    return h("div", { class: "empty" }, h("h2", {}, "No lock in use matches “", text(search), "”"),
      h("p", {}, "A free lock may have a history. Look it up as a ", h("a", { href: linkToLock({ ref: search }) }, "reference"),
        " or as a ", h("a", { href: linkToLock({ key: search }) }, "key"), "."));
  }
  return h("div", { class: "empty" }, h("h2", {}, "No locks are held"),
    h("p", {}, "Locks that you may read appear here as soon as they are taken. Try one:"), commands("lockctl run demo/hello -- sleep 60"));
}

function pages({ names, total, partial }, skip) {
  const end = skip + names.length;
  return h("p", { class: "pages sub" },
    h("span", {}, names.length < total && `${number(Math.min(skip + 1, end))} to ${number(end)} of `, count(total, "name"),
      address().get("order") === "tree" ? " at the top." : ".",
      partial && " There are too many to look at all. Search for the beginning of a name to find any other."),
    skip > 0 && h("a", { "data-key": "previous", href: link({ skip: Math.max(0, Math.min(skip, total) - pageSize) }) }, "Previous"),
    end < total && h("a", { "data-key": "next", href: link({ skip: end }) }, "Next"));
}

// branch returns the rows of one level of the tree, each followed by those below it if it is open.
// cover is the nearest tree lock above.
function branch(names, prefix, search, cover) {
  const open = address().getAll("open").slice(-maxOpen);
  const indent = () => prefix.split("/").slice(1).map(() => h("span", { class: "indent" }));
  return Promise.all(names.map(async (name) => {
    const isOpen = Boolean(name.below) && open.includes(name.ref);
    const toggle = !name.below ? h("span", { class: "indent" }) : h("a", {
      class: "toggle", "aria-expanded": String(isOpen), "aria-label": `Below ${name.ref}`,
      href: link({ open: isOpen ? open.filter((ref) => ref !== name.ref) : [...open, name.ref] }),
    }, isOpen ? "▾" : "▸");
    const own = row({ covered_by: cover, ...name }, nameText(name).slice(prefix.length), [indent(), toggle]);
    if (!isOpen) return own;
    const below = `${name.ref}/`;
    const page = await get("overview", { search, order: "tree", prefix: below, limit: pageSize });
    const more = page.total - page.names.length;
    return [own, await branch(page.names, below, search, name.holder?.scope === "tree" ? name.ref : cover),
      more > 0 && h("tr", {}, h("td", { colspan: 4 }, h("a", { href: link({ order: "", skip: "", search: below }) }, `${number(more)} more below `, text(name.ref))))];
  }));
}

function row(name, label, before) {
  const { key, ref, holder, longest } = name;
  const chosen = chosenName();
  const isChosen = chosen?.key === key && chosen?.ref === ref;
  const waiting = name.waiter_count + (name.waiting_below ?? 0);
  const onclick = ({ target }) => {
    if (!target.closest("a") && getSelection().isCollapsed) location.hash = linkToLock(name);
  };
  return h("tr", { "data-key": key ? `key ${key}` : `ref ${ref}`, class: isChosen && "chosen", onclick },
    h("th", { scope: "row" }, h("div", { class: "branch" }, before, h("div", {},
      h("a", { class: "name", href: linkToLock(name), "aria-current": isChosen && "true" }, text(label)),
      sub(joined(key && "key", name.limit > 1 && `${name.holder_count} of ${name.limit} slots`,
        holder?.scope === "tree" ? "and all below" : name.below && `${number(name.below)} below`))))),
    h("td", {}, heldBy(name)),
    h("td", { title: holder?.reason }, text(holder?.reason)),
    h("td", { class: "num" }, holder?.run_id && time(holder.acquired_at, duration(holder.held_ms))),
    h("td", { class: "num" }, waiting ? [h("b", { class: "warn" }, number(waiting)), sub(text(longest?.run_id) ?? "below it")] : sub(0)));
}

function heldBy({ ref, holder, holder_count, covered_by }) {
  if (!holder) return covered_by && sub("covered by ", text(covered_by));
  const others = holder_count > 1 && h("span", { class: "sub" }, ` and ${number(holder_count - 1)} more`);
  if (!holder.run_id) return [h("span", { class: "warn" }, "closed"), others, sub(closedBecause(holder))];
  return [text(holder.run_id), others, sub(joined(holder.user, text(holder.client.host), ref && holder.mode === "shared" && "shared"))];
}

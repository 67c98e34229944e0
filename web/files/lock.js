// One lock: who holds it, who is next, how the last holds ended, and what to do.

import { address, link, linkToLock } from "./address.js";
import { get, pathOf } from "./api.js";
import { askToBreak } from "./break.js";
import { h } from "./dom.js";
import { closedBecause, commands, duration, fact, holder, joined, nameText, number, sub, text, time } from "./format.js";
import { graph } from "./graph.js";

const pageSize = 20;
const maxBlockers = 3;

export const title = (name) =>
  h("div", { class: "title" }, h("h2", {}, text(nameText(name))), h("a", { href: linkToLock({}), "aria-keyshortcuts": "Escape" }, "Close"));

// lock reads from the node's own table if consistency is "stale". No lock can be broken then.
export async function lock(name, consistency) {
  const after = address().get("after");
  const [state, history, permission, below] = await Promise.all([
    get(pathOf(name), { ...name, after, consistency, limit: pageSize }),
    get("history", { ...name, consistency }),
    consistency ? {} : get("can", { ...name, verb: "break" }),
    name.ref && get("overview", { prefix: `${name.ref}/`, limit: pageSize }).catch(() => null),
  ]);
  const references = below?.names.filter((other) => other.ref) ?? [];
  const isTree = state.holders.some((hold) => hold.scope === "tree");
  const onBreak = permission.allowed && ((hold) => askToBreak(name, hold, state, references));
  return h("div", { "data-key": JSON.stringify(name) },
    title(state), sub(summary(state)),
    state.holders.map((hold) => holdFacts(hold, onBreak)),
    lines("Covered by", state.covered_by?.map((hold) => elsewhere(hold, hold.run_id ? [holder(hold), " holds it and all below"] : "closed"))),
    lines("Waiting for a tree above", state.waiting_above?.map((wait) => elsewhere(wait, holder(wait)))),
    lines(`Waiting: ${number(state.waiter_count)}`, state.waiters.map((wait) => waiter(wait, name))),
    (after || state.next) && h("p", { class: "sub" }, joined(
      after && h("a", { href: link({ after: "" }) }, "Back to the first"), state.next && h("a", { href: link({ after: state.next }) }, "Show the next"))),
    !after && await graph(state, consistency),
    lines(isTree ? "It covers" : "In use below", references.map((other) =>
      elsewhere(other, joined(other.holder?.run_id && ["held by ", text(other.holder.run_id)], other.waiter_count && `${number(other.waiter_count)} waiting`)))),
    below?.total > pageSize && sub(h("a", { href: link({ search: `${name.ref}/`, order: "", skip: "" }) }, `List all ${number(below.total)}`)),
    lines("Before", history.endings.map(ending)),
    h("h3", {}, "In a terminal"), terminal(state));
}

function summary({ key, limit, holder_count, waiter_count, covered_by }) {
  const unheld = waiter_count || covered_by?.length ? "not held itself" : "free";
  return joined(key ? "key" : "reference", !holder_count && unheld,
    limit > 1 ? `${holder_count} of ${limit} slots taken` : holder_count > 1 && `${number(holder_count)} holders`);
}

const lines = (heading, items) => items?.length > 0 && [h("h3", {}, heading), h("ol", { class: "lines" }, items)];

const elsewhere = ({ ref }, what) => h("li", {}, h("div", {}, h("a", { href: linkToLock({ ref }) }, text(ref)), sub(what)));

function holdFacts(hold, onBreak) {
  if (!hold.run_id) return h("p", { class: "warn" }, `Closed, because ${closedBecause(hold)}. It opens by itself.`);
  return h("div", { class: "hold", "data-key": hold.token },
    h("dl", {},
      fact("Holder", holder(hold)),
      hold.reason && fact("Reason", text(hold.reason)),
      fact("Since", `${duration(hold.held_ms)} ago, `, time(hold.acquired_at)),
      hold.limit > 1 && fact("Slot", `${hold.slot}, with a limit of ${hold.limit}`),
      fact("Lease", lease(hold)),
      fact("Token", joined(String(hold.token), hold.scope && hold.mode, hold.scope === "tree" && "and all below"))),
    onBreak && h("button", { class: "danger", onclick: () => onBreak(hold) }, "Take it away from ", text(hold.run_id), " …"));
}

function lease({ session, expires_in_ms }) {
  if (!session) return "none: it stays until it is released or broken";
  return expires_in_ms === undefined ? "not known at present" : `ends in ${duration(expires_in_ms)} unless it is renewed`;
}

function waiter(wait, name) {
  const blockers = wait.blocked_by.slice(0, maxBlockers);
  const hasMore = wait.more_blockers || wait.blocked_by.length > maxBlockers;
  return h("li", {}, h("span", { class: "sub" }, number(wait.position)),
    h("div", {}, text(wait.run_id), " ",
      h("span", { class: "sub" }, joined(wait.user, text(wait.client.host), name.ref && wait.mode === "shared" && "shared", wait.scope === "tree" && "all below",
        wait.limit > 1 && `limit ${wait.limit}`, text(wait.reason))),
      sub(joined(blockers.length && ["behind ", text(blockers.join(", ")), hasMore && " and others"], wait.hidden && "also wants locks that you may not read"))),
    h("span", { class: "sub" }, time(Date.now() - wait.waited_ms, duration(wait.waited_ms))));
}

function ending({ run_id, end, by, held_ms, ended_at }) {
  const how = { closed: "released with its session", replaced: "got a new token" }[end] ?? end;
  return h("li", {},
    h("div", {}, text(run_id), " ", h("span", { class: end === "expired" || by ? "sub warn" : "sub" }, `${how} after ${duration(held_ms)}`,
      by && [" by ", text(by.user ?? by.address ?? "root"), ": “", text(by.reason), "”"])),
    h("span", { class: "sub" }, time(ended_at)));
}

// quoted returns a word for a POSIX shell.
const quoted = (word) => (/^[\w/.:@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

function terminal(state) {
  const isLikeFlag = nameText(state).startsWith("-");
  const name = `${state.key ? "--key " : ""}${isLikeFlag ? "-- " : ""}${quoted(nameText(state))}`;
  return commands(`lockctl why ${name}`, `lockctl history ${name}`, !isLikeFlag && `lockctl run ${name} -- COMMAND`);
}

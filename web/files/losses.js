// The holds that expired or were broken, newest first. They come from the node's own table, as the list of
// locks does, so they need no leader.

import { address, link, linkToLock, linkToView } from "./address.js";
import { get } from "./api.js";
import { now } from "./clock.js";
import { wildcardNote } from "./coverage.js";
import { h } from "./dom.js";
import {
  brokenBy, details, duration, joined, linked, nameText, number, path, program, sub, table, time,
} from "./format.js";

const pageSize = 50;
// Below the list of locks stand the first losses that match the search, or else those of the last hour.
const recentSize = 5, recentMS = 3600000;

// read returns nothing if the node has not caught up.
function read(limit, after) {
  return get("losses", { search: address().get("search"), after, limit, consistency: "stale" }).catch((error) => {
    if (error.code !== "no_leader") throw error;
  });
}

export async function losses() {
  const { search, older } = Object.fromEntries(address());
  const page = await read(pageSize, older);
  if (!page) return h("div", { class: "empty" }, h("h2", {}, "This node does not know the locks yet"));
  const none = search ? ["No expiry or break matches “", path(search), "”"] : "No expiry or break is on record";
  return [
    page.losses.length > 0 ? lossTable(page.losses) : h("div", { class: "empty" },
      h("h2", {}, none), wildcardNote(search),
      h("p", {}, "This list has only the recent ones, of names that you may read. Jobs that failed are in the ",
        h("a", { href: linkToView("timeline") }, "timeline"), ".")),
    h("p", { class: "pages sub" },
      older && h("a", { "data-key": "newest", href: link({ older: "" }) }, "Back to the newest"),
      page.next && h("a", { "data-key": "next", href: link({ older: page.next }) }, "Older")),
  ];
}

// readRecent returns the first of those losses, once the promise hasClock is kept. isCut says that there are even more.
export async function readRecent(hasClock) {
  const [{ losses: newest = [], next } = {}] = await Promise.all([read(pageSize), hasClock]);
  const list = newest.filter((loss) => address().has("search") || now() - Date.parse(loss.ended_at) < recentMS);
  return { list, isCut: Boolean(next) && list.length === newest.length };
}

// omittedLosses says how many recent losses a list of recentSize omits.
export const omittedLosses = ({ list, isCut }) =>
  list.length > recentSize && `and ${isCut ? "more than " : ""}${number(list.length - recentSize)} more`;

export const firstLosses = ({ list }) => list.slice(0, recentSize);

export function recentLosses(recent) {
  const search = address().get("search");
  const heading = recent.list.some((loss) => loss.unblocked) ? "Expired, broken or unblocked" : "Expired or broken";
  return recent.list.length > 0 && [
    h("h2", {}, heading, !search && " in the last hour"), lossTable(firstLosses(recent)),
    h("p", { class: "pages sub" }, omittedLosses(recent),
      h("a", { href: linkToView("losses", { search }) }, "List all")),
  ];
}

const lossTable = (list) =>
  table("Expired or broken", ["Name", "Was held by", "Reason", "Ended"], ["Ended"], list.map(row), "losses");

function row(loss) {
  const { key, scope, token, end, by, reason, held_ms, ended_at, unblocked } = loss;
  const onclick = ({ target }) => {
    if (!target.closest("a") && getSelection().isCollapsed) location.hash = linkToLock(loss);
  };
  return h("tr", { "data-key": `${token} ${nameText(loss)}`, onclick },
    h("th", { scope: "row" }, h("a", { class: "name", href: linkToLock(loss) }, path(nameText(loss))),
      sub(joined(key && "key", scope === "tree" && "and all below"))),
    h("td", {}, program(loss), sub(details(loss))),
    h("td", {}, linked(reason),
      h("div", { class: unblocked ? "sub whole" : "sub warn whole" },
        unblocked ? "unblocked" : `${end} after ${duration(held_ms)}`, by && brokenBy(by))),
    h("td", { class: "num" }, `${duration(Math.max(0, now() - Date.parse(ended_at)))} ago`, sub(time(ended_at))));
}

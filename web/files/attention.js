// What needs a person: freezes, locks that were kept after a failure, and the losses of the last hour. It stands
// above the list, and is short enough for the first screen of a phone.

import { linkToLock, linkToView } from "./address.js";
import { h } from "./dom.js";
import { joined, linked, nameText, path, separated, sub, text, timeLeft } from "./format.js";

// Beyond maxDescribed of a kind, only the names are shown.
const maxDescribed = 2;

const lockLink = (record) => h("a", { href: linkToLock(record) }, path(nameText(record)));

const item = (kind, label, ...children) => h("li", { class: kind, "data-key": label }, h("b", {}, label), h("div", {}, children));

function holds(kind, label, list, describe) {
  const rest = list.slice(maxDescribed);
  return list.length > 0 && item(kind, label, list.slice(0, maxDescribed).map((hold) => h("div", {}, lockLink(hold),
    hold.scope === "tree" && " and all below",
    sub(joined(describe(hold), hold.user, hold.ends_at ? `${timeLeft(hold.ends_at)} left` : "no end")))),
  rest.length > 0 && h("div", {}, "Also ", separated(", ", rest.map(lockLink))));
}

export const attention = (list = [], losses = []) => [
  holds("frozen", "Frozen", list.filter((hold) => !hold.failure), (hold) => linked(hold.reason)),
  holds("failed", "Kept after a failure", list.filter((hold) => hold.failure), (hold) => text(hold.failure)),
  losses.length > 0 && item("lost", "Lost in the last hour",
    separated(", ", losses.map((loss) => [lockLink(loss), h("span", { class: "sub" }, ` ${loss.end}`)])),
    " ", h("a", { class: "sub", href: linkToView("losses") }, "List all")),
];

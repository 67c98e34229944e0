// The filter of resources and of the timeline: words, and then conditions on labels as --where takes them.

import { h } from "./dom.js";
import { joined, text } from "./format.js";

const condition = String.raw`[A-Za-z][\w.-]*[!~]*=`;
// A value may contain commas and spaces, so it ends only before another condition. Of two commas at that place,
// one is a part of the value.
const separator = new RegExp(String.raw`(?:(?<!,),\s*|(?<!,\s*)\s+)(?=${condition})`);
const escapedComma = new RegExp(String.raw`,,(?=\s*${condition})`, "g");
const isCondition = (part) => new RegExp(`^${condition}`).test(part);

export function parseFilter(search) {
  const parts = search.trim().split(separator);
  return {
    where: parts.filter(isCondition).map((part) => part.replace(escapedComma, ",").trim())
      .filter((each) => each.indexOf("=") < each.length - 1), // the user has yet to type its value
    words: parts.filter((part) => !isCondition(part)).flatMap((part) => part.split(/\s+/)).filter(Boolean),
  };
}

// conditionsOf returns a search without its words.
export const conditionsOf = (search) => search.trim().split(separator).filter(isCondition).join(",");

// filterLine shows how a search with conditions was read.
export function filterLine(search = "") {
  const { where, words } = parseFilter(search);
  return where.length > 0 && h("p", { class: "sub filter" }, joined(
    words.length > 0 && ["Containing “", text(words.join(" ")), "”"],
    ["With ", where.map((each) => [h("span", { class: "label" }, text(each)), " "])],
    where.some((each) => /\s/.test(each)) && "Other words go before the conditions."));
}

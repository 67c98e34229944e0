// The filter of resources and of the timeline: a phrase, and then conditions on labels as --where takes them. The node
// looks for the phrase in the names and labels of resources.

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
    phrase: parts.filter((part) => !isCondition(part)).join(" ").replace(/\s+/g, " "),
  };
}

// filterLine shows how a search with conditions was read.
export function filterLine(search = "") {
  const { where, phrase } = parseFilter(search);
  return where.length > 0 && h("p", { class: "sub filter" }, joined(
    phrase && ["Containing “", text(phrase), "”"],
    ["With ", where.map((each) => [h("span", { class: "label" }, text(each)), " "])],
    where.some((each) => /\s/.test(each)) && "Other words go before the conditions."));
}

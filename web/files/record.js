// The track record of a resource in words. The node judges whether it is overdue or failing.

import { h } from "./dom.js";
import { ago, count, joined, text } from "./format.js";

// withoutZeros makes "26h" of "26h0m0s".
export const withoutZeros = (length) => length.replace("m0s", "m").replace(/h0m$/, "h");

export const successInBrief = ({ succeeded_at, expect }) =>
  joined(succeeded_at ? ["last success ", ago(succeeded_at)] : "no success yet",
    expect && `expected every ${withoutZeros(expect)}`);

export const failuresInBrief = ({ failures, last_failure }) =>
  joined(`${count(failures, "failure")} in a row`, text(last_failure));

const line = (alarm, words) =>
  h("div", { class: "sub whole" }, joined(alarm && h("b", { class: "bad" }, `▲ ${alarm}`), words));

export const trackRecord = (resource) => [
  resource.expect && line(resource.overdue && "overdue", successInBrief(resource)),
  resource.failures && line(resource.failing && "failing",
    joined(failuresInBrief(resource), resource.failing && "until a job on it succeeds")),
];

// The chosen span of the timeline: which one a key or a tap chooses, and its details.

import { link, linkToLock } from "./address.js";
import { h } from "./dom.js";
import { briefDuration, brokenBy, fact, joined, linked, path, program, text, time } from "./format.js";
import { hasFailed, isHold, wasCancelled } from "./timeline-lanes.js";

// A tap this near to a cross means that failure, although other jobs may be nearer.
const crossPixels = 8;
// The hour that a span links to goes on for afterMS after its end.
const afterMS = 600000;

const kinds = {
  job: "Job", hold: "Persistent hold", kept: "Kept hold", wait: "Wait", freeze: "Freeze", unblock: "End of a min-hold",
};

// nearest returns the span that is nearest to a time, and of several the shortest.
export function nearest(spans, at) {
  const distance = (span) => Math.max(0, span.began - at, at - span.stop), length = (span) => span.stop - span.began;
  return spans.toSorted((a, b) => distance(a) - distance(b) || length(a) - length(b))[0];
}

export function tapped(spans, { from, to }, { currentTarget, clientX }) {
  const { left, width } = currentTarget.getBoundingClientRect();
  const pixelMS = (to - from) / width, at = from + (clientX - left) * pixelMS;
  const crosses = spans.filter((span) => hasFailed(span) && Math.abs(span.stop - at) <= crossPixels * pixelMS);
  return nearest(crosses, at) ?? nearest(spans, at);
}

// stepped returns the span that a key leads to from chosen. With Shift it stops only at failures.
export function stepped(spans, chosen, { key, shiftKey }) {
  const stops = spans.filter((span) => !shiftKey || hasFailed(span) || span === chosen);
  if (key === "Home") return stops[0];
  if (key === "End" || !chosen) return stops.at(-1);
  return stops[stops.indexOf(chosen) + (key === "ArrowLeft" ? -1 : 1)] ?? chosen;
}

function outcome(span) {
  const { kind, ended_at, end, verdict, failure, by } = span;
  if (span.unblocked) return ["unblocked", brokenBy(by)];
  if (wasCancelled(span)) return [h("b", { class: "warn" }, "cancelled", ": ", text(failure))];
  const how = kind === "freeze" ? { released: "removed", expired: "reached its end" }
    : { closed: "released with its session", replaced: "got a new token", released: verdict ? "" : "released" };
  const ending = kind === "wait" ? "left the queue without a grant" : (how[end] ?? end);
  return joined(verdict === "success" && "succeeded",
    (failure || verdict === "failure") && h("b", { class: "bad" }, "failed", failure && [": ", text(failure)]),
    ended_at ? ending && [ending, by && brokenBy(by)] : "ongoing");
}

const facts = (span) => [
  ["Who", joined(program(span).some(Boolean) && program(span), span.user)],
  ["Build", joined(span.build_number && String(span.build_number))],
  ["Reason", joined(linked(span.reason))],
  ["When", [time(span.started_at), !span.unblocked && [" to ", span.ended_at ? time(span.ended_at) : "now"]]],
  ["Took", span.unblocked ? [] : joined(span.kind !== "freeze" && `waited ${briefDuration(span.waited_ms)}`,
    span.kind !== "wait" && `${isHold(span) ? "held" : "frozen"} ${briefDuration(span.held_ms)}`,
    span.mode === "shared" && "shared")],
  ["Result", outcome(span)],
  ["Run", joined(text(span.run_id), span.token && `token ${span.token}`)],
].filter(([, description]) => description.length > 0);

// spoken describes a span to a screen reader.
export const spoken = (span) =>
  h("p", {}, kinds[span.kind], facts(span).map(([term, description]) => [`. ${term}: `, description])).textContent;

// spanDetails calls choose with another of spans, or with nothing to close the details.
export function spanDetails(span, spans, choose) {
  const step = (label, key) => h("button", { onclick: () => choose(stepped(spans, span, { key })) }, label);
  const until = span.ended_at && new Date(span.stop + afterMS).toISOString();
  return h("aside", { id: "span", "aria-label": "The chosen span" },
    h("div", { class: "title" },
      h("b", {}, `${kinds[span.kind]} on `, h("a", { href: linkToLock(span) }, path(span.name)),
        span.scope === "tree" && " and all below"),
      h("button", { class: "plain", "aria-keyshortcuts": "Escape", onclick: () => choose() }, "Close")),
    h("dl", {}, facts(span).map(([term, description]) => fact(term, description))),
    h("div", { class: "actions" }, step("Previous", "ArrowLeft"), step("Next", "ArrowRight"),
      h("a", { href: link({ range: "hour", until }) }, "Show this hour")));
}

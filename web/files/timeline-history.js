// Reads the spans and resources of a timeline from the node's own table. The first read takes the whole range,
// and later reads take only the spans that have ended since.

import { get } from "./api.js";
import { paced } from "./readers.js";

const pageSize = 1000;
// One read stops at either limit, so that a tree of any size takes a bounded time.
const maxSpans = 20000, maxPages = 100;
// A later read begins this long before the newest known end, because a new leader's clock may be behind.
const overlapMS = 5000;

// parse adds the times in milliseconds. A span waits from arrival to start, and holds from start to stop.
function parse(span, now) {
  // The node dates an unblocking from the start of the job, which has a span of its own.
  if (span.unblocked) span = { ...span, kind: "unblock", started_at: span.ended_at, waited_ms: 0 };
  const began = Date.parse(span.started_at), isWait = span.kind === "wait";
  const stop = Math.max(began, span.ended_at ? Date.parse(span.ended_at) : now);
  const name = span.key ?? span.ref;
  const id = [name, span.kind, span.token ?? span.freeze_id ?? span.run_id, span.user, began].join(" ");
  const arrival = isWait ? began : began - span.waited_ms;
  return { ...span, id, name, began, arrival, start: isWait ? stop : began, stop };
}

const timestamp = (ms) => ms && new Date(ms).toISOString();

async function readSpans(query, since, signal) {
  const read = (after) => get("timeline", { ...query, since: timestamp(since), after, limit: pageSize });
  const first = await read(), now = Date.parse(first.now), ended = [];
  let page = first;
  for (let pages = 1; ; pages++) {
    ended.push(...page.spans.map((span) => parse(span, now)));
    if (!page.next || pages === maxPages || ended.length >= maxSpans) break;
    signal.throwIfAborted();
    page = await read(page.next);
  }
  return {
    now, ended, ongoing: first.ongoing?.map((span) => parse(span, now)) ?? [], hasMoreOngoing: first.more_ongoing,
    keptSince: Date.parse(page.complete_since), readSince: page.next ? (ended.at(-1)?.stop ?? now) : 0,
  };
}

// spanReader returns a function that reads the range of lengthMS before until, or before now. In its result, the
// cluster has all spans after keptSince, and the page has read all of them after readSince.
export function spanReader(name, lengthMS, until, signal) {
  const query = { ...name, scope: !name.key && "tree", until: timestamp(until), consistency: "stale" };
  let last;
  return paced(async () => {
    // The browser's clock may be wrong, so the range follows that of the node.
    last ??= { now: Date.parse((await get("timeline", { ...query, limit: 1 })).now), ended: [], readSince: 0 };
    const rangeStart = (now) => Math.min(until || now, now) - lengthMS;
    const newest = Math.min(last.ended[0]?.stop ?? 0, until || Infinity, last.now);
    const since = Math.max(rangeStart(last.now), newest - overlapMS);
    const next = await readSpans(query, since, signal), from = rangeStart(next.now);
    const all = [
      ...next.ended.filter((span) => span.stop > since), ...last.ended.filter((span) => span.stop <= since),
    ].filter((span) => span.stop >= from);
    const readSince = Math.max(last.readSince, next.readSince, all[maxSpans]?.stop ?? 0);
    last = { ...next, ended: all.slice(0, maxSpans), readSince, from, to: from + lengthMS };
    return last;
  });
}

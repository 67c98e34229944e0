// Sorts spans into lanes and computes their figures. A range has from and to, and its history is complete after
// knownFrom. Figures count only that known time.

export const isHold = ({ kind }) => ["job", "hold", "kept"].includes(kind);
export const hasFailed = ({ verdict }) => verdict === "failure";
// wasCancelled reports whether a job has ended with an error that does not count (rule 29).
export const wasCancelled = ({ kind, mode, end, verdict, failure }) =>
  kind === "job" && mode === "exclusive" && end === "released" && !verdict && Boolean(failure);

// union merges the pairs of a beginning and an end that overlap, and sorts them.
export function union(intervals) {
  const merged = [];
  for (const [from, to] of intervals.toSorted((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last && from <= last[1]) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}

// lanesOf returns a map with a lane for each resource, and for each name that has a span in the range.
export function lanesOf(spans, resources, { from, to }) {
  const lanes = new Map(resources.map((resource) => [resource.ref, { name: resource.ref, resource, spans: [] }]));
  for (const span of spans) {
    if (span.stop < from || span.arrival > to) continue;
    if (!lanes.has(span.name)) lanes.set(span.name, { name: span.name, spans: [] });
    lanes.get(span.name).spans.push(span);
  }
  return lanes;
}

const ancestors = (name) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index));

// lanesMatching returns the lanes that pass a view's filter, which those with a resource have done at the node. As in
// lockctl history, it adds the spans on the trees above them, and above the names that were asked for. Their lanes
// have isAbove.
export function lanesMatching(lanes, { name, where, phrase }) {
  const above = new Set(ancestors(name.ref ?? ""));
  const passes = (lane) => !above.has(lane.name) &&
    (lane.resource || (where.length === 0 && lane.name.toLowerCase().includes(phrase.toLowerCase())));
  const own = [...lanes.values()].filter(passes), isOwn = new Set(own.map((lane) => lane.name));
  const trees = new Set([name.ref ?? "", phrase, ...isOwn].flatMap(ancestors)).difference(isOwn);
  const covering = [...trees].map((tree) =>
    ({ name: tree, isAbove: true, spans: lanes.get(tree)?.spans.filter((span) => span.scope === "tree") ?? [] }));
  return [...own, ...covering.filter((lane) => lane.spans.length > 0)];
}

// withFreezesAbove returns the spans of a lane and the freezes that cover it, the earliest first.
export function withFreezesAbove({ name, spans }, lanes) {
  const above = ancestors(name).flatMap((tree) => lanes.get(tree)?.spans ?? []);
  return [...spans, ...above.filter((span) => span.kind === "freeze")].sort((a, b) => a.start - b.start);
}

// coversOf returns a function that gives the times in which a name was held as a part of a tree above it.
export function coversOf(lanes) {
  const below = new Map([[undefined, []]]);
  const coverOf = (name) => {
    const tree = ancestors(name).at(-1);
    if (!below.has(tree)) {
      const holds = lanes.get(tree)?.spans.filter((span) => isHold(span) && span.scope === "tree") ?? [];
      const above = coverOf(tree);
      below.set(tree, holds.length > 0 ? union([...above, ...holds.map(({ start, stop }) => [start, stop])]) : above);
    }
    return below.get(tree);
  };
  return coverOf;
}

const timeWithin = (intervals, from, to) =>
  intervals.reduce((sum, [a, b]) => sum + Math.max(0, Math.min(b, to) - Math.max(a, from)), 0);

function shareInUse({ spans, cover }, { knownFrom, to }) {
  const held = spans.filter(isHold).map(({ start, stop }) => [Math.max(start, knownFrom), Math.min(stop, to)]);
  const beyondCover = union(held.filter(([a, b]) => a < b))
    .reduce((sum, [a, b]) => sum + b - a - timeWithin(cover, a, b), 0);
  return (timeWithin(cover, knownFrom, to) + beyondCover) / (to - knownFrom);
}

// capacityOf leaves out the lane of a pool or a tree if there are lanes below it. Their shares include its holds.
function capacityOf(lanes) {
  const isMember = (lane) => lane.resource || lane.spans.some((span) => isHold(span) && span.scope !== "tree");
  const used = lanes.filter((lane) => lane.resource || lane.spans.some(isHold) || lane.cover.length > 0);
  const trees = new Set(used.every(isMember) ? [] : used.flatMap((lane) => ancestors(lane.name)));
  return used.filter((lane) => isMember(lane) || !trees.has(lane.name));
}

// requestsOf returns one span for each request. A request for several names has a span in each of their lanes.
function requestsOf(lanes, counts = ({ kind }) => ["job", "hold", "wait"].includes(kind)) {
  const spans = lanes.flatMap((lane) => lane.spans).filter(counts);
  return [...new Map(spans.map((span) => [`${span.user} ${span.run_id} ${span.arrival}`, span])).values()];
}

// figures describes one lane or several, each with its cover. A figure that nothing is known of is undefined.
export function figures(lanes, range) {
  const isKnown = (at) => at >= range.knownFrom && at <= range.to;
  const requests = requestsOf(lanes).filter((span) => isKnown(span.start));
  const waits = requests.filter(isHold).map((span) => span.waited_ms).sort((a, b) => a - b);
  const quantile = (q) => waits[Math.ceil(q * waits.length) - 1];
  const counted = capacityOf(lanes);
  const hasShare = counted.length > 0 && range.knownFrom < range.to;
  return {
    share: hasShare ? counted.reduce((sum, lane) => sum + shareInUse(lane, range), 0) / counted.length : undefined,
    names: counted.length, typicalWait: quantile(0.5), longWait: quantile(0.9), grants: waits.length,
    unserved: requests.filter((span) => span.kind === "wait" && span.ended_at).length,
    failures: requestsOf(lanes, (span) => hasFailed(span) && isKnown(span.stop)).length,
  };
}

// queueLengths divides the range into columns, and returns for each the most requests that waited at once.
export function queueLengths(lanes, { from, to }, columns) {
  const changes = requestsOf(lanes).filter(({ arrival, start }) => arrival < start && start > from)
    .flatMap(({ arrival, start }) => [[arrival, 1], [start, -1]]).sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  let length = 0, next = 0;
  return Array.from({ length: columns }, (_, column) => {
    let most = length;
    for (; changes[next]?.[0] < from + ((column + 1) * (to - from)) / columns; next++) {
      length += changes[next][1];
      most = Math.max(most, length);
    }
    return most;
  });
}

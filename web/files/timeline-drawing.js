// Draws the lanes, the axis and the legend. Each kind of span has a shape of its own, so colour is never needed.
// All jobs of a lane are one path, and so are its waits: the document does not grow with the number of spans.

import { h, svg } from "./dom.js";
import { visible } from "./format.js";
import { hasFailed, isHold, union } from "./timeline-lanes.js";

// A lane is columns wide, and the browser stretches that. Heights are in pixels.
export const columns = 1000;
const height = 32;
// A bar that is wider than wideBar ends a gap early, so that two jobs in a row look like two.
const wideBar = 6, gap = 1.5;
// A bar needs this many columns for a caption, on a desktop and on a phone.
const captionColumns = 55, phoneCaptionColumns = 150;
const hourMS = 3600000;

const columnOf = (at, { from, to }) => Math.min(columns, Math.max(0, (columns * (at - from)) / (to - from)));
const percent = (column) => `${((100 * column) / columns).toFixed(2)}%`;

// extent is at least one column wide, so that the shortest job can be seen.
function extent(start, stop, range) {
  const left = Math.min(columnOf(start, range), columns - 1);
  return [left, Math.max(left + 1, columnOf(stop, range))];
}

const box = (left, right, top, bottom) =>
  `M${left.toFixed(1)} ${top}H${right.toFixed(1)}V${bottom}H${left.toFixed(1)}z`;

function bars(kind, extents, top, bottom) {
  const parted = union(extents.map(([left, right]) => [left, right - left > wideBar ? right - gap : right]));
  return parted.length > 0 && svg("path", { class: kind, d: parted.map(([a, b]) => box(a, b, top, bottom)).join("") });
}

const stretched = (...children) =>
  svg("svg", { viewBox: `0 0 ${columns} ${height}`, preserveAspectRatio: "none" }, children);

// A band is not stretched, because that would distort its pattern.
const band = (kind, [left, right]) =>
  svg("rect", { class: kind, x: percent(left), width: percent(right - left), height: "100%" });

const canvas = (range, ...children) => svg("svg", { class: "drawing", "aria-hidden": "true" },
  range.knownFrom > range.from && band("unknown", [0, columnOf(range.knownFrom, range)]),
  stretched(svg("path", { class: "grid", d: range.ticks.map((at) => `M${columnOf(at, range)} 0v${height}`).join("") })),
  children);

// captions writes into wide bars what ran. Of bars that overlap, only the first gets a caption.
function captions(spans, range) {
  let taken = 0;
  return spans.filter(isHold).map((span) => {
    const [left, right] = extent(span.start, span.stop, range), width = right - left;
    if (width < captionColumns || left < taken) return false;
    taken = right;
    const classes = ["caption", span.kind !== "job" && "hollow", width < phoneCaptionColumns && "narrow"];
    return svg("svg", { class: classes.filter(Boolean).join(" "), x: percent(left), width: percent(width - 2 * gap) },
      svg("text", { x: 4, y: 20.5 }, visible(span.reason ?? span.client?.name ?? span.run_id ?? "")));
  });
}

export function drawLane({ spans, cover }, range, chosen) {
  const extents = (...kinds) => spans.filter((span) => kinds.includes(span.kind) && span.start <= range.to)
    .map((span) => extent(span.start, span.stop, range));
  const waits = spans.filter((span) => span.arrival < span.start && span.start > range.from);
  const failures = spans.filter((span) => hasFailed(span) && span.stop <= range.to);
  const crosses = new Set(failures.map((span) => 2 * Math.round(columnOf(span.stop, range) / 2)));
  const covered = cover.filter(([start]) => start <= range.to).map(([start, stop]) => extent(start, stop, range));
  return canvas(range, union(extents("freeze")).map((frozen) => band("frozen", frozen)),
    stretched(bars("covered", covered, 15, 19),
      bars("held", extents("hold", "kept", "unblock"), 11.5, 22.5), bars("job", extents("job"), 11, 23),
      bars("wait", waits.map((span) => extent(span.arrival, span.start, range)), 26, 29)),
    [...crosses].map((column) => svg("use", { class: "failure", href: "#timeline-cross", x: percent(column) })),
    captions(spans, range), chosen && band("cursor", extent(chosen.began, chosen.stop, range)));
}

export function drawQueue(lengths, range) {
  const most = Math.max(1, ...lengths);
  const steps = lengths.map((length) => `V${(height - ((height - 3) * length) / most).toFixed(1)}h1`);
  return canvas(range, stretched(svg("path", { class: "wait", d: `M0 ${height}${steps.join("")}V${height}z` })));
}

const weekdays = new Intl.DateTimeFormat(undefined, { weekday: "short", day: "numeric" });
const clockTimes = new Intl.DateTimeFormat(undefined, { hour: "numeric", minute: "2-digit" });

const quarterMS = hourMS / 4;
const beginsDay = (at) => new Date(at).getDate() !== new Date(at - quarterMS).getDate();

// ticksOf returns the round times of a range in the reader's zone. Each zone is a whole number of quarter hours from
// UTC, so stepping by these also gets a change of the clocks right. That may skip or repeat a midnight.
export function ticksOf({ from, to }) {
  const hours = (to - from) / hourMS, ticks = [];
  for (let at = Math.ceil(from / quarterMS) * quarterMS; at < to; at += quarterMS) {
    const date = new Date(at), isFourthHour = date.getMinutes() === 0 && date.getHours() % 4 === 0;
    if (beginsDay(at) || hours <= 1 || (hours <= 24 && isFourthHour)) ticks.push(at);
  }
  return ticks;
}

export const drawAxis = (range) => svg("svg", { class: "axis", "aria-hidden": "true" }, range.ticks.map((at) => {
  const column = columnOf(at, range), x = percent(column), date = new Date(at);
  const format = beginsDay(at) ? weekdays : clockTimes;
  return [svg("line", { x1: x, x2: x, y1: 4, y2: 20 }), column < 0.94 * columns &&
    svg("text", { x, dx: 3, y: 14, class: column > 0.86 * columns && "last" }, format.format(date))];
}));

const pattern = (id, d) =>
  svg("pattern", { id, width: 6, height: 6, patternUnits: "userSpaceOnUse" }, svg("path", { d }));

// legend also defines the patterns and the cross for all lanes.
export function legend() {
  const entry = (label, shape) => h("li", {}, svg("svg", { "aria-hidden": "true" }, shape), label);
  const sample = (kind, y, size) => svg("rect", { class: kind, x: 1, y, width: 18, height: size });
  return h("ul", { class: "legend sub", "aria-label": "Legend" },
    entry("job", [sample("job", 1, 12), svg("defs", {},
      pattern("timeline-stripes", "M-1 1l2-2M0 6l6-6M5 7l2-2"), pattern("timeline-dots", "M2 3h1.2"),
      svg("path", { id: "timeline-cross", d: "M-3 3l6 6m0-6l-6 6" }))]),
    entry("held without a job", sample("held", 1.5, 11)), entry("held with a tree above", sample("covered", 5, 4)),
    entry("wait", sample("wait", 6, 3)),
    entry("failure", svg("use", { class: "failure", href: "#timeline-cross", x: 13, y: 1 })),
    entry("freeze", sample("frozen", 0, 14)), entry("incomplete", sample("unknown", 0, 14)));
}

// The timeline of a name or a tree: one lane for each name, with its figures. main.js loads this file, and with
// it the other timeline files, when the view is first opened.

import { address, link, linkToLock, linkToTimeline } from "./address.js";
import { now as clusterTime } from "./clock.js";
import { alarm, missingRule, unknownName } from "./coverage.js";
import { byID, h, update } from "./dom.js";
import { filterLine, parseFilter } from "./filter.js";
import { briefDuration, byName, count, joined, number, path, plainPath, separated, sub, time } from "./format.js";
import { readWith, resourceReader } from "./readers.js";
import { columns, drawAxis, drawLane, drawQueue, legend, ticksOf } from "./timeline-drawing.js";
import { folded, membersOf } from "./timeline-folding.js";
import { spanReader } from "./timeline-history.js";
import { coversOf, figures, lanesMatching, lanesOf, queueLengths, withFreezesAbove } from "./timeline-lanes.js";
import { nearest, spanDetails, spoken, stepped, tapped } from "./timeline-span.js";

const lanesPerPage = 120;
const lengths = new Map([["hour", 3600000], ["day", 86400000], ["week", 604800000]]);

await new Promise((onload, onerror) => document.head.append(
  Object.assign(h("link", { rel: "stylesheet", href: "web/timeline.css" }), { onload, onerror })));

// shown is what the page draws, and chosen has the name of a lane and the id of a span in it.
const state = { shown: null, chosen: {}, round: 0, returnsFocus: false };

function wanted() {
  const { of, ofkey, range, until, search = "", skip } = Object.fromEntries(address());
  return {
    name: ofkey ? { key: ofkey } : { ref: of?.split("/").filter(Boolean).join("/") },
    unit: lengths.has(range) ? range : "day",
    until: Math.max(0, Date.parse(until) || 0), skip: Math.max(0, parseInt(skip) || 0), ...parseFilter(search),
  };
}

// timeline calls show with a placeholder if it has to read a new range.
export async function timeline(status, access, show) {
  const view = wanted(), round = ++state.round;
  const message = (...children) => frame(view, null, h("p", {}, children));
  if (status.catching_up) return message("This node does not know the history yet.");
  const isNewRange = byID("timeline")?.dataset.range !== rangeID(view);
  if (isNewRange) {
    state.returnsFocus = byID("span")?.contains(document.activeElement);
    show(message("Reading the history …"));
  }
  try {
    const [history, { resources }, unknown, hidden] = await Promise.all([
      readWith("spans", spanReader, access, view.name, lengths.get(view.unit), view.until),
      view.name.key ? { resources: [] }
        : readWith("list", resourceReader, access, { ref: view.name.ref, where: view.where, search: view.phrase }),
      unknownName(view.name.ref, "This name is not known.", linkToTimeline), missingRule(view.name),
    ]);
    if (round !== state.round) return null;
    state.shown = { ...arrange(view, history, resources), unknown, hidden };
    if (state.returnsFocus) { // the placeholder has removed the link that led here
      state.returnsFocus = false;
      show(draw());
      document.querySelector(".open .track")?.focus();
    }
    return draw();
  } catch (error) {
    if (!["forbidden", "invalid_request"].includes(error.code)) throw error;
    return message(path(error.message));
  }
}

const rangeID = ({ name, unit, until }) => JSON.stringify([name, unit, until]);

const isFiltered = ({ where, phrase }) => where.length > 0 || phrase !== "";

// arrange computes all that does not depend on the chosen span.
function arrange(view, history, resources) {
  const { from, to, keptSince, readSince } = history;
  const range = { from, to, knownFrom: Math.max(from, keptSince, readSince), ticks: ticksOf(history) };
  const all = lanesOf([...history.ended.toReversed(), ...history.ongoing], resources, range);
  const coverOf = coversOf(all), withCover = (lane) => ({ ...lane, cover: coverOf(lane.name) });
  const matching = lanesMatching(all, view).map(withCover).sort((a, b) => byName(a.name, b.name));
  const rows = isFiltered(view) ? matching : folded(matching, view.name.ref);
  const skip = view.skip < rows.length ? view.skip : 0;
  const lanes = rows.slice(skip, skip + lanesPerPage)
    .map((lane) => ({ ...withCover(lane), ...figures(membersOf(lane), range), spans: withFreezesAbove(lane, all) }));
  const queue = queueLengths(matching.filter((lane) => !lane.isAbove), range, columns);
  return { view, history, range, lanes, skip, total: rows.length, sums: figures(matching, range), queue };
}

const chosenIn = ({ name, spans }) =>
  (name === state.chosen.lane ? spans.find((span) => span.id === state.chosen.span) : undefined);

function draw() {
  const { view, history, range, lanes, skip, total, sums, queue, unknown, hidden } = state.shown;
  const notices = [filterLine(address().get("search") ?? ""), hidden, alarm(unknown), gaps(history, view)];
  if (total === 0) {
    return frame(view, history, notices, !hidden && h("p", {}, isFiltered(view)
      ? "No name that you may read matches the filter."
      : `No hold, wait or freeze that you may read is known in this ${view.unit}.`));
  }
  const open = lanes.find(chosenIn), longest = Math.max(...queue);
  return frame(view, history, notices, !unknown && range.knownFrom < range.to && tiles(sums), legend(),
    h("div", { class: "lane head sub", "aria-hidden": "true" },
      h("div", {}, "Name"), h("div", {}, drawAxis(range)), h("div", {}, "In use"), h("div", {}, "Typical wait")),
    longest > 0 && h("div", { class: "lane queue", "data-key": "queue" },
      sub(`Waiting: up to ${number(longest)}`), h("div", {}, drawQueue(queue, range))),
    h("ol", { class: "lanes", "aria-label": "Lanes" }, lanes.map((lane) => row(lane, view, range))),
    open && spanDetails(chosenIn(open), open.spans, (span) => choose(open, span)),
    total > lanes.length && h("p", { class: "pages sub", "data-key": "pages" },
      `${number(skip + 1)} to ${number(skip + lanes.length)} of ${count(total, "lane")}.`,
      skip > 0 && h("a", { href: link({ skip: Math.max(0, skip - lanesPerPage) }) }, "Previous"),
      skip + lanes.length < total && h("a", { "data-key": "next", href: link({ skip: skip + lanesPerPage }) }, "Next")),
    h("p", { id: "timeline-help", class: "sub" },
      "Tap or click a lane for details. In a lane, the arrow keys move, and with Shift they go to the next failure."));
}

function frame(view, history, ...children) {
  const length = lengths.get(view.unit), now = history?.now ?? clusterTime(), to = history?.to ?? (view.until || now);
  const move = (label, until) =>
    h("a", { "data-key": label, href: link({ until: until < now && new Date(until).toISOString() }) }, label);
  return h("div", { id: "timeline", "data-key": "timeline", "data-range": rangeID(view) },
    h("div", { class: "top" },
      h("div", {}, h("h2", {}, heading(view.name)),
        sub(time(to - length), " to ", to < now ? time(to) : "now")),
      h("nav", { "aria-label": "Range" },
        move("Earlier", to - length), to < now && [move("Later", to + length), move("Now", now)],
        [...lengths.keys()].map((unit) =>
          h("a", { class: "unit", href: link({ range: unit }), "aria-current": unit === view.unit && "true" }, unit)))),
    children);
}

// segments links each segment of ref, from the first on, to the timeline of that tree.
const segments = (ref, first = 0) => h("bdi", { dir: "ltr" }, separated("/", ref.split("/").map((segment, i, all) =>
  i >= first && h("a", { href: linkToTimeline({ ref: all.slice(0, i + 1).join("/") }) }, path(segment)))));

function heading({ key, ref }) {
  if (key) return ["The key ", path(key)];
  return ref ? [h("a", { href: linkToTimeline({}) }, "All"), " › ", segments(ref)] : "All references";
}

function gaps({ from, to, keptSince, readSince, hasMoreOngoing }, { name, phrase }) {
  const knownFrom = Math.max(keptSince, readSince);
  const notes = [
    knownFrom > from && h("p", {}, h("b", {}, "Incomplete before ", time(knownFrom), ". "),
      readSince > keptSince ? "There is too much to show at once: choose a smaller tree or a shorter range. "
        : "The cluster's full history of these names begins then. ",
      knownFrom < to ? "The figures count only the time since." : "So this range has no figures."),
    // A busy tree may have crowded out the wanted one, so that no lane links to it.
    knownFrom > from && !name.ref && !name.key && h("p", {}, phrase
      ? h("a", { href: linkToTimeline({ ref: phrase }) }, "Open the tree ", path(phrase))
      : "A single tree may go further back. Type its name into the filter."),
    hasMoreOngoing && h("p", {}, h("b", {}, "Some current holds and waits are left out, "),
      "so the figures may be too low. Choose a smaller tree."),
  ];
  return notes.some(Boolean) && h("div", { class: "notice", "data-key": "gaps" }, notes);
}

function shareText(share) {
  if (share === undefined) return "–";
  return share > 0 && share < 0.005 ? "< 1 %" : `${Math.round(100 * share)} %`;
}

const waitText = (ms) => (ms === undefined ? "–" : briefDuration(ms));

function tiles({ share, names, typicalWait, longWait, grants, unserved, failures }) {
  const tile = (figure, label, note) => h("div", {}, h("b", {}, figure), " ", label, note && sub(note));
  return h("div", { class: "tiles", "data-key": "tiles" },
    tile(shareText(share), "in use", names > 1 && `mean of ${count(names, "name")}`),
    tile(waitText(typicalWait), "typical wait", longWait > 0 && `9 in 10 within ${waitText(longWait)}`),
    tile(number(grants), "granted", unserved > 0 && `${number(unserved)} left the queue`),
    tile(number(failures), "failed"));
}

const linkToMembers = ({ opens }) => linkToTimeline(opens, opens.search);

function unfold(lane) {
  location.hash = linkToMembers(lane);
}

function laneLabel(lane, { key, ref }) {
  const { name, members } = lane, isBelow = ref && name.startsWith(`${ref}/`);
  if (members) {
    return h("a", { href: linkToMembers(lane) }, h("span", { "aria-hidden": "true" }, "▸ "),
      path(isBelow ? name.slice(ref.length + 1) : name), sub(count(members.length, "name")));
  }
  if (name === (key ?? ref)) return h("a", { href: linkToLock({ key, ref }) }, path(name));
  return segments(name, isBelow ? ref.split("/").length : 0);
}

function row(lane, view, range) {
  const { name, spans } = lane, chosen = chosenIn(lane);
  const problems = ["overdue", "failing"].filter((word) => membersOf(lane).some(({ resource }) => resource?.[word]));
  const figure = (value, meaning) => h("div", {}, value, h("span", { class: "spoken" }, ` ${meaning}`));
  return h("li", { class: chosen ? "lane open" : "lane", "data-key": name },
    h("div", {}, laneLabel(lane, view.name), " ", h("span", { class: "sub bad" },
      joined(...problems))),
    h("div", {
      class: "track", tabindex: 0, role: "slider", "aria-label": plainPath(name), "aria-describedby": "timeline-help",
      "aria-valuemax": spans.length, "aria-valuenow": spans.indexOf(chosen) + 1,
      "aria-valuetext": chosen ? spoken(chosen) : `${count(spans.length, "span")}, ${count(lane.failures, "failure")}`,
      onclick: (event) => (lane.opens ? unfold(lane) : choose(lane, tapped(spans, range, event))),
    }, drawLane(lane, range, chosen)),
    figure(shareText(lane.share), "in use"), figure(waitText(lane.typicalWait), "typical wait"));
}

const tracks = () => [...document.querySelectorAll("#timeline .track")];

// choose shows the details of a span, or closes them. The focus moves to the lane, unless it is on their buttons.
function choose(lane, span) {
  state.chosen = { lane: lane.name, span: span?.id };
  update("list", draw());
  const track = tracks()[state.shown.lanes.indexOf(lane)];
  if (!byID("span")?.contains(document.activeElement)) track.focus({ preventScroll: true });
  track.scrollIntoView({ block: "nearest" });
}

byID("list").addEventListener("keydown", (event) => {
  if (tracks().length === 0 || event.ctrlKey || event.metaKey || event.altKey) return;
  const { lanes } = state.shown, at = tracks().indexOf(event.target), open = lanes.find(chosenIn);
  const lane = lanes[at], chosen = lane && chosenIn(lane);
  const neighbour = lane && lanes[at + { ArrowUp: -1, ArrowDown: 1 }[event.key]];
  if (event.key === "Escape" && open) choose(open);
  else if (event.key === "Enter" && lane?.opens) unfold(lane);
  else if (neighbour) choose(neighbour, chosen && nearest(neighbour.spans, (chosen.start + chosen.stop) / 2));
  else if (lane && ["ArrowLeft", "ArrowRight", "Home", "End"].includes(event.key)) {
    choose(lane, stepped(lane.spans, chosen, event));
  } else if (lane && event.key === "Enter") {
    choose(lane, chosen ?? lane.spans.at(-1));
    document.querySelector("#span .actions a")?.focus();
  } else return;
  event.preventDefault();
  event.stopPropagation();
});

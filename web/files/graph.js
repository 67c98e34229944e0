// The wait-for graph around one lock. An arrow leads from a run to one that it waits for.

import { get } from "./api.js";
import { h, svg } from "./dom.js";
import { nameText, plainPath, sub } from "./format.js";

// The graph begins with the first holders and waiters, and follows up to maxRuns runs.
// A level has at most maxAbreast boxes, or they would shrink.
const maxAbreast = 3, maxHolders = 4, maxWaiters = 5, maxRuns = 12;
const box = { width: 126, height: 54, gapX: 12, gapY: 24, letters: 18 };

// graph returns false if the queue says it all: each run waits for the one before it.
export async function graph(state, consistency) {
  const { runs, isCut } = await findRuns(state, consistency);
  dropImpliedEdges(runs);
  const levels = [];
  for (const run of runs) (levels[depth(run)] ??= []).push(run);
  const isCycle = runs.some((run) => reaches(run, run));
  const isLine = !isCycle && levels.every((level) => level.length === 1) && runs.every((run) => run.isHere);
  if (isLine || runs.every((run) => run.blockers.length === 0)) return false;
  return [h("h3", {}, "Who waits for whom"), draw(levels.map((level) => narrowed(level, runs))),
    isCycle && h("p", { class: "bad" }, "These runs wait for each other until the first wait times out."),
    isCut && sub("Only the first runs are drawn.")];
}

// narrowed merges the last runs of a wide level into one box.
function narrowed(level, runs) {
  if (level.length <= maxAbreast) return level;
  const rest = level.slice(maxAbreast - 1);
  const merged = { id: "others", role: "", depth: rest[0].depth, blockers: [...new Set(rest.flatMap((run) => run.blockers))] };
  for (const run of [...runs, merged]) run.blockers = [...new Set(run.blockers.map((to) => (rest.includes(to) ? merged : to)))];
  runs.push(merged);
  return [...level.slice(0, maxAbreast - 1), merged];
}

async function findRuns(state, consistency) {
  const runs = [];
  const holds = [...state.holders, ...(state.covered_by ?? [])].filter((hold) => hold.run_id);
  // A duplicate would share the box of its original, which would then seem to wait for itself.
  const waiters = state.waiters.filter((wait) => !wait.same_run);
  let isCut = holds.length > maxHolders || state.waiter_count > maxWaiters;
  const find = (id, user = "nobody") => runs.find((run) => run.id === id && run.user === user);
  const add = (id, user = "nobody") => find(id, user) ?? runs[runs.push({ id, user, blockers: [], role: "in the way" }) - 1];
  const addHere = ({ run_id, user, client }, fields) =>
    Object.assign(add(run_id, user), { isHere: true, client }, fields);
  for (const hold of holds.slice(0, maxHolders)) addHere(hold, { holds: true, role: "holds" });
  for (const wait of waiters.slice(0, maxWaiters)) addHere(wait, { request: wait, role: "waits" });
  for (const run of runs) { // the list grows meanwhile
    if (!run.request) await describe(run, consistency);
    run.request?.blocked_by.forEach((id, i) => {
      const user = run.request.blocked_by_users?.[i];
      const isLeftOut = runs.length >= maxRuns || holds.some((hold) => hold.run_id === id);
      if (find(id, user) || !isLeftOut) run.blockers.push(add(id, user));
      else isCut = true;
    });
  }
  return { runs, isCut };
}

// describe finds out what a run does at other locks. Its user may be gone.
async function describe(run, consistency) {
  const { request, holds } = await get("runs", { run_id: run.id, user: run.user, consistency, limit: 1 }).catch(() => ({}));
  run.request = request;
  run.client ??= (request ?? holds?.[0])?.client;
  if (request?.where) run.role = `wants ${request.any} of ${request.refs[0].ref}`;
  else if (request?.any) run.role = `wants any ${request.any} of ${request.refs.length}`;
  else if (request) run.role = `wants ${nameText(request.refs?.[0] ?? request)}`;
  else if (!run.holds && holds?.length) run.role = `holds ${nameText(holds[0])}`;
}

function reaches(from, to, seen = new Set()) {
  return from.blockers.some((next) => next === to || (!seen.has(next) && reaches(next, to, seen.add(next))));
}

// dropImpliedEdges makes the transitive reduction: in a queue, each run waits for all before it.
function dropImpliedEdges(runs) {
  for (const run of runs) {
    for (const blocker of [...run.blockers]) {
      run.blockers = run.blockers.filter((other) => other !== blocker);
      if (!reaches(run, blocker)) run.blockers.push(blocker);
    }
  }
}

function depth(run) {
  if (run.depth === undefined) {
    run.depth = -1; // ends a cycle
    run.depth = 1 + Math.max(-1, ...run.blockers.map(depth));
  }
  return run.depth;
}

function draw(levels) {
  const runs = levels.flat();
  const stepX = box.width + box.gapX, stepY = box.height + box.gapY;
  const width = stepX * maxAbreast, height = stepY * levels.length - box.gapY + 4;
  levels.forEach((level, row) => level.forEach((run, column) => {
    run.x = width / 2 + (column - (level.length - 1) / 2) * stepX;
    run.y = 2 + row * stepY;
  }));
  const short = (label) => (label.length > box.letters ? `${label.slice(0, box.letters - 1)}…` : label);
  const lines = ({ id, client }) => (client?.name ? [client.name, client.host ?? id] : [id, client?.host ?? ""]);
  const label = (run) => lines(run).filter(Boolean).join(" on ");
  const spoken = runs.flatMap((run) => run.blockers.map((to) => `${label(run)} waits for ${label(to)}.`)).join(" ");
  return svg("svg", { class: "graph", role: "img", "aria-label": spoken, width, height, viewBox: `0 0 ${width} ${height}` },
    svg("marker", { id: "arrow", markerWidth: 7, markerHeight: 7, refX: 7, refY: 3.5, orient: "auto" }, svg("path", { d: "M0 0L7 3.5L0 7z" })),
    runs.map((run) => run.blockers.map((blocker) => svg("path", { d: arrow(run, blocker), "marker-end": "url(#arrow)" }))),
    runs.map((run) => svg("g", { class: run.holds && "holds" },
      svg("title", {}, plainPath(`${label(run)} (run ${run.id}) ${run.role}`)),
      svg("rect", { x: run.x - box.width / 2, y: run.y, width: box.width, height: box.height, rx: 6 }),
      [...lines(run), run.role].map((line, i) =>
        svg("text", { x: run.x, y: run.y + 17 + 14 * i }, plainPath(short(line)))))));
}

// arrow goes around the boxes between two runs that are not on neighbouring levels.
function arrow(from, to) {
  const lean = (to.x - from.x) / 4;
  if (from.depth === to.depth + 1) return `M${from.x + lean} ${from.y}L${to.x - lean} ${to.y + box.height + 1}`;
  const side = box.width / 2, middle = box.height / 2, around = Math.max(from.x, to.x) + side + 48;
  return `M${from.x + side} ${from.y + middle}C${around} ${from.y + middle} ${around} ${to.y + middle} ${to.x + side} ${to.y + middle}`;
}

// The jobs that must succeed regularly, the worst first. The node judges whether one is overdue or failing.

import { address, linkToGroup } from "./address.js";
import { get } from "./api.js";
import { now } from "./clock.js";
import { h } from "./dom.js";
import {
  ago, blockedUntil, briefDuration, commands, count, duration, hasEnded, joined, number, ownReason, path, program, sub,
  table, text, time, timeLeft,
} from "./format.js";
import { countBy, freezeLines, pageOf, readInventory, resourceRow, scopeLines, stateTile } from "./inventory.js";
import { remembered } from "./readers.js";
import { failuresInBrief, withoutZeros } from "./record.js";

// Each duration costs a request, so the page reads a few at a time and remembers them.
const parallelReads = 5, maxPages = 5, rememberMS = 3600000;

const isOutOfService = (job) => job.state === "out_of_service";

// A job is in the first state that applies. The rare ones keep a job that is not known to be well from being "ok".
const states = [
  { name: "overdue", sign: "▲", colour: "bad", applies: (job) => job.overdue },
  { name: "failing", sign: "▲", colour: "bad", applies: (job) => job.failing },
  { name: "running", sign: "►", colour: "running", applies: (job) => job.holders.some((hold) => isRun(hold, job)) },
  { name: "failed", sign: "▲", colour: "warn", isRare: true, applies: (job) => job.failures > 0 },
  { name: "out of service", sign: "■", colour: "warn", isRare: true, applies: isOutOfService },
  { name: "cancelled", sign: "■", colour: "warn", isRare: true, applies: (job) => job.cancelled_at },
  { name: "new", sign: "○", colour: "muted", isRare: true, applies: (job) => !job.succeeded_at },
  { name: "ok", sign: "●", colour: "good", applies: () => true },
];

// isRun reports whether a hold can become a success of the job (rule 29).
function isRun(hold, { ref }) {
  const isWriter = hold.mode === "exclusive" || hold.limit > 0;
  return hold.ref === ref && hold.run_id && hold.session && isWriter;
}

const stateOf = (job) => states.find((state) => state.applies(job));

// countedAs counts an overdue job as failing or running, too, or "0 failing" could be false.
function countedAs(state, list) {
  const overlaps = ["failing", "running"].includes(state.name);
  return list.filter((job) => (overlaps ? state.applies(job) : stateOf(job) === state));
}

export function jobCounts(list) {
  const counts = countBy(list, (job) => stateOf(job).name);
  return joined(...states.map(({ name, colour }) =>
    counts[name] && h("span", { class: colour }, `${number(counts[name])} ${name}`)));
}

// jobsInBrief counts the jobs of a group in one line, and links to their table.
export const jobsInBrief = (list, group, search) =>
  h("p", {}, h("a", { href: linkToGroup(group, "jobs", search) }, count(list.length, "job")), ": ", jobCounts(list));

export async function jobs(access) {
  const { group, state, search } = Object.fromEntries(address());
  const { jobs: all } = await readInventory("list", access, group, search);
  const scope = await scopeLines(group, search);
  if (all.length === 0) return [scope, empty(search || group)];
  const worstFirst = states.flatMap((wanted) => all.filter((job) => stateOf(job) === wanted));
  const chosen = states.find(({ name }) => name === state);
  const { shown, links } = pageOf(chosen ? countedAs(chosen, worstFirst) : worstFirst);
  const durations = await readDurations(shown);
  const tiles = states.map((each) => {
    const total = countedAs(each, all).length;
    return (total > 0 || !each.isRare || each === chosen) && stateTile(each.name, each.name, each.colour, total);
  });
  const rows = shown.map((job, i) => row(job, durations[i]));
  return [scope, h("div", { class: "tiles states" }, tiles),
    table("Jobs", ["Name", "State", "Last success", "Took", "Next due"], [], rows, "jobs"), links];
}

const empty = (filter) => h("div", { class: "empty" },
  h("h2", {}, filter ? ["No monitored job that you may read matches “", path(filter), "”"]
    : "No job that you may read is monitored"),
  h("p", {}, "lockd notices a missed run only if you tell it how often the job must succeed:"),
  commands("lockctl resource set jobs/backup --expect 26h"));

async function readDurations(list) {
  const read = (job) => job.succeeded_at &&
    remembered(`took ${job.succeeded_at} ${job.ref}`, () => rememberMS, () => readDuration(job)).catch(() => undefined);
  const durations = [];
  for (let i = 0; i < list.length; i += parallelReads) {
    durations.push(...await Promise.all(list.slice(i, i + parallelReads).map(read)));
  }
  return durations;
}

// readDuration returns how long the last success took, or undefined if the long history no longer contains it.
async function readDuration({ ref, succeeded_at }) {
  const [since, until] = [-1, 1].map((ms) => new Date(Date.parse(succeeded_at) + ms).toISOString());
  const isIt = (span) => span.ref === ref && span.verdict === "success" && span.ended_at === succeeded_at;
  for (let pages = 0, after; pages < maxPages; pages++) {
    const { spans, next } = await get("timeline", { ref, since, until, after, consistency: "stale" });
    if (spans.some(isIt) || !next) return spans.find(isIt)?.held_ms;
    after = next;
  }
}

const note = (...parts) => h("div", { class: "sub whole" }, joined(...parts));

// A phone has no column headings, so each cell names itself there.
const cell = (heading, ...children) => h("td", {}, h("span", { class: "phone sub" }, `${heading} `), children);

function row(job, tookMS) {
  const { name, sign, colour } = stateOf(job), { succeeded_at, expect } = job;
  return resourceRow(job.ref,
    h("td", {}, h("b", { class: colour }, h("span", { "aria-hidden": "true" }, `${sign} `), name),
      name === "cancelled" && note(ago(job.cancelled_at), text(job.cancellation)),
      job.failures && note(failuresInBrief(job)), holdNote(job), freezeLines(job)),
    cell("Last success", succeeded_at ? [ago(succeeded_at), sub(time(succeeded_at))] : "never"),
    cell("Took", tookMS === undefined ? "–" : briefDuration(tookMS)),
    cell("Next due", due(job), sub(`expected every ${withoutZeros(expect)}`)));
}

function holdNote(job) {
  const runs = job.holders.filter((hold) => isRun(hold, job));
  if (runs.length > 0) return runs.map((run) => note(`started ${duration(run.held_ms)} ago`, program(run)));
  const hold = job.holders.find((other) => other.run_id);
  if (hold) return note([hold.kept ? "kept by " : "held by ", program(hold)], ownReason(hold));
  const ended = job.holders.find(hasEnded);
  return ended && note(blockedUntil(ended));
}

function due({ due_at, overdue }) {
  if (!overdue) return time(due_at, `in ${timeLeft(due_at)}`);
  const lateMS = now() - Date.parse(due_at);
  return h("span", { class: "bad" }, lateMS > 0 ? time(due_at, `${duration(lateMS)} late`) : "now");
}

// The cluster: its nodes, its last hour and its elections.

import { get } from "./api.js";
import { h, svg } from "./dom.js";
import { bytes, count, duration, number, separated, sub, table, time } from "./format.js";

const shownElections = 10;

// slowMS is the time from which an fsync or a round trip is marked, as in the log and in lockctl check.
const slowMS = 100;
// maxLag is that of lockctl check. Members beyond maxVoters are not meant to vote.
const maxLag = 1000, maxVoters = 5;

// quorum says how many voters can acknowledge the next log entry, and how many more may fail.
// Without a leader none can, so it counts those that answer.
export function quorum(status) {
  const voters = status.members.filter((member) => member.suffrage === "voter");
  const healthy = voters.filter((member) => member.healthy && !(status.leader && member.not_ready)).length;
  const spare = healthy - Math.floor(voters.length / 2) - 1;
  const tolerance = spare < 0 ? "too few" : `tolerates ${spare ? count(spare, "failure") : "no failure"}`;
  const unfinished = status.members.map((member) => shortcoming(member, voters.length)).filter(Boolean);
  const words = [`${healthy} of ${count(voters.length, "node")}`, tolerance, ...unfinished].join(", ");
  return { isWhole: healthy === voters.length && unfinished.length === 0, canCommit: spare >= 0, words };
}

// shortcoming says why a member adds less redundancy than it should, apart from being a voter that fails.
function shortcoming({ id, state, suffrage, healthy, replaceable, applied_lag, table }, voters) {
  if (["joining", "leaving"].includes(state)) return `${id} is ${state}`;
  if (replaceable && !healthy) return `${id} is to be replaced`;
  if (suffrage !== "voter" && !healthy) return `${id} does not answer`;
  if (suffrage !== "voter" && voters < maxVoters) return `${id} has no vote`;
  if (table === "differs") return `${id} has another table`;
  return applied_lag > maxLag && `${id} is behind`;
}

// nodesDown names the members that do not answer, or cannot acknowledge the next entry.
export function nodesDown({ members }) {
  const down = members.filter((member) => (!member.healthy || member.not_ready) && member.state !== "joining");
  return down.length > 0 && [down.map(({ id, healthy }) => h("b", { class: "bad" }, `${id} ${healthy ? "is not working" : "is down"}. `)),
    h("code", {}, "lockctl check"), " says what to do."];
}

// withoutLeader says what to do when the node knows no leader.
export function withoutLeader(status) {
  const command = (line) => h("code", {}, line);
  if (quorum(status).canCommit) {
    return ["Enough nodes answer to elect one. If this persists, run ", command("lockctl check"), "."];
  }
  const missing = status.members.filter((member) => member.suffrage === "voter" && !member.healthy);
  const names = separated(" and ", missing.map((member) => linkToNode(member, member.id) || member.id));
  return [h("b", {}, "Next: open this page on ", names, "."),
    ` If it has a leader there, only ${status.node} is cut off: repair the network. Otherwise start lockd there.`,
    " No data is lost that way, but running jobs are stopped when they cannot renew their locks. ",
    command("lockctl status"), " says what fails. Only if their disks are gone for good, stop lockd on ",
    `${status.node} and run `, command("sudo lockd recover"), " there. It shows a plan and changes nothing."];
}

// linkToNode opens the same view at another node.
export const linkToNode = ({ client_url }, label) => /^https?:/.test(client_url) && h("a", { href: `${client_url}/${location.hash}` }, label);

export async function cluster(status) {
  const { since, samples, elections } = status.catching_up ? { samples: [], elections: [] } : await get("activity");
  const size = (field) => samples.map((sample) => ({ at: Date.parse(sample.at), value: sample[field] }));
  const rate = (field, perMS) => size(field).flatMap(({ at, value }, i, all) => {
    const before = all.slice(Math.max(0, i - 2), i).findLast((point) => at - point.at >= 5000) ?? all[0];
    return i ? { at, value: ((value - before.value) * perMS) / Math.max(1000, at - before.at) } : [];
  });
  const nodes = [
    h("h1", {}, quorum(status).words),
    sub(status.leader ? `${status.leader.id} leads in term ${status.term}. ` : "No leader is known. ",
      `As ${status.node} sees it`, since && [", which has run since ", time(since)], "."),
    h("h2", {}, "Nodes"),
    h("div", { class: "wide" }, table("Nodes",
      ["Node", "Role", "Lag", "Disk free", "Fsync", "Round trip", "Version", "Clients", "Peers"], [],
      status.members.map(node))),
    status.members.map(({ id, not_ready }) =>
      not_ready && h("p", { class: "warn" }, `${id} cannot acknowledge commands: ${not_ready}.`)),
    (status.obstacles ?? []).map(({ member, text, remedy }) =>
      h("p", { class: "warn" }, `${member} reports: ${text}; ${remedy}.`)),
    status.members.map((member) => member.trouble && h("p", { class: "sub" }, `${member.id}: ${member.trouble}`)),
  ];
  return status.catching_up ? nodes : [
    nodes,
    h("h2", {}, "The last hour"),
    h("div", { class: "charts" },
      chart("Grants a second", rate("grants", 1000)), chart("Commands a second", rate("commands", 1000)),
      chart("Expired or broken, a minute", rate("losses", 60000)),
      chart("Holds", size("holds")), chart("Waiting requests", size("waiting")), chart("Sessions", size("sessions"))),
    h("h2", {}, `${count(elections.length, "election")} in the last day, as far as ${status.node} remembers`),
    h("ol", { class: "lines" }, elections.slice(-shownElections).reverse().map(({ at, leader, term }) =>
      h("li", {}, h("div", {}, `${leader} began term ${term}`), h("span", { class: "sub" }, time(at))))),
  ];
}

function node(member) {
  const { id, healthy, disk } = member;
  const percent = disk && Math.floor((100 * disk.free_bytes) / disk.total_bytes);
  const changes = ["joining", "leaving"].includes(member.state) && member.state;
  return h("tr", {},
    h("th", { scope: "row" }, h("b", {}, id)),
    h("td", { class: healthy ? (changes || member.suffrage !== "voter") && "warn" : "bad" },
      changes || (!healthy ? "✕ does not answer" : member.suffrage === "voter" ? member.role : "without a vote")),
    h("td", {}, healthy && number(member.applied_lag)),
    h("td", { class: percent < 20 && "warn" }, disk && `${bytes(disk.free_bytes)}, ${percent < 20 ? "only " : ""}${percent} %`),
    member.stalled_ms ? h("td", { class: "bad" }, `✕ stalled for ${duration(member.stalled_ms)}`)
      : delay(member.fsync_ms, "slow"),
    delay(member.round_trip_ms, "long"),
    h("td", {}, member.version), h("td", {}, linkToNode(member, member.client_url)), h("td", {}, member.peer_addr));
}

// delay returns the cell for a measured time. It has the word if the time is too long.
function delay(ms, word) {
  const isSlow = ms >= slowMS;
  return h("td", { class: isSlow && "warn" }, ms > 0 && `${number(Math.max(ms, 0.1))} ms${isSlow ? `, ${word}` : ""}`);
}

function chart(label, points) {
  if (points.length === 0) return false;
  const first = points[0], last = points.at(-1), peak = Math.max(...points.map((point) => point.value));
  const spanMS = Math.max(60000, last.at - first.at);
  const line = points.map(({ at, value }) => `${100 - (100 * (last.at - at)) / spanMS},${100 - (100 * value) / (peak || 1)}`);
  return h("figure", {},
    h("figcaption", { class: "title" }, label, h("b", {}, number(last.value))),
    svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" }, svg("polyline", { points: line.join(" ") })),
    h("div", { class: "title sub" }, h("span", {}, `${duration(spanMS)} ago`), h("span", {}, `peak ${number(peak)}`)));
}

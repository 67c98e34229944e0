// Signs in, shows the views that the address names, and keeps them up to date.

import { address, chosenName, link, linkToLock, linkToView } from "./address.js";
import { followPageKey, forgetPageKey, get, keepPageKey, pageKey, send } from "./api.js";
import { attention, troubledResources } from "./attention.js";
import { now, setClock } from "./clock.js";
import { cluster, linkToNode, nodesDown, quorum, withoutLeader } from "./cluster.js";
import { dismiss, hasActed } from "./dialog.js";
import { byID, h, update } from "./dom.js";
import { joined, nameText, plainPath, time } from "./format.js";
import { askToFreeze } from "./freeze.js";
import { askToHold, mayBreakSome, mayHoldSomeTree } from "./hold.js";
import { jobs } from "./jobs.js";
import { list, orders, readList } from "./list.js";
import { follow } from "./live.js";
import { lock, title } from "./lock.js";
import { losses, readRecent, recentLosses } from "./losses.js";
import { clearParts, fillPart, loading } from "./parts.js";
import { forgetAll, forgetResources } from "./readers.js";
import { resources } from "./resources.js";

// The page reads again after busyMS if there were events, and after idleMS without: a failed node,
// a renewed lease and a job that becomes overdue make none.
const busyMS = 1000, idleMS = 3000, typingMS = 150, signOutMS = 2000;
// A hidden tab does not read. What it shows on its return is not live if it is older than this.
const liveMS = 15000;
const signedOut = "This browser is signed out.";

const views = new Map([
  ["", "Locks"], ["jobs", "Jobs"], ["resources", "Resources"], ["timeline", "Timeline"], ["losses", "Lost"],
  ["cluster", "Cluster"],
]);

const state = {
  status: null, access: null, mustSignIn: false,
  // failure is why the last round failed. readAt is when one succeeded last.
  failure: null, readAt: null,
  // isUpdating says that the views were read before the user's last action.
  isUpdating: false,
  // round numbers the rounds of reading. Only the latest may change the views. statusRound has read the status.
  round: 0, statusRound: 0, isReading: false, hasChanged: false, endedAt: 0, timer: 0,
  isStreaming: null,
  // view is the name of the view in the list. linkFailure says why a sign-in link has not worked.
  view: null, linkFailure: "",
};

function schedule() {
  if (state.isReading) return;
  clearTimeout(state.timer);
  const dueAt = state.endedAt + (state.hasChanged ? busyMS : idleMS);
  if (!document.hidden && !state.mustSignIn) state.timer = setTimeout(refresh, dueAt - performance.now());
}

function noteChange() {
  state.hasChanged = true;
  showHeader();
  schedule();
}

async function refresh() {
  const round = ++state.round;
  clearTimeout(state.timer);
  Object.assign(state, { isReading: true, hasChanged: false });
  const results = await Promise.allSettled(readViews(round));
  if (round !== state.round) return;
  const failure = results.find((result) => result.reason)?.reason;
  const readAt = failure ? state.readAt : now();
  Object.assign(state, { failure, isReading: false, isUpdating: false, endedAt: performance.now(), readAt });
  if (failure?.code === "unauthenticated") {
    return askToSignIn(state.access && (pageKey() ? failure.message : signedOut));
  }
  state.isStreaming ??= follow(noteChange);
  showHeader();
  schedule();
}

// readStatus reports a silent node even if a later round has begun, or a user who keeps clicking would never see that.
async function readStatus(round) {
  try {
    const status = await get("status");
    if (round < state.statusRound) return;
    Object.assign(state, { status, statusRound: round });
    setClock(status.cluster_time ?? status.time); // a balancer may lead to a node of 0.10.0
  } catch (error) {
    if (round > state.statusRound && error.code !== "unauthenticated") state.failure = error;
    throw error;
  } finally {
    showHeader();
  }
}

// readViews returns a promise for each part of the page, so that a slow one delays no other.
function readViews(round) {
  const isLatest = () => round === state.round, fill = (id, view) => fillPart(id, view, isLatest);
  const status = readStatus(round);
  const access = get("access", { consistency: "stale" }).then((answer) => (state.access = answer), () => {});
  if (address().get("view") === "cluster") return [access, fill("cluster", status.then(() => cluster(state.status)))];
  const known = state.status && state.access ? Promise.resolve() : Promise.all([status, access]);
  const name = chosenName();
  const parts = [status, access, known, name && fill("lock", known.then(() => lockView(name)))];
  const other = new Map([
    ["losses", losses], ["resources", () => resources(state.status, state.access)], ["jobs", () => jobs(state.access)],
    ["timeline", () => timeline((view) => isLatest() && update("list", view))],
  ]).get(address().get("view"));
  if (other) {
    return [...parts, fill("list", known.then(other)), fill("recent", false), fill("attention", known.then(aboveResources))];
  }
  const page = Promise.all([readList(), known]).then(([names]) => names), recent = readRecent(known);
  const isSearch = address().has("search");
  return [...parts,
    fill("list", page.then((names) => list(names, state.access))), fill("recent", recent.then(recentLosses)),
    fill("attention", Promise.all([page, recent]).then((both) => !isSearch && attention(...both)))];
}

const lockView = (name) => (state.status.catching_up
  ? [title(name), h("p", {}, "This node does not know the locks yet.")] : lock(name, state.status, state.access));

// aboveResources names the overdue and failing resources, which may be on any page of their list.
async function aboveResources() {
  const { view, group, search } = Object.fromEntries(address());
  if (view !== "resources" || search) return false;
  return troubledResources(await get("overview", { prefix: group && `${group}/`, limit: 1 }), group);
}

// timeline loads its code on first use. A browser may remember a failed import until the page is loaded again.
const timeline = (show) => import("./timeline.js").then((code) => code.timeline(state.status, state.access, show),
  () => h("p", {}, "The timeline could not be loaded. Reload the page."));

function showHeader() {
  const { status, access, failure } = state;
  if (state.mustSignIn) return;
  const isFresh = !failure && now() - (state.readAt ?? now()) < liveMS;
  const isLive = isFresh && status?.leader && !status.catching_up && (state.isStreaming?.() ?? true);
  const isUnreachable = failure && !failure.code;
  const isWell = isLive && quorum(status).isWhole && !status.frozen;
  if (status) {
    update("health", h("span", { class: isWell ? "good" : "warn", "aria-hidden": "true" }, isWell ? "● " : "▲ "), joined(
      !isUnreachable && joined(quorum(status).words, status.leader ? `${status.leader.id} leads` : "no leader known"),
      isLive ? (state.isUpdating ? "updating" : "live") : h("b", { class: "warn" }, "not live")));
  }
  update("user", access && access.user !== "nobody" && [access.user, h("button", { class: "plain", onclick: signOut }, "Sign out")]);
  byID("freeze").hidden = !mayBreakSome(access);
  byID("hold-tree").hidden = mayBreakSome(access) || !mayHoldSomeTree(access);
  document.body.classList.toggle("stale", Boolean(!status?.leader || failure));
  document.body.classList.toggle("updating", state.isUpdating);
  update("banner", [...notices(isUnreachable), state.linkFailure].map((notice) => notice && h("p", {}, notice)));
}

function notices(isUnreachable) {
  const { status, failure, readAt } = state;
  const age = readAt && [" What you see is from ", time(readAt), "."];
  if (isUnreachable || !status) {
    const others = status?.members.filter((member) => member.id !== status.node && member.healthy) ?? [];
    return [failure && [h("b", {}, failure.message), age, others.length > 0 && [" Go to ", joined(...others.map((member) => linkToNode(member, member.id)))]]];
  }
  if (status.catching_up) {
    return [[h("b", {}, status.leader ? `${status.node} is catching up.` : `${status.node} knows no leader.`),
      ` ${status.node} has not caught up since it started, and does not know which locks are held.`],
    !status.leader && withoutLeader(status)];
  }
  return [
    status.leader ? failure && [failure.message, age]
      : [h("b", {}, `${status.node} knows no leader.`),
        " It can neither grant nor release locks. It shows what it knew last, which may no longer be true."],
    !status.leader && withoutLeader(status),
    status.leader && nodesDown(status),
    status.leader && !quorum(status).canCommit && [h("b", {}, "Commands wait."),
      " Too few nodes can acknowledge them. ", h("code", {}, "lockctl status"), " says why."],
    status.frozen && !status.thawing && [h("b", {}, "The cluster is restored and not yet thawed."),
      " It grants no locks. ", h("code", {}, "lockctl thaw"), " says what to do."],
    status.thawing && [h("b", {}, "The restored cluster is thawing."), " Grants begin when the longest TTL has expired. ",
      h("code", {}, "lockctl status"), " says how to end that wait."],
    status.members.some((member) => member.table === "differs") &&
      [h("b", {}, "The lock tables of the nodes differ. "), h("code", {}, "lockctl status"), " says what to do."],
  ];
}

// navigate shows what the address names.
async function navigate() {
  const code = address().get("code");
  if (code) {
    history.replaceState(null, "", link({ code: "" }));
    return signIn({ code });
  }
  if (state.mustSignIn) return;
  const view = views.has(address().get("view")) ? address().get("view") : "";
  const isCluster = view === "cluster", name = !isCluster && chosenName(), panel = byID("lock");
  document.title = `${name ? plainPath(nameText(name)) : views.get(view)} · lockd`;
  const { search = "", group, skip, older, after } = Object.fromEntries(address());
  const isInventory = ["jobs", "resources"].includes(view);
  update("views", [...views].map(([id, label]) => h("a", {
    href: linkToView(id, id === "timeline" && isInventory && { search, of: group }),
    "aria-current": id === view && "page",
  }, label)));
  turnPage(byID("locks"), skip ?? older);
  turnPage(panel, after);
  update("orders", view === "" && orders());
  const find = isInventory || view === "timeline"
    ? "Filter by name or label, such as os=android" : "Find a name, program, host or reason";
  Object.assign(byID("search"), { placeholder: find, ariaLabel: find });
  if (byID("search").value.trim() !== search) byID("search").value = search;
  if (view !== state.view) { // the last view must not stand under this tab while the node is slow
    clearParts("attention", "list", "recent");
    update("list", loading());
    state.view = view;
  }
  const wasInPanel = panel.contains(document.activeElement);
  showOnly(isCluster ? ["cluster"] : ["locks", name && "lock"]);
  if (name && panel.dataset.name !== JSON.stringify(name)) {
    clearParts("lock");
    update("lock", title(name), loading());
    panel.focus();
  }
  if (!name && wasInPanel) document.querySelector(".chosen .name")?.focus();
  panel.dataset.name = JSON.stringify(name);
  await refresh();
}

// turnPage shows the top of a section that has another page of its list. On a phone, the window scrolls.
function turnPage(section, page = "") {
  if (page !== (section.dataset.page ?? "")) [section, window].forEach((area) => area.scrollTo(0, 0));
  section.dataset.page = page;
}

function showOnly(ids) {
  for (const id of ["locks", "lock", "cluster", "login"]) byID(id).hidden = !ids.includes(id);
}

async function askToSignIn(why) {
  Object.assign(state, { mustSignIn: true, access: null, round: state.round + 1 });
  clearParts("views", "health", "user", "banner", "attention", "list", "recent", "lock", "cluster");
  dismiss();
  update("login-error", why);
  showOnly(["login"]);
  byID("token").focus();
  // An open cluster needs no sign-in.
  if ((await fetch("v1/status", { credentials: "omit" }).catch(() => ({}))).ok) {
    forgetPageKey();
    location.reload();
  }
}

async function signIn(login) {
  try {
    if (!isSecureContext) throw new Error("A token must not travel over plain HTTP. Open this page with https.");
    keepPageKey((await send("POST", "login", login)).page_key);
  } catch (error) {
    const isSignedIn = login.code && await get("access", { consistency: "stale" }).catch(() => false);
    if (!isSignedIn) return askToSignIn(error.message);
    state.linkFailure = [h("b", {}, "That sign-in link has not worked. "), error.message,
      isSignedIn.user !== "nobody" && ` You are still signed in as ${isSignedIn.user}.`];
  }
  await enter();
}

async function enter() {
  forgetAll();
  state.mustSignIn = false;
  byID("login").reset();
  await navigate();
}

// signOut works without the node, too: the cookie is useless without the page key.
async function signOut() {
  const recorded = send("DELETE", "login").then(() => true, () => false);
  forgetPageKey();
  const late = new Promise((resolve) => setTimeout(resolve, signOutMS));
  if (await Promise.race([recorded, late])) return location.reload();
  await askToSignIn(`${signedOut} The cluster has not confirmed that.`);
}

byID("login").onsubmit = (event) => {
  event.preventDefault();
  const pasted = byID("token").value;
  signIn({ token: pasted.match(/"token":\s*"([^"]+)"/)?.[1] ?? pasted });
};

const suggestedRef = () => chosenName()?.ref ?? byID("search").value.trim();
byID("freeze").onclick = () => askToFreeze(suggestedRef());
byID("hold-tree").onclick = () => askToHold(suggestedRef(), false);
// A dialog may have changed something, and the event about it may be late.
byID("action").onclose = () => {
  if (state.mustSignIn) return;
  if (hasActed()) {
    forgetResources();
    state.isUpdating = true;
    showHeader();
  }
  refresh();
};

let typing;
byID("search").oninput = ({ target }) => {
  history.replaceState(null, "", link({ search: target.value.trim(), skip: "", older: "" }));
  clearTimeout(typing);
  typing = setTimeout(navigate, typingMS);
};

document.onkeydown = (event) => {
  if (byID("action").open || state.mustSignIn || event.ctrlKey || event.metaKey || event.altKey) return;
  const stops = [byID("search"), ...document.querySelectorAll("#locks .name")];
  const at = stops.indexOf(event.target), step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step && at >= 0) stops[at + step]?.focus();
  else if (event.key === "/" && at !== 0) stops[0].focus();
  else if (event.key === "Escape" && at !== 0 && chosenName()) location.hash = linkToLock({});
  else return;
  event.preventDefault();
};

addEventListener("hashchange", () => {
  state.linkFailure = "";
  navigate();
});
document.addEventListener("visibilitychange", () => {
  showHeader();
  schedule();
});
followPageKey(() => (pageKey() ? enter() : askToSignIn(signedOut)));
navigate();

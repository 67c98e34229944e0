// The dialogs for the user's own locks: hold a tree or a resource, stop waiting for it, move its end, and release it.

import { linkToLock } from "./address.js";
import { get, pathOf, send } from "./api.js";
import { failuresStay, holdInBrief } from "./break.js";
import { now } from "./clock.js";
import { coveragePreview, persistentHolds, requireKnown } from "./coverage.js";
import { ask, checkField, choiceField, reasonField, refField } from "./dialog.js";
import { h } from "./dom.js";
import { briefDuration, endOf, fact, nameText, path, time } from "./format.js";
import { situationOf } from "./obstacles.js";

const runPrefix = "page-";
// The request has a private session that no client renews, so that it keeps its place when the tab closes.
const wait = "1h", ttl = "61m";

export const newID = () => runPrefix + crypto.getRandomValues(new BigUint64Array(1))[0].toString(36);

export const endChoices = (ended) => [
  ["30m", "30 minutes"], ["1h", "1 hour"], ["2h", "2 hours"], ["4h", "4 hours"], ["12h", "12 hours"],
  ["24h", "1 day"], ["72h", "3 days"], ["168h", "7 days"], ["", `Never: until it is ${ended}`],
];
const ends = endChoices("released");

// lengthOf returns the milliseconds of a value of endChoices.
export const lengthOf = (end) => parseInt(end) * (end.endsWith("h") ? 3600000 : 60000);

// timeLost warns if end, a value of endChoices, would cut a freeze or a hold short.
export function timeLost({ ends_at }, end) {
  if (!end) return false;
  const warning = (...words) => h("p", {}, h("b", { class: "warn" }, "▲ ", words));
  if (!ends_at) return warning("It has no expiry now. After this change it will expire.");
  const lostMS = Date.parse(ends_at) - now() - lengthOf(end);
  return lostMS > 60000 &&
    warning(`This shortens it by ${briefDuration(lostMS)}. It would have lasted until `, time(ends_at), ".");
}

export const mayHoldSomeTree = (access) =>
  Boolean(access?.allow.some((rule) => /^(admin$|(lock|break) (?!key:))/.test(rule)));

const isOwn = (record, access) => (record.user ?? "nobody") === access?.user;

// mayRelease accepts only persistent holds. A hold with a session has a program that releases it.
export const mayRelease = (hold, access) => Boolean(hold.scope || hold.kept) && !hold.session && isOwn(hold, access);

// mayWithdraw accepts only requests that the page has made. A program would queue again.
export const mayWithdraw = (request, access) => request.run_id.startsWith(runPrefix) && isOwn(request, access);

export const mayBreakSome = (access) => Boolean(access?.allow.some((rule) => /^(admin$|break (?!key:))/.test(rule)));

export const askToHold = (name, mayGoFirst) => askForHold({
  title: "Take a tree lock", confirm: "Take it", names: { scope: "tree" }, end: "2h", isUrgent: true, mayGoFirst,
  facts: "No other run gets this reference or one below it. Keys are not covered.",
  nameField: refField(name),
  isNamed: Boolean(name),
});

export const askToRepair = (names) => askForHold({
  title: ["Take ", path(names.ref), " out of service"], confirm: "Take it out", names, end: "", isUrgent: true,
  facts: "No job gets it until you release it.", reason: "out of service",
});

// askToBorrow needs an end: a hold without one would count as out of service.
export const askToBorrow = (names) => askForHold({
  title: ["Borrow ", path(names.ref)], confirm: "Borrow it", names, end: "2h",
  facts: "No job gets it while you have it.", reason: "borrowed",
});

// unanswered has the run id of the last request for each reference, until that has worked. The next try uses it again,
// so that it makes no second hold if the first has only been slow.
const unanswered = new Map();

function askForHold({ title, confirm, facts, names, nameField, isNamed = true, reason, end, isUrgent, mayGoFirst }) {
  let sentID;
  ask({
    title, confirm,
    facts: [h("p", {}, facts,
      " Current holders finish first: the request waits for them for up to an hour, even if you ",
      "close this page."),
    isUrgent && h("p", { class: "warn" }, "This is a lock, not a freeze. A freeze takes effect at once, and needs ",
      h("code", {}, "break"), " permission.")],
    fields: [
      nameField, reasonField("Your reason, for those who want the lock", isNamed, reason),
      choiceField("end", "It expires after", ends.filter(([span]) => span || isUrgent), end),
      isUrgent && (mayGoFirst
        ? checkField("first", "Go first, ahead of the requests that are already waiting", true)
        : h("p", { class: "warn" }, "Requests that are already waiting still run before it. Going first needs ",
          h("code", {}, "break"), " permission.")),
    ],
    preview: ({ ref = names.ref }) => Promise.all([nameField && coveragePreview({ ref }), ref && persistentHolds(ref)]),
    async act({ ref = names.ref, reason, end, first, anyway }) {
      await Promise.all([nameField && requireKnown(ref, anyway), requireNoOther(ref, sentID)]);
      const run_id = (sentID = unanswered.get(ref) ?? newID());
      unanswered.set(ref, run_id);
      const { result } = await send("POST", "locks/acquire", {
        ...names, ref, run_id, reason, persistent: true, hold_for: end || undefined, wait, ttl, poll: "0s",
        first: Boolean(first) || undefined,
      });
      unanswered.delete(ref);
      if (nameField || result === "queued") location.hash = linkToLock({ ref });
      return result === "queued" ? `Your request for ${ref} waits.` : `You hold ${ref}${names.scope ? " and all below" : ""}.`;
    },
  });
}

// requireNoOther stops a second request of the user, which would get the name again when the first is released. A
// failed check stops nothing.
async function requireNoOther(ref, run_id) {
  const [state, access] = await Promise.all([
    get("locks", { ref, limit: 1000 }), get("access", { consistency: "stale" }),
  ]).catch(() => []);
  const isOther = (record) => record.run_id && record.run_id !== run_id && mayWithdraw(record, access);
  if (state?.holders.some(isOther)) throw new Error("It was not sent, because you already hold this name.");
  if (state?.waiters.some(isOther)) throw new Error("It was not sent, because you already wait for this name.");
}

export function askToRelease(name, hold) {
  ask({
    title: ["Release ", path(nameText(name)), "?"],
    facts: h("dl", {}, holdInBrief(hold), failuresStay(hold)),
    situation: situationOf(name, hold),
    confirm: "Release", gone: "This hold has already ended.",
    async act() {
      await send("POST", `${pathOf(name)}/release`, { ...name, run_id: hold.run_id, token: hold.token, success: true });
      return `${nameText(name)} was released.`;
    },
  });
}

const extend = ({ ref }, { run_id, mode, scope }, end) =>
  send("POST", "locks/acquire", { ref, mode, scope, run_id, extend: true, hold_for: end || undefined });

export function askToExtend(name, hold) {
  ask({
    title: ["Change the expiry of ", path(name.ref)],
    facts: h("dl", {}, holdInBrief(hold), fact("Ends", hold.ends_at ? endOf(hold) : "when it is released")),
    fields: choiceField("end", "From now, it expires after", ends, "2h"),
    confirm: "Change it", gone: "This hold has already ended.",
    preview: async ({ end }) => timeLost(hold, end),
    async act({ end }) {
      await extend(name, hold, end);
      return `${name.ref} has a new expiry.`;
    },
  });
}

// askToKeepOut is askToRepair for a resource that the user holds already. A second request would wait behind that hold.
export function askToKeepOut(name, hold) {
  ask({
    title: ["Take ", path(name.ref), " out of service"],
    facts: [h("dl", {}, holdInBrief(hold), fact("Ends", endOf(hold))),
      h("p", {}, "Your hold loses its expiry, so no job gets it until you release it.")],
    confirm: "Take it out", gone: "This hold has already ended.",
    async act() {
      await extend(name, hold);
      return `${name.ref} is out of service.`;
    },
  });
}

export function askToWithdraw({ ref }, { run_id }) {
  ask({
    title: ["Stop waiting for ", path(ref), "?"],
    facts: h("p", {}, "The requests that wait behind yours move up."),
    confirm: "Stop waiting", gone: "This request no longer waits. If it was granted, you now hold the name.",
    async act() {
      // Without withdraw, the release also ends a hold that was granted meanwhile.
      await send("POST", "locks/release", { ref, run_id, withdraw: true });
      return `Your request for ${ref} has left the queue.`;
    },
  });
}

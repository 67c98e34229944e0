// The dialogs for the locks of other runs: lift a hold, take it or a place in the queue away, or promote a request.
// Each keeps the token or the request number that it has shown, whatever happens meanwhile, so that it cannot hit
// the next one.

import { get, pathOf, send } from "./api.js";
import { ask, reasonField } from "./dialog.js";
import { h } from "./dom.js";
import { duration, fact, holder, linked, nameText, ownReason, path, text, time } from "./format.js";
import { situationOf } from "./obstacles.js";

// A break waits at most that long for the holder to let go (rule 33).
const maxStoppingMS = 10000;

async function breakFacts(hold) {
  // Only users who may read all names see the sessions of others.
  const session = hold.session ? await get(`sessions/${hold.session}`).catch(() => null) : { lock_delay_ms: 0 };
  const afterwards = delay(hold, session);
  return h("dl", {}, holdInBrief(hold),
    fact("Its owner", hold.session
      ? "is told within a keepalive. lockctl run then stops its command. Until then the work continues."
      : "is not told, because the hold has no session. If it is still running, it continues."),
    hold.min_hold_until && !hold.until_success && excludes(hold) && fact("Its min-hold", minHold(hold)),
    afterwards && fact("Then", afterwards),
    hold.keep_on_failure && !hold.kept && fact("Kept", "as after a failure, unless the cluster is below level 7."),
    fact("Token", `${hold.token}. A later holder has a different token and is not affected.`));
}

export function askToBreak(name, hold, reason) {
  ask({
    title: ["Break this hold of ", path(nameText(name)), "?"],
    facts: breakFacts(hold),
    situation: situationOf(name, hold),
    fields: reasonField("Your reason, for the history of the lock", true, reason),
    confirm: "Break", isDangerous: true, gone: "This hold has already ended.",
    async act({ reason }) {
      await send("POST", `${pathOf(name)}/break`, { ...name, token: hold.token, reason });
      return `The hold of ${hold.run_id} was broken.`;
    },
  });
}

// isLiftable excludes the holds under which a job is at work. Those of the two adapters have no session.
export const isLiftable = ({ session, kept, client }) =>
  !session && (kept || !["terraform", "fleetlock"].includes(client.name));

export function askToLift(name, hold, reason) {
  ask({
    title: ["Release ", path(nameText(name)), " for its owner?"],
    facts: h("dl", {}, holdInBrief(hold),
      fact("Then", !hold.failure && "Its owner is not told. ", "The history names you."), failuresStay(hold)),
    situation: situationOf(name, hold),
    fields: reasonField("Your reason, for the history of the lock", true, reason),
    confirm: "Release", gone: "This hold has already ended.",
    async act({ reason }) {
      await send("POST", `${pathOf(name)}/break`, { ...name, token: hold.token, reason, lift: true });
      return `${nameText(name)} was released.`;
    },
  });
}

export function askToRemove(name, wait) {
  ask({
    title: ["Take this request out of the queue of ", path(nameText(name)), "?"],
    facts: h("dl", {}, waitInBrief(wait),
      fact("Its owner", "is refused with your reason. The request leaves all its queues. The run keeps its holds.")),
    fields: reasonField("Your reason, for the waiter"),
    confirm: "Take it out", isDangerous: true, gone: "This request was granted or has left the queue meanwhile.",
    async act({ reason }) {
      await send("POST", `${pathOf(name)}/break`, { ...name, request: wait.request, reason });
      return `The request of ${wait.run_id} was taken out of the queue.`;
    },
  });
}

export function askToPromote(name, wait) {
  ask({
    title: ["Promote this request for ", path(nameText(name)), "?"],
    facts: h("dl", {}, waitInBrief(wait),
      fact("It passes", "all ordinary requests, but not earlier ones that went first. No hold is affected.")),
    fields: reasonField("Your reason, for the other waiters"),
    confirm: "Promote", gone: "This request was granted or has left the queue meanwhile.",
    async act({ reason }) {
      await send("POST", "promote", { ...name, request: wait.request, reason });
      return `The request of ${wait.run_id} goes first.`;
    },
  });
}

// failuresStay is for the release of a kept failure, which is no success of a job (rule 29).
export const failuresStay = ({ failure, scope }) => failure && scope &&
  fact("Alarms", "On a resource, the count of failures and “Keeps failing” stay until a job on it succeeds.");

const waitInBrief = (wait) => [
  fact("Waiter", holder(wait)),
  wait.reason && fact("Reason", linked(wait.reason)),
  fact("Waiting for", duration(wait.waited_ms)),
];

export const reasonAndFailure = (hold) =>
  [ownReason(hold) && fact("Reason", ownReason(hold)), hold.failure && fact("Failure", text(hold.failure))];

export const holdInBrief = (hold) => [
  fact("Holder", holder(hold)),
  reasonAndFailure(hold),
  fact("Held for", `${duration(hold.held_ms)}, since `, time(hold.acquired_at)),
];

// excludes reports whether a min-hold and a lock delay apply to a hold.
const excludes = ({ mode, limit }) => mode === "exclusive" || limit > 0;

function minHold({ min_hold_until }) {
  return [h("b", {}, "stays, so the job cannot run again"), " before ", time(min_hold_until),
    ". To run it sooner, unblock the name after the break."];
}

// delay says how long the lock stays blocked after the break. session is null if the user may not read it.
function delay(hold, session) {
  const mayHaveDelay = excludes(hold) && !session;
  const delayMS = excludes(hold) && session ? session.lock_delay_ms : 0;
  const waitsForOwner = hold.session && delayMS < maxStoppingMS;
  if (waitsForOwner) {
    return [`The lock stays blocked until its owner has stopped, for ${duration(maxStoppingMS)} at most.`,
      mayHaveDelay && " A lock delay can make that longer.",
      delayMS > 0 && ` If it stops sooner, its lock delay of ${duration(delayMS)} follows.`];
  }
  if (mayHaveDelay) return "If the holder has a lock delay, the lock stays blocked for that time first.";
  return delayMS > 0 && `The lock stays blocked for ${duration(delayMS)} first.`;
}

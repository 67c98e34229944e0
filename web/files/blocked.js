// A name that stays blocked after its hold has ended: how the last run went, and the dialog that unblocks it.

import { pathOf, send } from "./api.js";
import { ask, reasonField } from "./dialog.js";
import { h } from "./dom.js";
import { duration, fact, holder, howEnded, linked, nameText, path, text, time } from "./format.js";
import { situationOf } from "./obstacles.js";

// blockedFacts takes the history of the name, which may no longer contain the hold.
export function blockedFacts(hold, endings) {
  const ending = endingOf(hold, endings), { min_hold_until, stopping_run_id } = hold;
  return h("dl", {},
    min_hold_until && fact("Blocked", "until ", time(min_hold_until), ", by the min-hold of its last run"),
    stopping_run_id && fact(min_hold_until ? "And" : "Blocked", untilStopped(hold)),
    !min_hold_until && !stopping_run_id && fact("Blocked", "for the lock delay of its last run, a minute at most"),
    fact("Last run", holder(ending ?? hold)),
    fact("Result", result(hold, ending), ending && [", after ", duration(ending.held_ms), ", ", time(ending.ended_at)]),
    hold.reason && fact("Reason", linked(hold.reason)),
    hold.limit > 1 && fact("Slot", String(hold.slot)));
}

const untilStopped = ({ stopping_run_id }) =>
  ["until run ", text(stopping_run_id), " has stopped, for at most 10 s after the break"];

// endingOf also finds a broken hold whose min-hold stays, although the blocked name has a new token (rule 20).
const endingOf = (hold, endings) => endings.find(({ token }) => token === hold.token) ??
  endings.find(({ end, acquired_at }) => end === "broken" && hold.ended === end && acquired_at === hold.acquired_at);

function result(hold, ending) {
  if (ending?.unfinished) return h("b", { class: "warn" }, "cancelled", ending.failure && [": ", text(ending.failure)]);
  if (ending?.failure) return h("b", { class: "bad" }, "failed: ", text(ending.failure));
  if (hold.until_success && hold.min_hold_until) return h("b", { class: "good" }, "succeeded");
  if (hold.ended === "closed") return "stopped without a result";
  if (hold.ended === "released") return ending ? "no failure was reported" : "not in the history any more";
  return h("b", { class: "warn" }, howEnded(hold));
}

export function askToUnblock(name, hold, endings) {
  ask({
    title: ["Unblock ", path(nameText(name)), "?"],
    facts: [blockedFacts(hold, endings),
      h("p", {}, "This cancels the min-hold, which keeps the job from running again. ",
        "Repeat the job with its min-hold, or a later attempt runs it once more.")],
    situation: situationOf(name, hold),
    fields: reasonField("Your reason, for the list of breaks"),
    confirm: "Unblock", gone: "This name has already been unblocked.",
    async act({ reason }) {
      await send("POST", `${pathOf(name)}/break`, { ...name, token: hold.token, reason });
      return hold.stopping_run_id
        ? `The min-hold of ${nameText(name)} was cancelled.` : `${nameText(name)} was unblocked.`;
    },
  });
}

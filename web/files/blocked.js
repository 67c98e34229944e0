// A name that stays blocked after its hold has ended: how the last run went, and the dialog that unblocks it.

import { pathOf, send } from "./api.js";
import { ask, reasonField } from "./dialog.js";
import { h } from "./dom.js";
import { duration, fact, finished, holder, linked, nameText, path, text, time } from "./format.js";

// blockedFacts takes the history of the name, which may no longer contain the hold.
export function blockedFacts(hold, endings) {
  const ending = endings.find(({ token }) => token === hold.token);
  return h("dl", {},
    fact("Blocked", hold.min_hold_until ? ["until ", time(hold.min_hold_until), ", by the min-hold of its last run"]
      : "for the lock delay of its last run, a minute at most"),
    fact("Last run", holder(ending ?? hold)),
    fact("Result", result(hold, ending), ending && [", after ", duration(ending.held_ms), ", ", time(ending.ended_at)]),
    hold.reason && fact("Reason", linked(hold.reason)),
    hold.limit > 1 && fact("Slot", String(hold.slot)));
}

function result(hold, ending) {
  if (ending?.failure) return h("b", { class: "bad" }, "failed: ", text(ending.failure));
  if (hold.until_success && hold.min_hold_until) return h("b", { class: "good" }, "succeeded");
  if (hold.ended === "closed") return "stopped without a result";
  if (hold.ended === "released") return ending ? "no failure was reported" : "not in the history any more";
  return h("b", { class: "warn" }, finished(hold));
}

export function askToUnblock(name, hold, endings) {
  ask({
    title: ["Unblock ", path(nameText(name)), "?"],
    facts: [blockedFacts(hold, endings), h("p", {}, "The job can then run again. A waiting run starts at once. ",
      "Repeat the job with its min-hold, or a later attempt runs it once more.")],
    fields: reasonField("Your reason, for the list of breaks"),
    confirm: "Unblock", gone: "This name has already been unblocked.",
    async act({ reason }) {
      await send("POST", `${pathOf(name)}/break`, { ...name, token: hold.token, reason });
      return `${nameText(name)} was unblocked.`;
    },
  });
}

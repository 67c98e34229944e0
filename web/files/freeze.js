// Freezes: how the views describe them, and the dialogs that add one, move its end and remove it.

import { linkToLock } from "./address.js";
import { get, send } from "./api.js";
import { now } from "./clock.js";
import { coveragePreview, requireKnown } from "./coverage.js";
import { ask, choiceField, reasonField, refField } from "./dialog.js";
import { h } from "./dom.js";
import { duration, endOf, fact, joined, linked, path, program, text, time, timeLeft } from "./format.js";
import { endChoices, lengthOf, newID, timeLost } from "./hold.js";
import { situationOf } from "./obstacles.js";

// The page's copy of the cluster's clock may be off by this much.
const clockSlackMS = 10000;

const author = (freeze) => freeze.user ?? program(freeze);

export const freezeInBrief = (freeze) =>
  joined(linked(freeze.reason), author(freeze), freeze.ends_at ? `${timeLeft(freeze.ends_at)} left` : "no end");

export const freezeFacts = (freeze) => [
  fact("Reason", linked(freeze.reason)),
  fact("Set by", joined(author(freeze), ["id ", text(freeze.id)])),
  fact("Since", `${duration(freeze.frozen_ms)} ago, `, time(freeze.frozen_at)),
  fact("Ends", freeze.ends_at ? endOf(freeze) : "when it is removed"),
];

export const askToFreeze = (ref) => askToSet({ ref }, {
  title: "Freeze a tree", confirm: "Freeze", nameField: refField(ref), preview: coveragePreview,
  facts: h("p", {}, "From now on, no new work gets this reference or one below it. Running work can finish. ",
    "Keys are not covered."),
});

export const askToFreezeDevice = ({ ref }) => askToSet({ ref, reason: "out of service" }, {
  title: ["Freeze ", path(ref)], confirm: "Freeze", end: "",
  facts: h("p", {}, "It is out of service at once. A running job can finish, and pools skip it until it is unfrozen."),
});

export const askToMoveEnd = (freeze) => askToSet(freeze, {
  title: ["Change the expiry of this freeze of ", path(freeze.ref)], confirm: "Change it",
  end: freeze.ends_at ? "2h" : "",
  facts: [h("dl", {}, freezeFacts(freeze)),
    h("p", {},
      "It gets your name, and the new expiry even if that is earlier. To leave it as it is, add a freeze instead.")],
  preview: async ({ reason, end }) => [timeLost(freeze, end),
    reason !== freeze.reason && h("p", { class: "warn" }, "This replaces the reason “", text(freeze.reason), "”.")],
});

function askToSet(freeze, { title, confirm, facts, nameField, preview, end = "2h" }) {
  // The id stays while the dialog is open, so that a second try after a lost response adds no second freeze.
  const id = freeze.id ?? newID();
  let sent;
  ask({
    title, confirm, facts, preview,
    fields: [nameField, reasonField("Your reason, for the waiting jobs", Boolean(freeze.ref), freeze.reason),
      choiceField("end", "From now, it expires after", endChoices("removed"), end)],
    async act({ ref = freeze.ref, reason, end, anyway }) {
      if (nameField) await requireKnown(ref, anyway);
      if (freeze.id) await requireUnchanged(freeze, sent);
      sent = { reason, end, at: sent?.at ?? now() };
      const answer = await send("POST", "freezes/set", { ref, id, reason, for: end || undefined });
      if (nameField) location.hash = linkToLock(answer.freeze);
      return freeze.id ? `The freeze of ${ref} has a new expiry.` : `${ref} is frozen.`;
    },
  });
}

// isResultOf reports whether a freeze is as the tries of a dialog would have left it. The first was at the time at.
function isResultOf(freeze, { reason, end, at }) {
  if (freeze.reason !== reason) return false;
  if (!end) return !freeze.ends_at;
  const setAt = Date.parse(freeze.ends_at) - lengthOf(end);
  return setAt > at - clockSlackMS && setAt < now() + clockSlackMS;
}

// requireUnchanged keeps a dialog from replacing a freeze other than the one that it shows, or has already sent.
async function requireUnchanged({ ref, id, reason, ends_at }, sent) {
  const { freezes } = await get("freezes", { ref, limit: 1000 });
  const present = freezes.find((other) => other.ref === ref && other.id === id);
  if (!present) throw new Error("This freeze has already ended.");
  const isAsShown = present.reason === reason && present.ends_at === ends_at;
  if (!isAsShown && !(sent && isResultOf(present, sent))) {
    throw new Error("This freeze has changed since the dialog opened. Cancel, and look at it again.");
  }
}

export function askToUnfreeze(freeze) {
  const { ref, id } = freeze;
  ask({
    title: ["Unfreeze ", path(ref), "?"],
    facts: h("dl", {}, freezeFacts(freeze)),
    situation: situationOf({ ref }, freeze),
    confirm: "Unfreeze", gone: "This freeze has already ended.",
    async act() {
      const { removed } = await send("POST", "freezes/remove", { ref, id });
      if (removed.length === 0) throw Object.assign(new Error(), { code: "not_held" });
      return `The freeze of ${ref} was removed.`;
    },
  });
}

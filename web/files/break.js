// The dialog that breaks a hold. It keeps the token that it has shown, whatever happens to the lock
// meanwhile, so that it cannot hit the next holder.

import { get, pathOf, send } from "./api.js";
import { byID, update } from "./dom.js";
import { count, duration, fact, holder, nameText, text, time } from "./format.js";

// askToBreak takes the state of the lock, and the summaries of the references below it.
export async function askToBreak(name, hold, state, below) {
  // Only users who may read all names see the sessions of others.
  const session = hold.session ? await get(`sessions/${hold.session}`).catch(() => null) : { lock_delay_ms: 0 };
  const dialog = byID("break"), form = dialog.querySelector("form"), confirm = byID("break-confirm");
  update("break-title", "Take ", text(nameText(name)), " away?");
  update("break-facts",
    fact("Holder", holder(hold)),
    hold.reason && fact("Reason", text(hold.reason)),
    fact("Held for", `${duration(hold.held_ms)}, since `, time(hold.acquired_at)),
    fact("Its owner", hold.session
      ? "is told within a keepalive. lockctl run then stops its command. Until then the work goes on."
      : "is not told, because the hold has no session. If it still works, it goes on."),
    fact("Next", next(hold, state, below), (name.key || hold.mode === "exclusive") && delay(session)),
    fact("Token", `${hold.token}. A later holder has another one and is not touched.`));
  update("break-error");
  form.reset();
  confirm.disabled = false;
  byID("break-cancel").onclick = () => dialog.close();
  form.onsubmit = async (event) => {
    event.preventDefault();
    confirm.disabled = true;
    try {
      await send("POST", `${pathOf(name)}/break`, { ...name, token: hold.token, reason: byID("break-reason").value.trim() });
      dialog.close();
      update("said", `The lock was taken away from ${hold.run_id}.`);
    } catch (error) {
      confirm.disabled = error.code === "not_held";
      update("break-error", confirm.disabled ? "This hold has ended meanwhile. Nothing was changed." : error.message);
    }
  };
  dialog.showModal();
}

function next(hold, state, below) {
  const first = state.waiters.find((wait) => wait.position === 1) ?? state.waiting_above?.[0];
  const waiting = state.waiter_count + (hold.scope === "tree" ? below.reduce((sum, other) => sum + other.waiter_count, 0) : 0);
  if (!first) return waiting ? `At least ${count(waiting, "request")} may go on.` : "No request waits for it.";
  const hasOthers = !state.key && first.blocked_by.some((run) => run !== hold.run_id);
  return [holder(first), hasOthers ? ", which also waits for others." : "."];
}

function delay(session) {
  if (!session) return " If the holder has a lock delay, the lock stays closed for that time first.";
  return session.lock_delay_ms > 0 && ` The lock stays closed for ${duration(session.lock_delay_ms)} first.`;
}

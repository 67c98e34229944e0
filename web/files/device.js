// What a user can do with a device, in its row and in its panel. It offers what the node's "may" allows.

import { askToBreak, askToLift, isLiftable } from "./break.js";
import { h } from "./dom.js";
import { askToFreezeDevice, askToUnfreeze } from "./freeze.js";
import {
  askToBorrow, askToKeepOut, askToRelease, askToRepair, askToWithdraw, mayRelease, mayWithdraw,
} from "./hold.js";

export const wants = (wait, { ref }) => wait.ref === ref || (wait.scope === "tree" && ref.startsWith(`${wait.ref}/`));

// ownRequest returns the request for a device or its tree that the user has made on the page, if that still waits.
const ownRequest = (device, { ownWaiters }, access) =>
  ownWaiters.find((wait) => wants(wait, device) && mayWithdraw(wait, access));

// persistentHold returns the hold without a job on the device itself, and of several the user's own.
function persistentHold({ ref, holders }, access) {
  const holds = holders.filter((hold) => hold.ref === ref && hold.run_id && !hold.session);
  return holds.find((hold) => mayRelease(hold, access)) ?? holds[0];
}

const ownFreeze = ({ ref, freezes = [] }) => freezes.find((freeze) => freeze.ref === ref);

// waysToTake returns the buttons that ask for a hold. button takes a label and what a click does.
export function waysToTake(device, inventory, access, button) {
  const { ref, state, may } = device, name = { ref };
  if (may === "read" || ownRequest(device, inventory, access)) return {};
  const hold = persistentHold(device, access), isOwn = hold && mayRelease(hold, access);
  return {
    borrow: !isOwn && state !== "out_of_service" && button("Borrow", () => askToBorrow(name)),
    takeOut: may === "lock" && !ownFreeze(device) && takeOut(name, hold, isOwn, button),
  };
}

// takeOut is for a user who cannot freeze.
function takeOut(name, hold, isOwn, button) {
  if (!hold) return button("Take out of service", () => askToRepair(name));
  if (!hold.ends_at) return false;
  return isOwn ? button("Take out of service", () => askToKeepOut(name, hold))
    : h("div", { class: "sub whole" }, "To keep it out of service for longer, have it released or frozen first.");
}

// rowActions adds what the panel has beside the hold, the request or the freeze itself.
export function rowActions(device, inventory, access) {
  const button = (label, onclick) => h("button", { class: "plain", "data-key": label, onclick }, label);
  const name = { ref: device.ref }, mayBreak = device.may === "break";
  const hold = persistentHold(device, access), request = ownRequest(device, inventory, access);
  const freeze = ownFreeze(device), { borrow, takeOut } = waysToTake(device, inventory, access, button);
  const bringBack = hold && (mayRelease(hold, access) ? button("Release", () => askToRelease(name, hold))
    : mayBreak && (isLiftable(hold) ? button("Release", () => askToLift(name, hold, "back in service"))
      : button("Break", () => askToBreak(name, hold, "back in service"))));
  const freezing = mayBreak && (freeze
    ? button("Unfreeze", () => askToUnfreeze(freeze)) : button("Freeze", () => askToFreezeDevice(name)));
  return [request && button("Stop waiting", () => askToWithdraw(request, request)),
    borrow, bringBack, freezing, takeOut];
}

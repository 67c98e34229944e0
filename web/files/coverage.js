// Says what a freeze or a tree lock covers, and warns of a reference that the cluster does not know.

import { linkToLock } from "./address.js";
import { get } from "./api.js";
import { checkField, setField } from "./dialog.js";
import { h } from "./dom.js";
import { blockedUntil, count, holder, number, path, program, rule, separated } from "./format.js";
import { hasWildcard, isKnown, likelyNames, mayRead, readCoverage } from "./names.js";

const maxNames = 8, maxRunning = 3;

// advice explains a wildcard, and suggests names. offer makes a link or a button of one.
async function advice(ref, offer) {
  const likely = await likelyNames(ref);
  return [hasWildcard(ref) && " Names have no wildcards: a tree includes everything below it.",
    likely.length > 0 && [" Did you mean ", separated(" or ", likely.map(offer)), "?"]];
}

// unknownName returns false unless ref is unknown. It then returns the heading, and links to the likely names.
export async function unknownName(ref, heading, linkTo = linkToLock) {
  if (!ref || await isKnown(ref) !== false) return false;
  return [h("b", { class: "bad" }, "▲ ", heading),
    await advice(ref, (name) => h("a", { href: linkTo({ ref: name }) }, path(name)))];
}

export const alarm = (words) => words && h("div", { class: "notice alarm", "data-key": "alarm" }, h("p", {}, words));

// missingRule keeps a name that the user may not read from looking quiet. It returns false if the user may.
export const missingRule = async (name) => Boolean(name.key ?? name.ref) && !await mayRead(name) &&
  alarm([h("b", { class: "bad" }, "▲ You may not read ", path(name.key ?? name.ref), "."),
    " The page shows only what your rules allow. You need a rule such as ", rule("read", name), "."]);

// wildcardNote explains why a search has found nothing.
export const wildcardNote = (search = "") =>
  alarm(hasWildcard(search) && "The search has no wildcards. Type a part of the name.");

const firstOf = (shown, total) =>
  [separated(", ", shown), total > shown.length && ` and ${number(total - shown.length)} more`];

// coveragePreview is the preview of a dialog with a refField.
export async function coveragePreview({ ref: typed }) {
  if (!typed) return false;
  const [{ ref, names, isPartial }, work] = await Promise.all([
    readCoverage(typed), get("work", { ref: typed, consistency: "stale" }),
  ]);
  const keys = await keysInUse(ref);
  if (names.length === 0) {
    const offer = (name) => h("button", { type: "button", onclick: () => setField("ref", name) }, path(name));
    return h("div", { class: "notice alarm", "data-key": ref },
      h("p", {}, h("b", { class: "bad" }, "▲ ", path(ref), " covers no known name."), await advice(ref, offer)), keys,
      checkField("anyway", "Use this name anyway"));
  }
  const running = work.running.slice(0, maxRunning)
    .map((hold) => [path(hold.ref), " (", hold.run_id ? program(hold) : blockedUntil(hold), ")"]);
  return h("div", { class: "covers" },
    h("p", {}, h("b", {}, "It covers ", isPartial && "at least ", count(names.length, "known name"), ": "),
      firstOf(names.slice(0, maxNames).map(path), names.length), "."),
    running.length > 0 && h("p", {}, h("b", {}, "Running now: "), firstOf(running, work.running_count), "."), keys);
}

// persistentHolds warns a request for a tree of the holds that no job will end.
export async function persistentHolds(ref) {
  const { persistent = [], persistent_count } = await get("work", { ref, consistency: "stale" });
  const shown = persistent.slice(0, maxRunning).map((hold) => [path(hold.ref), " by ", holder(hold)]);
  return shown.length > 0 && h("p", { class: "warn" }, h("b", {}, "▲ Held without a job: "),
    firstOf(shown, persistent_count), ". Have that released first. Your request gives up after an hour.");
}

// keysInUse warns of the keys that look as if they were in the tree ref, or returns false.
export async function keysInUse(ref) {
  const read = (prefix, limit) =>
    get("keys", { prefix, limit, consistency: "stale" }).then((page) => page.keys.map(({ key }) => key), () => []);
  const [first, below] = await Promise.all([read(ref, 1), read(`${ref}/`, maxRunning)]);
  const keys = [...first.filter((key) => key === ref), ...below];
  return keys.length > 0 &&
    h("p", { class: "warn" }, "Keys are not covered, such as ", separated(", ", keys.map(path)), ".");
}

// requireKnown stops a dialog that was confirmed for an unknown name, even before its preview has appeared. A
// failed check stops nothing, because the freeze may be urgent.
export async function requireKnown(ref, anyway) {
  if (anyway) return;
  const coverage = await readCoverage(ref).catch(() => null);
  if (coverage?.names.length === 0) {
    throw new Error("It was not sent. Correct the name, or choose to use it anyway.");
  }
}

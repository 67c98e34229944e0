// The waiting requests of one lock, and what each waits for.

import { linkToLock } from "./address.js";
import { get } from "./api.js";
import { now } from "./clock.js";
import { h } from "./dom.js";
import {
  brokenBy, details, duration, joined, linked, number, passes, path, program, sameRun, separated, sub, text, time,
} from "./format.js";
import { behind, stoppedBy } from "./obstacles.js";

// The names of a pool cost a request for each waiter, so only the first maxPools waiters get them.
const maxPools = 5, maxPoolNames = 8;

// queue returns a list item for each waiter in state. action returns the buttons for one of them.
export async function queue(state, consistency, action) {
  const pools = new Map(await Promise.all(state.waiters.filter((wait) => wait.pool_size).slice(0, maxPools)
    .map(async (wait) => [wait, await poolOf(wait, consistency)])));
  return state.waiters.map((wait) => h("li", { "data-key": `request ${wait.request}` },
    h("span", { class: "sub" }, number(wait.position)),
    h("div", {}, program(wait),
      sub(details(wait, linked(wait.reason), ...wishes(wait))),
      wait.promoted_by && h("div", { class: "sub warn" }, "promoted", brokenBy(wait.promoted_by)),
      wait.any && sub(wait.where ? ["waits for ", selector(wait, "it")] : pool(wait, pools.get(wait))),
      h("div", { class: "sub warn" }, stoppedBy(wait)),
      wait.parked && h("div", { class: "sub warn" },
        `parked: fewer than ${wait.any} of its names are in service, so others may pass it`),
      sameRun(wait),
      sub(joined(behind(wait, state), wait.hidden && "also wants locks that you may not read")),
      action(wait)),
    h("span", { class: "sub" }, time(now() - wait.waited_ms, duration(wait.waited_ms)))));
}

// selector says which resources a request wants below a name.
export const selector = ({ any, where }, name) =>
  [`any ${any} below `, name, where.length > 0 && [" with ", text(where.join(", "))]];

function wishes(wait) {
  const { mode, scope, limit, hold_for, first, through } = wait;
  return [limit > 1 ? `limit ${limit}` : scope && mode === "shared" && "shared", scope === "tree" && "all below",
    hold_for && `to hold for ${hold_for.replace(/(?<=[hm])(0m)?0s$/, "")}`,
    first && "goes first", through && passes(wait), wait.build_number && `build ${wait.build_number}`];
}

// poolOf returns the references of a waiter's pool that the user may read. The waiter's user may be gone.
async function poolOf({ run_id, user = "nobody", request }, consistency) {
  const run = await get("runs", { run_id, user, consistency, limit: 1 }).catch(() => ({}));
  return run.request?.request === request ? run.request.refs : undefined;
}

function pool({ any, pool_size }, refs = []) {
  const names = refs.slice(0, maxPoolNames).map(({ ref }) => h("a", { href: linkToLock({ ref }) }, path(ref)));
  if (names.length === 0) return `waits for any ${any} of ${pool_size} names`;
  const more = pool_size - names.length;
  return [`waits for any ${any} of `, separated(", ", names), more > 0 && ` and ${more} more`];
}

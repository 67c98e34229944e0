// Reads who holds a name.
import type { CallOptions, Cluster } from "./cluster.js";
import { type Freeze, freezeOf } from "./freezes.js";
import type { Json } from "./json.js";

/** The largest page that a node gives. */
const PAGE_SIZE = 1000;

/** A run that holds a lock, or a freeze that covers it. A text that the holder has not given is empty. */
export interface Holder {
  /** The key or reference that it holds. For a tree lock, that may lie above the one you asked for. */
  name: string;
  runId: string;
  /** The fencing token. */
  token: number;
  reason: string;
  program: string;
  host: string;
  /** Is 0 if the holder has not given it. */
  pid: number;
  /** Is empty in a cluster without users. */
  user: string;
  shared: boolean;
  tree: boolean;
  /** Is 0 for a hold without a limit. */
  slot: number;
  /** The time of the grant, by the leader's clock. */
  since: Date;
  /** Why the work has failed, if the hold is kept after that. */
  failure?: string;
  /** Is set if this is a freeze and no hold. runId is then "freeze:" and its id, and token is 0. */
  freeze?: Freeze;
}

function holderOf(name: string, hold: Json): Holder {
  return {
    name,
    runId: hold.run_id,
    token: hold.token,
    reason: hold.reason ?? "",
    program: hold.client?.name ?? "",
    host: hold.client?.host ?? "",
    pid: hold.client?.pid ?? 0,
    user: hold.user ?? "",
    shared: hold.mode === "shared",
    tree: hold.scope === "tree",
    slot: hold.slot ?? 0,
    since: new Date(hold.acquired_at),
    ...(hold.kept && { failure: hold.failure }),
  };
}

function freezeAsHolder(freeze: Json): Holder {
  const hold = { ...freeze, run_id: `freeze:${freeze.id}`, token: 0, scope: "tree", acquired_at: freeze.frozen_at };
  return { ...holderOf(freeze.ref, hold), freeze: freezeOf(freeze) };
}

/** @internal Returns the path of the first page of a name's state. */
function statePath(kind: "ref" | "key", name: string): string {
  return `/v1/${kind === "key" ? "keys" : "locks"}?${new URLSearchParams({ [kind]: name, limit: `${PAGE_SIZE}` })}`;
}

/** @internal Returns the holds of a run, in any session. */
export async function readRun(cluster: Cluster, runId: string, options: CallOptions): Promise<Json[]> {
  const query = new URLSearchParams({ run_id: runId, limit: `${PAGE_SIZE}` });
  const holds: Json[] = [];
  for (;;) {
    const { body } = await cluster.call("GET", `/v1/runs?${query}`, undefined, { ...options, isCommand: false });
    holds.push(...body.holds);
    if (!body.next) return holds;
    query.set("after", body.next);
  }
}

/** @internal */
export async function readHolders(
  cluster: Cluster, kind: "ref" | "key", name: string, options: CallOptions,
): Promise<Holder[]> {
  const path = statePath(kind, name);
  const read = async (rest: string): Promise<Json> =>
    (await cluster.call("GET", path + rest, undefined, { ...options, isCommand: false })).body;
  let page = await read("");
  const [holds, above, freezes]: Json[][] = [page.holders, page.covered_by ?? [], page.freezes ?? []];
  while (page.next && page.holders.length > 0 && holds.length < page.holder_count) {
    page = await read(`&after=${encodeURIComponent(page.next)}`);
    holds.push(...page.holders);
  }
  // A hold without a run has ended, and only keeps the name closed.
  const held = [...holds, ...above].filter((hold) => hold.run_id);
  return [...held.map((hold) => holderOf(hold.ref ?? page[kind], hold)), ...freezes.map(freezeAsHolder)];
}

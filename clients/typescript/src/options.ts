// The options of all calls, and their checks.
import { inspect } from "node:util";
import { Refused } from "./errors.js";
import type { Json } from "./json.js";

/** The longest TTL and minimum hold that the cluster accepts. */
const DAY_MS = 24 * 3600_000;
/** The longest wait of one request. */
export const MAX_WAIT_MS = 366 * DAY_MS;
const [MAX_REFS, MAX_LIMIT, MAX_WARNINGS] = [64, 10_000, 100];

export interface ClientOptions {
  /** A file of `lockctl user add`, or its content. The default is LOCKD_CREDENTIALS. */
  credentials?: string;
  /** The nodes' URLs. The default is LOCKD_ADDR, else those in the credentials, else the local cluster. */
  addresses?: string[];
  /** How long the locks of a process stay after it has died, 1 s to 24 h. The default is 1 minute. */
  ttlMs?: number;
  /** How long they stay closed after that, and after a break, up to 60 s. */
  lockDelayMs?: number;
  /**
   * How long a call goes on while no node serves it, from the start of the outage. The default is 30 s,
   * not counting up to 5 minutes in which a node is working on the command.
   */
  timeoutMs?: number;
}

export interface AcquireOptions {
  /** Limits the waiting; 0 only tries. The default is no limit. In an outage, the call fails 3 s later. */
  waitMs?: number;
  /** Ends the waiting. It releases no lock, but a block that it has cancelled is no success (rule 29). */
  signal?: AbortSignal;
  /** Is shown to users who ask who holds the lock. */
  reason?: string;
  /**
   * Makes several locks those of one run, so that the cluster can refuse a deadlock. A second call for the same name
   * waits for the first, as in another process.
   */
  runId?: string;
  /**
   * A run of yours for which this one does a part of the work (rule 28). The call passes the freezes that this run
   * would pass, and goes ahead of the requests that wait for its locks.
   */
  outerRunId?: string;
  /** Lets only the newest request for these names wait (rule 19). */
  latest?: boolean;
  /** Keeps the lock closed for so long after the grant, even if it is released (rule 20). */
  minHoldMs?: number;
  /**
   * Applies minHoldMs only after a success (rule 29), so the work must be safe to repeat. A release without a claim
   * of success counts as a failure. Lock.succeed claims a success, and so does the return of withLock's function.
   */
  untilSuccess?: boolean;
  /** Goes ahead of the waiting requests (rule 23). It needs a reason and the rule break. */
  first?: boolean;
  /**
   * Keeps the lock for so long after a failure, or after its session has expired (rule 24). As with untilSuccess,
   * a release without a claim of success counts as a failure.
   */
  keepOnFailureMs?: number;
}

export interface LockOptions extends AcquireOptions {
  /** Excludes only exclusive locks. */
  shared?: boolean;
  /** Also locks everything below the references. */
  tree?: boolean;
  /**
   * How many runs may hold each reference. Lock.slot tells them apart. It is ignored, with a warning, if
   * it is 1 and `shared` is set.
   */
  limit?: number;
  /** Locks only that many of the references, whichever are free. Lock.refs says which. */
  any?: number;
  /**
   * Selects among the resources below the reference, by conditions such as ["os=android", "rack!=3"], or [].
   * "ports~=usb" matches one word of a value.
   */
  where?: readonly string[];
  /**
   * Passes the freezes, tree locks and kept holds on exactly these references, and your bookings (rule 25). It needs
   * a reason, and the rule break except for your own tree locks and bookings.
   */
  through?: string | readonly string[];
}

export interface KeyOptions extends AcquireOptions {
  /** How many runs may hold the key. The default is 1. */
  limit?: number;
}

export type UpgradeOptions = Pick<AcquireOptions, "waitMs" | "signal">;

export interface QueryOptions {
  /** Cancels the query. */
  signal?: AbortSignal;
}

type Rule = [expected: string, accepts: (value: unknown) => boolean];
/** The compiler notices an option without a rule. */
type Rules<Options> = Record<keyof Options, Rule>;

const isName = (value: unknown): boolean => typeof value === "string" && value !== "";

const milliseconds = (least: number, most = Infinity): Rule => [
  `a number of milliseconds${most === Infinity ? `, ${least} or more` : ` from ${least} to ${most}`}`,
  (value) => typeof value === "number" && value >= least && value <= most,
];

const text = (maxBytes: number): Rule => [
  `a string of at most ${maxBytes} bytes without control characters`,
  (value) => typeof value === "string" && Buffer.byteLength(value) <= maxBytes && !/\p{Cc}/u.test(value),
];

const oneOrSeveral = ([expected, accepts]: Rule): Rule => [
  `${expected}, or an array of such names`,
  (value) => (Array.isArray(value) ? [...value].every((each) => isName(each) && accepts(each)) : accepts(value)),
];

/** Programs pass `shared: flags & READ`. A string is refused, because "false" would count as true. */
const flag: Rule = ["true or false", (value) => typeof value === "boolean" || Number.isInteger(value)];

const count = (most: number, least = 1): Rule => [
  `a whole number from ${least} to ${most}`,
  (value) => typeof value === "number" && Number.isInteger(value) && value >= least && value <= most,
];

const client: Rules<ClientOptions> = {
  credentials: ["a string: the path or the content of a file", (value) => typeof value === "string"],
  addresses: ["an array of URLs as strings", (value) => Array.isArray(value) && [...value].every(isName)],
  ttlMs: milliseconds(1000, DAY_MS),
  lockDelayMs: milliseconds(0, 60_000),
  timeoutMs: milliseconds(0),
};

const query: Rules<QueryOptions> = {
  signal: ["an AbortSignal", (value) => typeof (value as AbortSignal).aborted === "boolean"],
};

const acquire: Rules<AcquireOptions> = {
  ...query,
  waitMs: milliseconds(0),
  reason: text(512),
  runId: text(128),
  outerRunId: text(128),
  latest: flag,
  minHoldMs: milliseconds(0, DAY_MS),
  untilSuccess: flag,
  first: flag,
  keepOnFailureMs: milliseconds(1000, 365 * DAY_MS),
};

const lock: Rules<LockOptions> = {
  ...acquire, shared: flag, tree: flag, any: count(MAX_REFS), through: oneOrSeveral(text(512)),
  where: ['an array such as ["os=android"]', (value) => Array.isArray(value) && [...value].every(isName)],
  limit: count(MAX_LIMIT, 0), // 0 means no limit
};

const lockKey: Rules<KeyOptions> = { ...acquire, limit: count(MAX_LIMIT) };

const upgrade: Rules<UpgradeOptions> = { ...query, waitMs: acquire.waitMs };

export type Call = "new Client" | "lock" | "lockKey" | "upgrade" | "holders" | "keyHolders";

const CALLS: Record<string, Record<string, Rule>> = {
  "new Client": client, lock, lockKey, upgrade, holders: query, keyHolders: query,
};

/** @internal Throws what the cluster answers to a bad value, so that one catch serves both. */
export function refuse(detail: string): never {
  const [code, title] = ["invalid_request", "The request is malformed"];
  const type = `urn:lockd:problem:${code}`;
  throw new Refused({ type, title, status: 400, detail, code, retryable: false, applied: "no" });
}

const show = (value: unknown): string =>
  inspect(value, { depth: 0, maxArrayLength: 4, maxStringLength: 40, breakLength: Infinity });

/** Makes wait, wait_ms and waitSeconds equal to waitMs. */
const stem = (option: string): string => option.toLowerCase().replace(/[_-]/g, "").replace(/(ms|seconds|secs?)$/, "");

/** The stems by which other libraries know an option. To ignore one would change what is locked, or for how long. */
const SYNONYMS: Record<string, string[]> = {
  addresses: ["addr", "addrs", "endpoints"],
  ttlMs: ["lease", "expire", "expires", "expiry", "sessionttl"],
  waitMs: ["block", "blocking", "nowait", "try", "maxwait", "waittime", "waittimeout", "acquiretimeout", "locktimeout"],
  signal: ["abortsignal"],
  runId: ["run"],
  shared: ["exclusive", "mode", "readonly"],
  tree: ["recursive", "scope", "subtree"],
  limit: ["permits", "slots"],
  any: ["anyof", "oneof"],
};

/** Reports whether at most `edits` letters must be added, dropped, replaced or swapped to turn a into b. */
function isNear(a: string, b: string, edits: number): boolean {
  if (a === b) return true;
  if (a[0] === b[0]) return isNear(a.slice(1), b.slice(1), edits);
  const skips = [[1, 0], [0, 1], [1, 1], ...(a[0] === b[1] && a[1] === b[0] ? [[2, 2]] : [])];
  return edits > 0 && skips.some(([inA, inB]) => isNear(a.slice(inA), b.slice(inB), edits - 1));
}

function resembles(key: string, option: string): boolean {
  const [given, wanted] = [stem(key), stem(option)];
  const edits = wanted.length < 8 ? 1 : 2;
  return isNear(given, wanted, edits) || isNear(key, option, edits) || (SYNONYMS[option] ?? []).includes(given);
}

const warnedTopics = new Set<string>();

/** Emits a process warning, unless there has been one on that topic. */
function warnOnce(topic: string, text: string): void {
  if (warnedTopics.has(topic) || warnedTopics.size >= MAX_WARNINGS) return;
  warnedTopics.add(topic);
  process.emitWarning(`lockd: ${text}`);
}

/** Refuses a key that resembles an option of any call. Other keys may be the program's own configuration. */
function checkUnknown(call: string, key: string): void {
  const find = (owner: string): string | undefined => Object.keys(CALLS[owner]).find((name) => resembles(key, name));
  const [problem, known] = [`${call} has no option ${key}`, `its options are ${Object.keys(CALLS[call]).join(", ")}`];
  if (find(call)) refuse(`${problem}; did you mean ${find(call)}?`);
  const owner = Object.keys(CALLS).find(find);
  if (owner) refuse(`${problem}; ${find(owner)} belongs to ${owner}; ${known}`);
  warnOnce(`key ${key}`, `${problem}, and ignores it; ${known}`);
}

/**
 * Throws Refused, with the code invalid_request, for a misnamed option or a bad value. An option that
 * is undefined or null counts as absent, but a waitMs of null could mean both "try" and "for ever".
 */
export function checkOptions(call: Call, given: unknown): void {
  const rules = CALLS[call];
  if (typeof given !== "object" || given === null || Symbol.iterator in given || "aborted" in given) {
    // A string may be credentials.
    const found = typeof given === "string" ? "a string" : show(given);
    refuse(`the options of ${call} must be an object with some of ${Object.keys(rules).join(", ")}, not ${found}`);
  }
  for (const option of new Set([...Object.keys(given), ...Object.keys(rules)])) {
    const value = (given as Record<string, unknown>)[option];
    if (value === undefined || (value === null && option !== "waitMs")) continue;
    if (!Object.hasOwn(rules, option)) {
      if (value === false && Object.hasOwn(lock, option)) continue; // one object may serve lock and lockKey
      checkUnknown(call, option);
      continue;
    }
    const [expected, accepts] = rules[option];
    if (accepts(value)) continue;
    refuse(`${option} must be ${expected}, not ${option === "credentials" ? typeof value : show(value)}`);
  }
  const { untilSuccess, minHoldMs } = given as AcquireOptions;
  if (untilSuccess && !minHoldMs) refuse("untilSuccess needs minHoldMs, the time for which a success blocks the name");
}

export function checkName(parameter: string, name: unknown): void {
  if (!isName(name)) refuse(`${parameter} must be a name: a string that is not empty, not ${show(name)}`);
}

/** Returns a reference as the cluster stores it. */
function canonical(ref: string): string {
  const segments: string[] = [];
  for (const segment of ref.normalize("NFC").split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  return segments.join("/");
}

/** Returns a copy of refs as an array. */
function checkRefs(refs: string | readonly string[]): string[] {
  const all = Array.isArray(refs) ? [...refs] : [refs];
  if (all.length === 0 || all.length > MAX_REFS) refuse(`refs must have 1 to ${MAX_REFS} names, not ${all.length}`);
  all.forEach((ref) => checkName("each of refs", ref));
  return all;
}

/** @internal Returns the fields of an acquire that say what to lock. checkOptions must have accepted options. */
export function refFields(refs: string | readonly string[], options: LockOptions): Json {
  const all = checkRefs(refs);
  const [any, different] = [options.any ?? undefined, new Set(all.map(canonical)).size];
  if (options.where && all.length > 1) refuse(`refs must be one name, below which where selects, not ${all.length}`);
  if (any && any > different && !options.where) {
    refuse(`any must be a whole number from 1 to ${different} (the number of different references), not ${any}`);
  }
  if (options.limit === 1 && options.shared) warnOnce("mode", "lock ignores limit 1, because shared is set");
  // Limit 1 is a plain lock.
  const limit = options.limit && options.limit > 1 ? options.limit : undefined;
  const [mode, scope] = [options.shared || limit ? "shared" : "exclusive", options.tree ? "tree" : "node"];
  const wants = all.map((ref) => ({ ref, mode, scope }));
  const [through, ...further] = [options.through || []].flat();
  const passed = { through, also_through: further.length > 0 ? further : undefined };
  if (!options.where) return { refs: wants, limit, any, ...passed };
  return { ...wants[0], where: [...options.where], limit, any: any ?? 1, ...passed };
}

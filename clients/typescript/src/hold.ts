// No two locks use a session at once. Closing it ends the hold, the waiting request and any late copy of it.
import { Cancellation, forwardAbort } from "./cancellation.js";
import { inForeground, now, waitAtMost } from "./clock.js";
import { type CallOptions, type Cluster, duration } from "./cluster.js";
import { Deadline } from "./deadline.js";
import { isRefused, LockdError, LockLost, Refused } from "./errors.js";
import { readRun } from "./holders.js";
import type { IdleSessions } from "./idle.js";
import type { Json } from "./json.js";
import { MAX_WAIT_MS, type UpgradeOptions } from "./options.js";
import { failureText, sendRelease, typeOf } from "./release.js";
import { closeSession, type Session } from "./session.js";
import { clearTimeout, setTimeout, sleep } from "./timers.js";
import { watchLock } from "./watch.js";

/** If no node works on a release for that long, it goes on in the background. */
const RELEASE_WAIT_MS = 5000;
/** How long after its wait the cluster refuses a request, unless a new leader has begun the wait again. */
const WAIT_SLACK_MS = 1000;
/** How long a failed upgrade waits until it has left the queue. */
const WITHDRAW_WAIT_MS = 1000;
const UNCLAIMED = "released without a claim of success";

/** clients/DESIGN.md has the table of phases and events. */
type Phase = "waiting" | "held" | "releasing" | "done";

/** It is decided once, when the release begins. */
interface Outcome {
  /** "unfinished" is neither a success nor a failure. */
  kind: "success" | "failure" | "unfinished" | "never delivered";
  /** The text for the history and the next holder. */
  failure?: string;
}

/** Node.js wraps the reason of a signal in an AbortError, also that of AbortSignal.timeout. */
const isTimeout = (error?: Error): boolean => [error?.name, (error?.cause as Error)?.name].includes("TimeoutError");

const isAbort = (error?: Error): boolean => error?.name === "AbortError" && !isTimeout(error);

/** A hold must leave it on release: the stack trace of its LockLost refers to the Lock, so neither could be freed. */
const dropped = new FinalizationRegistry<Hold>((hold) => {
  if (hold.stopError) return;
  const warning = "a lock was garbage collected and not released; it stays held until its client is closed";
  process.emitWarning(`lockd: ${warning}: ${hold.names}`);
});

/** A request and what it was granted. The program sees it through a Lock, which describes the members. */
export class Hold {
  readonly runId: string;
  readonly tokens = new Map<string, number>();
  readonly refs: string[] = [];
  slot = 0;
  readonly slots = new Map<string, number>();
  readonly labelsOf = new Map<string, Record<string, string>>();
  previous?: { run_id: string; end: string };
  previousFailure?: { run_id: string; failure: string };
  /** The signal in the options of the call. */
  callerSignal?: AbortSignal;
  /** A clean release leaves the session open for the next lock. Set it before `acquire`, which may clear it. */
  mayReuse = false;

  readonly #cluster: Cluster;
  /** It is renewed after a loss if one of several names is broken, and during the release. */
  readonly #session: Session;
  readonly #idle: IdleSessions;
  readonly #timeoutMs?: number;
  /** It aborts with the loss, or without a reason when the release begins. */
  readonly #stopped = new Cancellation();
  /** These are costly, so they are created only if the program asks for them. */
  #signal?: AbortSignal;
  #stopError?: LockLost;
  readonly #path: string;
  readonly #names: Json;
  readonly #onEnd: (hold: Hold) => void;
  #unwatch?: () => void;
  #phase: Phase = "waiting";
  /** A loss is never undone, and rules out a success. */
  #loss?: LockLost;
  /** The only cause of the loss is that the client was closed, so the cluster still has the hold. */
  #isOnlyClosed = false;
  #outcome?: Outcome;
  /** The fields of the acquire, other than its names. */
  #fields: Json = {};
  /** It resolves when the phase is "done", or earlier if the release continues in the background. */
  #ended = Promise.resolve();
  /** While it is set, the cluster may have newer tokens. It never rejects. */
  #upgrading?: Promise<void>;
  #block?: Promise<void>;
  #onBlockLeft?: () => void;

  /** onEnd is called when the promise of `end` resolves. */
  constructor(
    session: Session, idle: IdleSessions, runId: string, names: Json, timeoutMs: number | undefined,
    onEnd: (hold: Hold) => void,
  ) {
    this.#cluster = session.cluster;
    this.runId = runId;
    this.#session = session;
    this.#idle = idle;
    this.#timeoutMs = timeoutMs;
    this.#names = names;
    this.#path = "key" in names ? "/v1/keys" : "/v1/locks";
    this.#onEnd = onEnd;
    session.onLoss = (why) => this.lose(why);
  }

  /** The granted names, for messages. */
  get names(): string {
    return [...this.tokens.keys()].join(", ");
  }

  /** It is set once the lock is lost or released. */
  get stopError(): LockLost | undefined {
    this.#session.hasLease();
    if (!this.#stopped.aborted) return undefined;
    this.#stopError ??= (this.#stopped.reason as LockLost | undefined) ?? new LockLost("the lock was released");
    return this.#stopError;
  }

  get signal(): AbortSignal {
    this.#session.hasLease();
    if (!this.#signal) {
      const controller = new AbortController();
      this.#signal = controller.signal;
      this.#stopped.onAbort(() => controller.abort(this.stopError));
    }
    return this.#signal;
  }

  /** Warns if lock is garbage collected while it is held. */
  warnIfDropped(lock: object): void {
    if (this.#phase === "held") dropped.register(lock, this, this);
  }

  /** Claims a success. It rejects if the lock was lost, or if an earlier release has decided another outcome. */
  async succeed(): Promise<void> {
    await this.endOrThrow({ kind: "success" });
    if (this.#outcome?.kind === "success") return;
    throw new LockdError(`no success is recorded for ${this.names}, because the lock was already released`);
  }

  /** The cluster is told `text`, or else the type of the error. */
  fail(error: unknown, text?: string): Promise<void> {
    return this.endOrThrow(this.#outcomeOfError(error, text));
  }

  /** Releases the lock of a block that returned. A cancelled block may have stopped early, so it claims nothing. */
  finishBlock(): Promise<void> {
    return this.endOrThrow(this.#isCancelled ? undefined : { kind: "success" });
  }

  /** Is end, but rejects if the lock was lost. */
  async endOrThrow(outcome?: Outcome): Promise<void> {
    await this.end(outcome);
    if (this.#loss) throw this.#loss;
  }

  #outcomeOfError(error: unknown, text?: string): Outcome {
    let isCancelled = this.#isCancelled;
    let failure = "failed";
    try {
      isCancelled ||= isAbort(error as Error);
      failure = failureText(text ?? typeOf(error));
    } catch {
      // A getter of the error has thrown. The lock must still be released.
    }
    return { kind: isCancelled ? "unfinished" : "failure", failure };
  }

  /** Returns the outcome of a release. `stated` is missing if the program has not said how its work ended. */
  #decideOutcome(stated?: Outcome): Outcome {
    if (this.#phase !== "held") return { kind: "never delivered" };
    if (!this.#loss) return stated ?? this.#unclaimed();
    const isUnclaimed = !stated || stated.kind === "success";
    if (this.#isOnlyClosed && isUnclaimed) return this.#unclaimed();
    const ofLoss = this.#fields.keep_on_failure ? failureText(String(this.#loss)) : undefined;
    return { kind: "unfinished", failure: stated?.failure ?? ofLoss };
  }

  /** Returns the outcome of a release without a claim of success, and warns if that is a failure. */
  #unclaimed(): Outcome {
    const needsOutcome = this.#fields.until_success || this.#fields.keep_on_failure;
    if (!needsOutcome) return { kind: "unfinished" };
    const advice = "call lock.succeed() when the work has succeeded";
    process.emitWarning(`lockd: ${this.names} was ${UNCLAIMED}, which counts as a failure; ${advice}`);
    return { kind: "failure", failure: UNCLAIMED };
  }

  /** A timeout does not count, because it may be meant for the waiting alone. */
  get #isCancelled(): boolean {
    return Boolean(this.callerSignal?.aborted) && !isTimeout(this.callerSignal?.reason);
  }

  get #hasReleaseBegun(): boolean {
    return this.#phase === "releasing" || this.#phase === "done";
  }

  /** Notes that a block works under the lock, and will release it. */
  enterBlock(): void {
    this.#block ??= new Promise((resolve) => {
      this.#onBlockLeft = resolve;
    });
  }

  /** It is set while a block runs, and resolves when the release begins. */
  get runningBlock(): Promise<void> | undefined {
    return this.#phase === "held" ? this.#block : undefined;
  }

  get loss(): LockLost | undefined {
    return this.#loss;
  }

  /** waitEnd is the end of the request's wait by the clock `now`. After a failure, call `end`. */
  async acquire(fields: Json, waitEnd: number, deadline: Deadline, cancel: Cancellation): Promise<void> {
    const signal = new Cancellation();
    cancel.onAbort((reason) => signal.abort(reason));
    this.#stopped.onAbort((loss) => signal.abort(loss));
    this.#session.hasLease();
    signal.throwIfAborted();
    const body = { open: this.#session.toOpen, ...this.#names, ...fields };
    const answer = await this.#ask(body, waitEnd, deadline, signal);
    this.#session.toOpen = undefined;
    if (this.stopError) throw this.stopError;
    this.#fields = fields;
    this.#hold(answer);
  }

  /** Sends an acquire, and repeats it until it is granted or refused. */
  async #ask(fields: Json, waitEnd: number, deadline: Deadline, signal: Cancellation): Promise<Json> {
    const body = { run_id: this.runId, ...this.#session.nextFence(), ...fields };
    const pollUntil = fields.wait ? waitEnd + WAIT_SLACK_MS : undefined;
    const send = async (body: Json, pollUntil?: number, isPoll?: boolean): Promise<Json> => {
      const options = { signal, deadline, pollUntil, isPoll };
      return (await this.#cluster.call("POST", this.#path + "/acquire", body, options)).body;
    };
    let answer = await send(body, pollUntil);
    while (answer.result === "queued") {
      await sleep(20); // a node that shuts down answers at once
      if (now() >= waitEnd + WAIT_SLACK_MS) {
        this.mayReuse = false; // the first request may stay queued
        // A try gets the refusal that the cluster is late with, or a grant that has just been made.
        return send({ ...body, wait: undefined, latest: undefined, seq: this.#session.nextSeq() });
      }
      answer = await send(body, pollUntil, true);
    }
    return answer;
  }

  #hold(answer: Json): void {
    this.#phase = "held";
    for (const grant of answer.locks ?? [answer]) {
      this.tokens.set(grant.ref ?? grant.key, grant.token);
      this.slots.set(grant.ref ?? grant.key, grant.slot ?? 0);
      this.labelsOf.set(grant.ref ?? grant.key, grant.labels ?? {});
      if (grant.ref) this.refs.push(grant.ref);
      this.previous ??= grant.previous;
      this.previousFailure ??= grant.previous_failure;
    }
    [this.slot] = this.slots.values();
    this.#unwatch = watchLock(this.#cluster, this.#session.id, this);
  }

  async upgrade({ waitMs = Infinity, signal }: UpgradeOptions): Promise<void> {
    if (this.stopError) throw this.stopError;
    if (this.#upgrading) throw new LockdError("another upgrade of this lock is in progress");
    this.mayReuse = false; // only closing the session frees a hold whose token is unknown
    const cancel = new Cancellation();
    const stopForwarding = signal ? forwardAbort(signal, cancel) : undefined;
    const stopListening = this.#stopped.onAbort(() => cancel.abort(this.stopError));
    const attempt = this.#tryUpgrade(waitMs, cancel);
    const upgrading = attempt.catch(() => this.#withdrawUpgrade()).then(() => {
      this.#upgrading = undefined;
    });
    this.#upgrading = upgrading;
    await Promise.allSettled([attempt]);
    stopForwarding?.();
    stopListening();
    await waitAtMost(WITHDRAW_WAIT_MS, upgrading);
    if (this.stopError) throw this.stopError; // it says more than the result of the request
    return attempt;
  }

  async #tryUpgrade(waitMs: number, signal: Cancellation): Promise<void> {
    const deadline = new Deadline(this.#timeoutMs, waitMs);
    const { scope } = this.#names.refs?.[0] ?? this.#names;
    const refs = [...this.tokens.keys()].map((ref) => ({ ref, scope }));
    // A strengthened hold gets these anew.
    const { reason, through, also_through, outer_run_id }: Json = { ...this.#names, ...this.#fields };
    const fields = { refs, reason, through, also_through, outer_run_id, wait: duration(Math.min(waitMs, MAX_WAIT_MS)) };
    const answer = await this.#ask(fields, now() + waitMs, deadline, signal);
    await this.#acceptTokens(answer.locks, { deadline, signal });
  }

  /** It never rejects. */
  async #withdrawUpgrade(): Promise<void> {
    const options = { deadline: new Deadline(this.#session.ttlMs) }; // a longer outage costs the lock anyway
    const [ref] = this.tokens.keys();
    const body = { ref, run_id: this.runId, withdraw: true, ...this.#session.nextFence() };
    try {
      await this.#cluster.call("POST", "/v1/locks/release", body, options).catch((error) => {
        if (!isRefused(error, "not_held")) throw error;
      });
      const holds = await readRun(this.#cluster, this.runId, options); // the grant may have come first
      await this.#acceptTokens(holds.filter((hold) => hold.session === this.#session.id), options);
    } catch (error) {
      this.lose(`the result of an upgrade is unknown: ${(error as Error).message}`);
    }
  }

  /** Asks for losses first, because the cluster also grants an upgrade whose shared hold is gone. */
  async #acceptTokens(holds: Json[], options: CallOptions): Promise<void> {
    const path = `/v1/sessions/${this.#session.id}/keepalive`;
    const { body } = await this.#cluster.call("POST", path, undefined, { ...options, isCommand: false });
    if (body.lost) return this.lose();
    for (const { ref, token } of holds) this.tokens.set(ref, token);
  }

  /** It does nothing once the release has begun, whose answer tells whether the lock was held. */
  lose(why?: string): void {
    this.#session.hasLease(); // a pause of this process is the better explanation
    if (!this.#hasReleaseBegun) this.#noteLoss(why);
  }

  /** Tells the work to stop because the client is closed. The lock stays held until its release. */
  noteClose(): void {
    this.#session.hasLease();
    if (this.#hasReleaseBegun || this.#loss) return;
    this.#isOnlyClosed = true;
    this.#stopWork("its client was closed");
  }

  #noteLoss(why = "it was broken or released elsewhere, or its session has ended"): void {
    this.#isOnlyClosed = false;
    this.#stopWork(why);
  }

  #stopWork(why: string): void {
    this.#loss ??= new LockLost(`${this.names || "the place in the queue"} is lost: ${why}`);
    this.#stopped.abort(this.#loss);
  }

  /**
   * Begins the release, unless it has begun. Without `stated`, the release is unclaimed. Only the release of a held
   * lock keeps the process alive.
   */
  end(stated?: Outcome): Promise<void> {
    this.#session.hasLease();
    if (this.#hasReleaseBegun) return this.#ended;
    const wasHeld = this.#phase === "held";
    const outcome = this.#decideOutcome(stated);
    this.#outcome = outcome;
    this.#phase = "releasing";
    this.#ended = new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, RELEASE_WAIT_MS);
      if (!wasHeld) timer.unref();
      // A caller whose acquire has failed or was aborted does not wait longer.
      const onProgress = wasHeld ? () => void timer.refresh() : undefined;
      void this.#giveBack(outcome, onProgress).then(() => {
        this.#phase = "done";
        clearTimeout(timer);
        resolve();
      });
    }).then(() => {
      if (outcome.kind === "success") this.#warnIfUnconfirmed();
      this.#onEnd(this);
    });
    dropped.unregister(this);
    this.#unwatch?.();
    this.#onBlockLeft?.();
    this.#stopped.abort(undefined);
    return this.#ended;
  }

  #warnIfUnconfirmed(): void {
    if (!this.#fields.until_success || this.#phase === "done" || this.#loss) return;
    const consequence = "the release continues in the background, and the job may run again";
    process.emitWarning(`lockd: the cluster has not confirmed the success of ${this.names}; ${consequence}`);
  }

  /** Releases the lock, and closes its session or leaves that to the next lock. It never rejects. */
  async #giveBack(outcome: Outcome, onProgress?: () => void): Promise<void> {
    if (this.#upgrading) await this.#upgrading; // the release needs the final tokens
    const keepsSession = this.mayReuse && !this.#loss;
    let isHandedOn = false;
    try {
      if (outcome.kind !== "never delivered") {
        const options = { onProgress, deadline: new Deadline(this.#timeoutMs) };
        const body = { ...this.#releaseBody(outcome), close: !keepsSession || undefined };
        const result = await inForeground(sendRelease(this.#cluster, this.#path + "/release", body, options));
        if (result.isLost) this.#noteLoss();
        if (result.refusal) {
          const refused = `the cluster has refused the release of ${this.names}`;
          process.emitWarning(`lockd: ${refused}, so its outcome is not recorded: ${result.refusal.message}`);
        }
        const isClean = !result.isLost && !result.refusal;
        if (isClean) this.#idle.noteRelease();
        isHandedOn = isClean && keepsSession;
        if (result.isSessionGone || isHandedOn) return;
        onProgress?.();
      }
      this.#session.stopRenewing();
      await closeSession(this.#cluster, this.#session.id, { onProgress });
    } catch (error) {
      if (error instanceof Refused) return;
      const { message } = error as Error;
      process.emitWarning(`lockd: run ${this.runId} has not released its lock, which will expire: ${message}`);
    } finally {
      if (isHandedOn) this.#idle.put(this.#session);
      else this.#session.stopRenewing();
    }
  }

  #releaseBody({ kind, failure }: Outcome): Json {
    const gives = [...this.tokens].map(([ref, token]) => ("key" in this.#names ? { key: ref, token } : { ref, token }));
    return {
      run_id: this.runId,
      session: this.#session.id,
      seq: this.#session.nextSeq(),
      success: kind === "success" ? true : undefined,
      failure,
      unfinished: kind === "unfinished" ? true : undefined,
      ...(gives.length === 1 ? gives[0] : { refs: gives }),
    };
  }
}

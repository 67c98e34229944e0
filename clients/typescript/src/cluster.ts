// Gets a request to a node that answers it.
import { X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { Attempt, type Request } from "./attempt.js";
import type { Cancellation } from "./cancellation.js";
import { Choice } from "./choice.js";
import { awake, measureStalls, now, whenDue } from "./clock.js";
import { isOutOfFiles, type Pool, type StartRequest, startRequest } from "./connections.js";
import { Deadline, PROBE_EVERY_MS, PROBE_MS } from "./deadline.js";
import { isRefused, LockdError, Refused, Unavailable } from "./errors.js";
import type { Json } from "./json.js";
import { lanesOf, withoutLane } from "./lanes.js";
import { ATTEMPT_MS } from "./limits.js";
import { prefetch } from "./lookups.js";
import { pace } from "./pacing.js";
import { isLoopback } from "./proxy.js";
import type { Race } from "./race.js";
import type { Stream } from "./stream.js";
import { readText } from "./text.js";
import { clearTimeout, monotonic, setTimeout, sleepInBackground } from "./timers.js";
import { Transport } from "./transport.js";

const LOCAL_CLUSTER = ["http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"];
/** How long a node may hold back its answer to a waiting request. */
const POLL_MS = 5000;
/** How long calls share the result of a probe. */
const PROBE_SHARED_MS = 200;
/** How many different configurations the process remembers. */
const MAX_CLUSTERS = 64;
/** The shortest time between two questions for the voters. */
const LEARN_EVERY_MS = 4000;
/** The shortest time between two checks for names that are due for a lookup. */
const PREFETCH_EVERY_MS = 4000;
/** For finding out whether an address is a proxy. */
const PROXY_TIMEOUT_MS = 1000;
const MAX_LEARNED = 8;
/** The shortest time between two reads of the CA and the addresses from their files. */
const REREAD_MS = 1000;
/** The same for the API token, unless a node has refused it. */
const REREAD_TOKEN_MS = 100;
/** Matches an API token, a cluster key and a private key. */
/** Only proxies have paths. */
const NODE_URL = /^https:\/\/([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?$/i;
/** After these, another node or a later attempt may succeed. */
const RETRY_CODES = ["no_leader", "outcome_unknown", "shutting_down", "internal", "overloaded", "unauthenticated", "not_found", "method_not_allowed"];

export interface CallOptions {
  deadline?: Deadline;
  pool?: Pool;
  /** For an acquire that waits: until when, by the clock `now`, the node may hold back "queued". */
  pollUntil?: number;
  /** The request is queued already, so it does not make the client busy. */
  isPoll?: boolean;
  signal?: Cancellation;
  attemptMs?: number;
  /** For the keepalive of a lease: it takes the place of the attempts' timeouts. The caller ends it. */
  race?: Race;
  /** A command waits for disks, and so would a copy. It therefore stays with a node that answers probes. */
  isCommand?: boolean;
  /** Is called while that node knows a leader. */
  onProgress?: () => void;
  /** Is called after each failed attempt that the cluster may have applied. */
  onUnknownOutcome?: () => void;
}

export const duration = (ms = 0): string | undefined => (ms > 0 ? `${Math.ceil(ms)}ms` : undefined);

function readCredentials(source: string): Json {
  let why = "cut off or invalid"; // never the token
  try {
    const found = JSON.parse((source.trim().startsWith("{") ? source : readText(source)).trim());
    if (typeof found.token === "string") return found;
  } catch (error) {
    why = error instanceof LockdError ? error.message : ((error as NodeJS.ErrnoException).code ?? why);
  }
  throw new LockdError(
    `credentials (LOCKD_CREDENTIALS): ${why}; use the file that \`lockctl user add\` has written, or its content`);
}

/** Its error does not repeat a name that leads to no file, because that may be a secret. */
function readCA(path: string): string {
  let code;
  try {
    return readText(path);
  } catch (error) {
    if (error instanceof LockdError) throw error;
    code = (error as NodeJS.ErrnoException).code;
  }
  throw new LockdError(`LOCKD_CACERT: cannot open the file: ${code}`);
}

/** Reports whether the PEM text has only CAs that come from a cluster key. Only members can make their certificates. */
function isOwnAuthority(pem: unknown): boolean {
  const all = String(pem).match(/-----BEGIN [^]*?-----END [A-Z0-9 ]+-----/g);
  try {
    return all?.every((text) => new X509Certificate(text).subject.startsWith("CN=lockd client authority ")) ?? false;
  } catch {
    return false;
  }
}

/** Returns pem if it contains certificates, of which none is cut off or damaged. */
function checkCertificates(pem: string): string {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-*[^-]*(-----END CERTIFICATE-----)?/g) ?? [pem];
  blocks.forEach((block) => new X509Certificate(block));
  return pem;
}

/** The time in a lock's queue says nothing about the link. */
const wasQueued = (response: Json): boolean => "wait_left_ms" in response || "waited_ms" in response;

/** Returns the address with its host in lower case and without a final dot. Only a valid one appears in an error. */
function checkAddress(given: string, hasToken: boolean): string {
  if (given.includes("@")) {
    throw new LockdError("an address contains a user, a password or a token: put the token into the credentials");
  }
  if (!/^https?:\/\/[^?]*$/i.test(given) || !URL.canParse(given)) {
    throw new LockdError("an address is not a URL such as https://10.0.0.1:7410");
  }
  const address = given.replace(/^\w+:\/\/[^/:]*/, (start) => start.toLowerCase().replace(/\.$/, ""));
  if (hasToken && address.startsWith("http:") && !isLoopback(new URL(address).hostname)) {
    throw new LockdError(`anyone on the path to ${address} could read the token: use https://`);
  }
  return address.replace(/\/+$/, "");
}

function checkAddresses(addresses: string[], hasToken: boolean): string[] {
  return [...new Set(addresses.map((address) => checkAddress(address, hasToken)))];
}

function mayBeApplied(failure: unknown): boolean {
  if (failure instanceof Refused) return failure.problem.applied === "unknown";
  return (failure as NodeJS.ErrnoException).code !== "ECONNREFUSED";
}

/** A node's response, and a moment before the attempt that got it. */
interface Served {
  address: string;
  sent: number;
  body: Json;
}

type Health = "serves" | "leaderless" | "silent";

const clusters = new Map<string, Cluster>();

export class Cluster {
  readonly choice = new Choice();
  readonly #credentials?: string;
  readonly #caFile?: string;
  /** The addresses do not come from the credentials. */
  readonly #hasOwnAddresses: boolean;
  #ca?: string | Buffer;
  #readAt = monotonic();
  /** The latest probes, by node. Calls share them. */
  readonly #probes = new Map<string, Promise<Health>>();
  #token?: string;
  #tokenReadAt = monotonic();
  /** When the client may ask for the voters again, by the clock `now`. */
  #learnAt = Infinity;
  /** The version of the voters that the client has learned. */
  #votersVersion?: string;
  #prefetchAt = 0;
  #hasWarned = false;

  /** Clients with the same configuration share one Cluster, and with it streams and keepalives. */
  static of(addresses: string[] | undefined, credentials: string | undefined, env: NodeJS.ProcessEnv): Cluster {
    const fresh = new Cluster(addresses, credentials, env);
    const sources = [fresh.#credentials || "", fresh.#caFile || "", fresh.#hasOwnAddresses];
    const key = JSON.stringify([sources, fresh.choice.given, fresh.#token, fresh.#ca?.toString()]);
    if (!clusters.has(key)) clusters.set(key, fresh);
    if (clusters.size > MAX_CLUSTERS) clusters.delete([...clusters.keys()][0]);
    return clusters.get(key)!;
  }

  private constructor(addresses: string[] | undefined, credentials: string | undefined, env: NodeJS.ProcessEnv) {
    const { LOCKD_ADDR, LOCKD_CACERT, LOCKD_CREDENTIALS } = env;
    this.#credentials = credentials || LOCKD_CREDENTIALS;
    const found = this.#credentials ? readCredentials(this.#credentials) : {};
    this.#token = found.token;
    // A Buffer, because Node would take an empty string for its own authorities.
    this.#ca = LOCKD_CACERT ? Buffer.from(readCA(LOCKD_CACERT)) : found.ca;
    this.#caFile = LOCKD_CACERT;
    const own = addresses?.length ? addresses : LOCKD_ADDR?.match(/[^,\s]+/g);
    this.#hasOwnAddresses = Boolean(own);
    const listed = [own, found.addresses, LOCAL_CLUSTER].find((list) => list?.length);
    this.#setGiven(checkAddresses(listed, Boolean(this.#token)));
  }

  /** The learned nodes stay only if the addresses are the same, and the CA still allows them. */
  #setGiven(given: string[]): void {
    // TLS must keep the token from every host that the cluster's own CA does not vouch for.
    const mayLearn = isOwnAuthority(this.#ca) && given.every((url) => NODE_URL.test(url));
    if (!mayLearn || given.join() !== this.choice.given.join()) {
      this.choice.all = given;
      this.choice.voters = [];
      this.#votersVersion = undefined;
    }
    this.choice.given = given;
    this.#learnAt = mayLearn ? 0 : Infinity;
  }

  /** Rereads the files if the API token was read maxAgeMs ago or earlier. */
  #refresh(maxAgeMs = REREAD_TOKEN_MS): void {
    if (monotonic() - this.#tokenReadAt < maxAgeMs) return;
    this.#tokenReadAt = monotonic();
    const former = this.#token;
    try {
      this.#reread();
    } catch {
      // A file is missing or damaged, as while it is being replaced.
    }
    if (this.#token !== former) this.#transport.retireToken();
  }

  /** Takes the token from its file, and the CA and the addresses if that is due. It throws for a damaged file. */
  #reread(): void {
    const found = this.#credentials ? readCredentials(this.#credentials) : {};
    this.#token = found.token;
    if (monotonic() - this.#readAt < REREAD_MS) return;
    this.#readAt = monotonic();
    const hasAddresses = !this.#hasOwnAddresses && found.addresses?.length;
    const given = hasAddresses ? checkAddresses(found.addresses, Boolean(this.#token)) : this.choice.given;
    // A pipe could block.
    const ca = this.#caFile ? statSync(this.#caFile).isFile() && readText(this.#caFile) : found.ca;
    const hasNewCA = Boolean(ca) && ca !== this.#ca?.toString();
    if (hasNewCA) this.#ca = checkCertificates(ca);
    if (hasNewCA || given.join() !== this.choice.given.join()) this.#setGiven(given);
  }

  /** Returns all nodes. Each address of a host counts as one, so that one that hangs is avoided like any other. */
  #nodes(): string[] {
    this.choice.all = [...this.choice.all, ...this.choice.given.flatMap(lanesOf)];
    return this.choice.all;
  }

  readonly #request: StartRequest = (method, url, headers, pool = "commands") => {
    if (this.#token) headers = { ...headers, Authorization: `Bearer ${this.#token}` };
    return startRequest(pool, url, { method, headers, ca: this.#ca });
  };

  readonly #transport = new Transport(this.#request);

  /** Opens a stream that carries no other caller's requests. A slow handshake goes on while isWanted returns true. */
  openStream(address: string, isWanted: () => boolean): Promise<Stream> {
    this.#refresh();
    return this.#transport.openStream(address, isWanted);
  }

  /** Sends the same request to one node after the other. `sent` is a moment before the attempt that was answered. */
  async call(
    method: string, path: string, body?: Json, options: CallOptions = {},
  ): Promise<{ body: Json; sent: number }> {
    const stopMeasuring = measureStalls();
    const { deadline = new Deadline(), pool = "commands", isPoll } = options;
    const isCounted = pool === "commands" && !isPoll;
    const began = monotonic();
    try {
      if (isCounted) this.choice.noteRequest();
      const answer = await this.#retry({ method, path, body, pool }, deadline, options);
      if (isCounted && !wasQueued(answer.body)) this.choice.noteResponse(began);
      return answer;
    } catch (error) {
      if (isCounted && error instanceof Refused && !wasQueued(error.problem)) this.choice.noteResponse(began);
      throw error;
    } finally {
      stopMeasuring();
    }
  }

  async #retry(request: Request, deadline: Deadline, options: CallOptions): Promise<{ body: Json; sent: number }> {
    const { signal, attemptMs = ATTEMPT_MS, pollUntil, race } = options;
    const failures = new Map<string, NodeJS.ErrnoException>();
    const tried = new Set<string>();
    const isPaced = request.pool === "commands";
    const count = (code: RegExp) => [...failures.values()].filter((failure) => code.test(failure.code ?? "")).length;
    for (let attempts = 1; ; attempts++) {
      if (isPaced) await pace();
      signal?.throwIfAborted();
      this.#refresh();
      const token = this.#token;
      const aside = race?.aside();
      const address = aside ?? this.choice.pick(tried, request.pool === "commands" ? this.#transport.leader : "");
      let nodes = this.choice.all.length;
      const sent = now();
      // After a failure, a prompt "queued" shows that the outage is over.
      const pollMs = pollUntil && (attempts > 1 ? 0 : Math.max(Math.min(pollUntil - sent, POLL_MS), 0));
      try {
        const timeoutMs = attemptMs * (attempts > nodes ? 2 : 1);
        const dialMs = this.choice.dialMs(attempts);
        const won = race ? await this.#run(race, new Attempt(address, request), sent, Boolean(aside)) : {
          address, sent,
          body: await this.#attempt(address, { pollMs, dialMs, ...request }, timeoutMs, deadline, options),
        };
        if (!won) {
          if (!aside && tried.add(address).size >= this.#nodes().length) tried.clear();
          continue;
        }
        deadline.noteAnswer();
        this.choice.noteAnswer();
        const knowsVoters = this.#votersVersion && won.body.voters_version === this.#votersVersion;
        if (!knowsVoters && now() >= this.#learnAt) void this.#learnFrom(won.address);
        if (sent >= this.#prefetchAt) this.#prefetch();
        if (isPaced) await pace(); // a stream delivers many answers at once
        return { body: won.body, sent: won.sent };
      } catch (error) {
        signal?.throwIfAborted();
        if (mayBeApplied(error)) options.onUnknownOutcome?.();
        const isTokenRefused = isRefused(error, "unauthenticated");
        if (isTokenRefused) this.#refresh(0);
        const mayNeedNewToken = isTokenRefused || !(error instanceof Refused);
        if (mayNeedNewToken && token !== this.#token && deadline.allowsRetry()) {
          failures.clear();
          continue;
        }
        failures.set(address, error as Error);
        nodes = this.#nodes().length;
        if (error instanceof Refused) {
          const isWrongHost = error.code === "forbidden" && !error.problem.user;
          const mostRefuseToken = 2 * count(/^unauthenticated$/) > (this.choice.voters.length || nodes);
          if (!(isWrongHost || isRefused(error, ...RETRY_CODES)) || mostRefuseToken) throw error;
        }
        // A flood of the client's own requests must not drive its keepalives away from a good node.
        const isNodesFault = !isRefused(error, "overloaded") && !isOutOfFiles(error);
        if (isNodesFault) this.choice.noteFailure(address);
      }
      if (!aside && tried.add(address).size >= nodes) tried.clear();
      if (!deadline.allowsRetry() || count(/CERT|SIGNATURE/) === nodes) {
        throw new Unavailable(["no node is available", ...[...failures].map(([node, failure]) => `${withoutLane(node)}: ${failure.message || failure.code}`)].join("; "));
      }
      const pauseMs = (Math.min(20 * attempts, attemptMs / 2, 1000) * (1 + Math.random())) / 2;
      const leftMs = Math.max(deadline.cutOff() - awake(), 0);
      if (attempts >= nodes) await sleepInBackground(Math.min(pauseMs, leftMs));
    }
  }

  /** Adds an attempt to race. It returns the winner, if there is one, and the client then keeps its node. */
  async #run(race: Race, attempt: Attempt, sent: number, isAside: boolean): Promise<Served | undefined> {
    const won = await race.run({ attempt, sent }, isAside, (each) => this.#transport.send(each));
    if (!won) {
      this.#transport.silence.noteTimeout(attempt);
      return undefined;
    }
    for (const slower of won.overtaken) this.choice.noteFailure(slower.address);
    this.choice.keep(won.attempt.address);
    return { ...won, address: won.attempt.address };
  }

  /** Gives a node timeoutMs to answer, and more for a command while the node answers probes. */
  async #attempt(
    address: string, request: Request, timeoutMs: number, deadline: Deadline, options: CallOptions,
  ): Promise<Json> {
    const { signal, isCommand = true, onProgress } = options;
    const attempt = new Attempt(address, request);
    const abort = () => attempt.abort(new Error("no answer"));
    const answerDue = attempt.startedAt + (request.pollMs ?? 0);
    let [end, isOver, othersServe] = [attempt.startedAt + timeoutMs, false, false];
    let former: Health = "serves";
    const noteLeader = () => deadline.noteLeader(awake() < answerDue);
    const probe = async () => {
      const found = await this.#probe(address);
      if (found === "serves") {
        noteLeader();
        onProgress?.();
      } else if (found === "leaderless" && othersServe) {
        abort();
      } else if (found === "silent" || former !== "serves") {
        // The cluster may be well, and this node alone cut off. A single probe may just have met an election.
        this.#nodes().filter((other) => other !== address).forEach(async (other) => {
          if ((await this.#probe(other)) !== "serves") return;
          othersServe = true;
          noteLeader();
        });
      }
      former = found;
      if (isOver) return;
      if (found === "serves" || (found === "leaderless" && !othersServe)) {
        end = Math.max(end, Math.min(awake() + ATTEMPT_MS, this.#transport.silence.waitLimit(attempt)));
      }
      prober?.refresh();
    };
    const prober = isCommand ? setTimeout(probe, PROBE_EVERY_MS).unref() : undefined;
    const stopTimer = whenDue(() => Math.min(end, deadline.cutOff()), () => {
      if (awake() >= end) this.#transport.silence.noteTimeout(attempt);
      abort();
    });
    const stopListening = signal?.onAbort(abort);
    try {
      return await this.#transport.send(attempt);
    } finally {
      isOver = true;
      clearTimeout(prober);
      stopTimer();
      stopListening?.();
    }
  }

  #prefetch(): void {
    this.#prefetchAt = now() + PREFETCH_EVERY_MS;
    void prefetch(this.choice.all);
  }

  /** Replaces the learned nodes with the voters that a node names. If it does not tell, they stay. */
  async #learnFrom(address: string): Promise<void> {
    this.#learnAt = now() + LEARN_EVERY_MS;
    const got = await this.#askForVoters(address, ATTEMPT_MS);
    if (!got) return;
    const given = this.choice.given.map((url) => url.toLowerCase());
    const others = given.filter((url) => !got.voters.includes(url));
    const suspects = got.isProxy || got.voters.every((url) => given.includes(url)) ? [] : others;
    const answers = await Promise.all(suspects.map((url) => this.#askForVoters(url, PROXY_TIMEOUT_MS)));
    if (this.#learnAt === Infinity) return; // the CA has changed meanwhile
    const voters = [got, ...answers].some((answer) => answer?.isProxy) ? [] : got.voters;
    const learned = voters.filter((url) => !given.includes(url));
    this.choice.all = [...this.choice.given, ...learned, ...this.choice.given.flatMap(lanesOf)];
    this.choice.voters = voters;
    this.#votersVersion = got.version;
    this.#prefetch();
    if (others.length > 0 && 2 * (voters.length - learned.length) < voters.length && !this.#hasWarned) {
      this.#hasWarned = true;
      process.emitWarning(`lockd: the given addresses reach too few voters; before the next start, use ${voters}`);
    }
  }

  /** A failure does not count against the node. */
  async #askForVoters(
    address: string, timeoutMs: number,
  ): Promise<{ isProxy: boolean; voters: string[]; version?: string } | undefined> {
    try {
      const got = await this.#get(address, "/v1/voters", timeoutMs);
      const urls = new Set<string>(got.client_urls.map((url: string) => url.toLowerCase()));
      const voters = [...urls].filter((url) => NODE_URL.test(url) && URL.canParse(url)).slice(0, MAX_LEARNED);
      return { isProxy: got.self.toLowerCase() !== withoutLane(address).toLowerCase(), voters, version: got.version };
    } catch {
      return undefined;
    }
  }

  /** It does not ask for /livez, which a proxy may pass although it delivers nothing else. */
  #probe(address: string): Promise<Health> {
    const probe = this.#probes.get(address) ?? this.#get(address, "/v1/leader", PROBE_MS)
      .then(() => "serves" as const, (error) => (error instanceof Refused ? "leaderless" : "silent"))
      .finally(() => setTimeout(() => this.#probes.delete(address), PROBE_SHARED_MS).unref());
    this.#probes.set(address, probe);
    return probe;
  }

  #get(address: string, path: string, timeoutMs: number): Promise<Json> {
    this.#refresh(); // while all calls wait, their probes notice a new token
    const request: Request = { method: "GET", path, pool: "probes" };
    return this.#attempt(address, request, timeoutMs, new Deadline(), { isCommand: false });
  }
}

// Gets a request to a node that answers it.
import { X509Certificate } from "node:crypto";
import http from "node:http";
import https from "node:https";
import { uptime } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { isRefused, LockdError, Refused, Unavailable } from "./errors.js";
import { readText } from "./text.js";

const LOCAL_CLUSTER = ["http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"];
/** For one node to answer; twice as long once all have been tried. */
export const ATTEMPT_MS = 2500;
/** For a node that answers probes to answer a command. It gives up after 25 s. */
const COMMAND_MS = 30_000;
/** How long before the end of an attempt its node is probed. */
const PROBE_MS = 1500;
/** The default of ClientOptions.timeoutMs, and how long it can be extended. Nodes exit after such a stall. */
const [TIMEOUT_MS, MAX_STALL_MS] = [30_000, 300_000];
/** How long a leader that has failed is asked only after the others. */
const AVOID_MS = 10_000;
/** The shortest time between two questions for the voters. */
const LEARN_EVERY_MS = 4000;
/** For finding out whether an address is a proxy. */
const PROXY_TIMEOUT_MS = 1000;
const MAX_LEARNED = 8;
/** Only proxies have paths. */
const NODE_URL = /^https:\/\/([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?$/i;
const MAX_ANSWER_LENGTH = 8 << 20;
/** After these, another node or a later attempt may succeed. */
const RETRY_CODES = ["no_leader", "outcome_unknown", "shutting_down", "internal", "overloaded", "unauthenticated", "not_found", "method_not_allowed"];

export type Json = Record<string, any>;

interface CallOptions {
  signal?: AbortSignal;
  attemptMs?: number;
  /** A command waits for disks, and so would a copy. It therefore stays with a node that answers probes. */
  isCommand?: boolean;
  /** Is called while that node knows a leader. */
  onProgress?: () => void;
}

/** Reads a monotonic clock, in ms, that also runs while the machine is suspended (rule 8). */
export const now = (): number => (process.platform === "linux" ? uptime() * 1000 : performance.now());

export const duration = (ms = 0): string | undefined => (ms > 0 ? `${Math.ceil(ms)}ms` : undefined);

function readCredentials(source: string): Json {
  let why = "cut off or something else"; // never the token
  try {
    const found = JSON.parse((source.trim().startsWith("{") ? source : readText(source)).trim());
    if (typeof found.token === "string") return found;
  } catch (error) {
    why = error instanceof LockdError ? error.message : ((error as NodeJS.ErrnoException).code ?? why);
  }
  throw new LockdError(`credentials: ${why}; use the file that \`lockctl user add\` has written, or its content`);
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

/**
 * Calls onTimeout after timeoutMs, unless the returned function is called first. Shortly before, it calls
 * extend, which may return a later time by the clock `now`.
 */
function startTimer(onTimeout: () => void, timeoutMs: number, extend?: () => Promise<number>): () => void {
  let [end, isStopped] = [now() + timeoutMs, false];
  let timer = setTimeout(onTimeout, timeoutMs);
  let asker: NodeJS.Timeout | undefined;
  const askLater = () => {
    asker = setTimeout(async () => {
      const later = await extend!();
      if (isStopped) return;
      if (later > end) {
        clearTimeout(timer);
        [end, timer] = [later, setTimeout(onTimeout, later - now())];
      }
      askLater();
    }, Math.max(end - now() - PROBE_MS, PROBE_MS / 6));
  };
  if (extend) askLater();
  return () => {
    isStopped = true;
    clearTimeout(timer);
    clearTimeout(asker);
  };
}

export class Cluster {
  readonly #credentials?: string;
  readonly #timeoutMs?: number;
  /** The probes that are under way, by node. Calls share them. */
  readonly #probes = new Map<string, Promise<"serves" | "leaderless" | "silent">>();
  #failedAt = new Map<string, number>();
  readonly #plain = new http.Agent({ keepAlive: true });
  readonly #tls: https.Agent;
  #token?: string;
  #leader = "";
  /** The other keys of #failedAt were learned. */
  readonly #given: string[];
  /** When the client may ask for the voters again, by the clock `now`. */
  #learnAt = Infinity;
  #voters = 0;
  #hasWarned = false;

  constructor(addresses: string[] | undefined, credentials: string | undefined, timeoutMs?: number) {
    const { LOCKD_ADDR, LOCKD_CACERT, LOCKD_CREDENTIALS } = process.env;
    this.#timeoutMs = timeoutMs;
    this.#credentials = credentials || LOCKD_CREDENTIALS;
    const found = this.#credentials ? readCredentials(this.#credentials) : {};
    this.#token = found.token;
    // A Buffer, because Node would take an empty string for its own authorities.
    const ca = LOCKD_CACERT ? Buffer.from(readText(LOCKD_CACERT)) : found.ca;
    this.#tls = new https.Agent({ keepAlive: true, ca });
    for (const address of [addresses, LOCKD_ADDR?.match(/[^,\s]+/g), found.addresses, LOCAL_CLUSTER].find((list) => list?.length)) {
      if (!/^https?:\/\//.test(address) || !URL.canParse(address)) {
        throw new LockdError(`the address ${address} is not a URL such as https://10.0.0.1:7410`);
      }
      if (this.#token && address.startsWith("http:") && !/^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(address).hostname)) {
        throw new LockdError(`everybody on the way to ${address} could read the token: use https://`);
      }
      this.#failedAt.set(address.replace(/\/+$/, ""), -AVOID_MS);
    }
    this.#given = [...this.#failedAt.keys()];
    // TLS must keep the token from every host that the cluster's own CA does not vouch for.
    if (isOwnAuthority(this.#tls.options.ca) && this.#given.every((url) => NODE_URL.test(url))) this.#learnAt = 0;
  }

  /** Returns the leader, or else the node whose last failure is the oldest. */
  pick(): string {
    const [best] = [...this.#failedAt].reduce((best, node) => (node[1] < best[1] ? node : best));
    // A learned leader is followed only after the given nodes have failed.
    const follows = this.#given.includes(this.#leader) || !this.#given.includes(best);
    const isWell = performance.now() - (this.#failedAt.get(this.#leader) ?? Infinity) >= AVOID_MS;
    return follows && isWell ? this.#leader : best;
  }

  request(method: string, url: string, headers: Record<string, string>): http.ClientRequest {
    try {
      if (this.#credentials) this.#token = readCredentials(this.#credentials).token;
    } catch {
      // The file is being replaced.
    }
    if (this.#token) headers = { ...headers, Authorization: `Bearer ${this.#token}` };
    return url.startsWith("https:") ? https.request(url, { method, headers, agent: this.#tls }) : http.request(url, { method, headers, agent: this.#plain });
  }

  /** Sends the same bytes to one node after the other. `sent` is a moment before the attempt that was answered. */
  async call(
    method: string, path: string, body?: Json, options: CallOptions = {},
  ): Promise<{ body: Json; sent: number }> {
    const { signal, attemptMs = ATTEMPT_MS, isCommand = true, onProgress } = options;
    const data = JSON.stringify(body);
    const began = now();
    let deadline = began + (this.#timeoutMs ?? TIMEOUT_MS);
    const failures = new Map<string, NodeJS.ErrnoException>();
    const count = (code: RegExp) => [...failures.values()].filter((failure) => code.test(failure.code ?? "")).length;
    for (let attempts = 1; ; attempts++) {
      signal?.throwIfAborted();
      const [address, nodes] = [this.pick(), this.#failedAt.size];
      const sent = now();
      const extend = async () => {
        const found = await this.#probe(address);
        if (found === "serves") {
          onProgress?.();
          if (this.#timeoutMs === undefined) deadline = Math.min(now() + TIMEOUT_MS, began + MAX_STALL_MS);
        }
        return found === "silent" ? 0 : Math.min(now() + ATTEMPT_MS, sent + attemptMs + COMMAND_MS, deadline);
      };
      try {
        const timeoutMs = attemptMs * (attempts > nodes ? 2 : 1);
        const url = address + path;
        const answer = await this.#send(method, url, data, timeoutMs, signal, isCommand ? extend : undefined);
        if (now() >= this.#learnAt) void this.#learnFrom(address);
        return { body: answer, sent };
      } catch (error) {
        signal?.throwIfAborted();
        failures.set(address, error as Error);
        if (error instanceof Refused) {
          const isWrongHost = error.code === "forbidden" && !error.problem.user;
          const mostRefuseToken = 2 * count(/^unauthenticated$/) > (this.#voters || nodes);
          if (!(isWrongHost || isRefused(error, ...RETRY_CODES)) || mostRefuseToken) throw error;
        }
      }
      if (this.#failedAt.has(address)) this.#failedAt.set(address, performance.now()); // it may be forgotten by now
      if (now() >= deadline || count(/CERT|SIGNATURE/) === nodes) {
        throw new Unavailable(["no node serves", ...[...failures].map(([node, failure]) => `${node}: ${failure.message || failure.code}`)].join("; "));
      }
      if (attempts >= nodes) await sleep((Math.min(20 * attempts, attemptMs / 2, 1000) * (1 + Math.random())) / 2);
    }
  }

  /** Replaces the learned nodes with the voters that a node names. If it does not tell, they stay. */
  async #learnFrom(address: string): Promise<void> {
    this.#learnAt = now() + LEARN_EVERY_MS;
    const got = await this.#askForVoters(address, ATTEMPT_MS);
    if (!got) return;
    const given = this.#given.map((url) => url.toLowerCase());
    const others = given.filter((url) => !got.voters.includes(url));
    const suspects = got.isProxy || got.voters.every((url) => given.includes(url)) ? [] : others;
    const answers = await Promise.all(suspects.map((url) => this.#askForVoters(url, PROXY_TIMEOUT_MS)));
    const voters = [got, ...answers].some((answer) => answer?.isProxy) ? [] : got.voters;
    const learned = voters.filter((url) => !given.includes(url));
    // pick tries the voters first. The other addresses may be those of machines that are gone.
    const rank = (url: string) => (voters.includes(url.toLowerCase()) ? 0 : 1);
    const inOrder = [...this.#given, ...learned].sort((a, b) => rank(a) - rank(b));
    this.#failedAt = new Map(inOrder.map((url) => [url, this.#failedAt.get(url) ?? -AVOID_MS]));
    this.#voters = voters.length;
    if (others.length > 0 && 2 * (voters.length - learned.length) < voters.length && !this.#hasWarned) {
      this.#hasWarned = true;
      process.emitWarning(`lockd: the given addresses reach too few voters; before the next start, use ${voters}`);
    }
  }

  /** A failure does not count against the node. */
  async #askForVoters(address: string, timeoutMs: number): Promise<{ isProxy: boolean; voters: string[] } | undefined> {
    try {
      const got = await this.#send("GET", address + "/v1/voters", undefined, timeoutMs);
      const urls = new Set<string>(got.client_urls.map((url: string) => url.toLowerCase()));
      const voters = [...urls].filter((url) => NODE_URL.test(url) && URL.canParse(url)).slice(0, MAX_LEARNED);
      return { isProxy: got.self.toLowerCase() !== address.toLowerCase(), voters };
    } catch {
      return undefined;
    }
  }

  /** It does not ask for /livez, which a proxy may pass although it delivers nothing else. */
  #probe(address: string) {
    const probe = this.#probes.get(address) ?? this.#send("GET", address + "/v1/leader", undefined, PROBE_MS)
      .then(() => "serves" as const, (error) => (error instanceof Refused ? "leaderless" : "silent"))
      .finally(() => this.#probes.delete(address));
    this.#probes.set(address, probe);
    return probe;
  }

  async #send(
    method: string, url: string, data: string | undefined, timeoutMs: number,
    signal?: AbortSignal, extend?: () => Promise<number>,
  ): Promise<Json> {
    const request = this.request(method, url, { "Content-Type": "application/json" });
    const abort = () => request.destroy(new Error("no answer"));
    const stopTimer = startTimer(abort, timeoutMs, extend);
    signal?.addEventListener("abort", abort);
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => request.on("response", resolve).on("error", reject).end(data));
      if (!response.headers["lockd-node"]) {
        response.destroy();
        throw new Error(`status ${response.statusCode} from something that is not lockd`);
      }
      let text = "";
      for await (const part of response.setEncoding("utf8")) {
        if ((text += part).length > MAX_ANSWER_LENGTH) break;
      }
      this.#leader = String(response.headers["lockd-leader"] ?? "");
      if (response.statusCode! >= 300) throw new Refused(JSON.parse(text));
      return JSON.parse(text);
    } finally {
      stopTimer();
      signal?.removeEventListener("abort", abort);
    }
  }
}

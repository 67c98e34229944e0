// Gets a request to a node that answers it.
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
  readonly #failedAt = new Map<string, number>();
  readonly #plain = new http.Agent({ keepAlive: true });
  readonly #tls: https.Agent;
  #token?: string;
  #leader = "";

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
  }

  /** Returns the leader, or else the node whose last failure is the oldest. */
  pick(): string {
    if (performance.now() - (this.#failedAt.get(this.#leader) ?? Infinity) >= AVOID_MS) return this.#leader;
    return [...this.#failedAt].reduce((best, node) => (node[1] < best[1] ? node : best))[0];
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
    const nodes = this.#failedAt.size;
    const failures = new Map<string, NodeJS.ErrnoException>();
    const count = (code: RegExp) => [...failures.values()].filter((failure) => code.test(failure.code ?? "")).length;
    for (let attempts = 1; ; attempts++) {
      signal?.throwIfAborted();
      const address = this.pick();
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
        return { body: await this.#send(method, url, data, timeoutMs, signal, isCommand ? extend : undefined), sent };
      } catch (error) {
        signal?.throwIfAborted();
        failures.set(address, error as Error);
        if (error instanceof Refused) {
          const isWrongHost = error.code === "forbidden" && !error.problem.user;
          if (!(isWrongHost || isRefused(error, ...RETRY_CODES)) || 2 * count(/^unauthenticated$/) > nodes) throw error;
        }
      }
      this.#failedAt.set(address, performance.now());
      if (now() >= deadline || count(/CERT|SIGNATURE/) === nodes) {
        throw new Unavailable(["no node serves", ...[...failures].map(([node, failure]) => `${node}: ${failure.message || failure.code}`)].join("; "));
      }
      if (attempts >= nodes) await sleep((Math.min(20 * attempts, attemptMs / 2, 1000) * (1 + Math.random())) / 2);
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

// The connections of the process. All clients share them, so a client that is dropped leaks none.
import { closeSync, openSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { isIP, type Socket } from "node:net";
import { devNull } from "node:os";
import { laneOf, lookup, withoutLane } from "./lanes.js";
import { resolveHost } from "./lookups.js";
import { type Proxy, proxyFor, useTunnels } from "./proxy.js";
import { clearTimeout, setImmediate, setTimeout } from "./timers.js";

/** How many commands to one cluster get a connection each. More share a stream. */
export const MAX_COMMANDS = 32;
/** How many descriptors are set aside for keepalives. */
const SPARE_FILES = 3;
const IDLE_MS = 60_000;
/** How long a node may take to accept a connection before the proxy is tried, and how long that may take. */
const [DIRECT_MS, TRIAL_MS] = [250, 5000];

/** Requests of one pool never wait for those of another. "queue" stands in for a missing stream. */
export type Pool = "keepalives" | "probes" | "commands" | "queue" | "streams";

export type StartRequest =
  (method: string, url: string, headers: Record<string, string>, pool?: Pool) => http.ClientRequest;

const agents = new Map<string, http.Agent>();
const spares: number[] = [];
/** The nodes that only a proxy reaches. */
const proxied = new Set<string>();
/** The trials of a proxy that are under way, by node. */
const trials = new Map<string, Promise<boolean>>();
/** Why the last one has failed. */
const refusals = new Map<string, string>();

/**
 * Starts a request that does not keep the process alive. It goes directly, until a node has taken no connection
 * and the proxy has reached it. The request fails then, and its repeat takes the proxy.
 */
export function startRequest(pool: Pool, url: string, options: https.RequestOptions): http.ClientRequest {
  const [proxy, node] = [proxyFor(url), withoutLane(url).split(/\/v1\//)[0]];
  if (!proxy) return send(pool, url, options);
  const isProxied = proxied.has(node);
  const request = send(pool, url, options, isProxied ? proxy : undefined);
  let isConnected = false;
  request.on("socket", (socket) => {
    if (socket.connecting) socket.once("connect", () => (isConnected = true));
    else isConnected = !socket.destroyed;
  });
  if (isProxied) {
    const isStream = url.endsWith("/stream"); // a proxy may refuse only those
    request.on("response", ({ headers }) => isStream || headers["lockd-node"] || proxied.delete(node));
    return request.on("error", () => isConnected || proxied.delete(node));
  }
  const turn = async () => {
    if (!isConnected && (await reaches(proxy, node, options)) && !isConnected) {
      proxied.add(node);
      request.destroy(new Error(`it accepts no connections, so ${proxy.name} is used`));
    }
  };
  const timer = setTimeout(turn, DIRECT_MS).unref();
  return request.on("error", (error) => {
    clearTimeout(timer);
    void turn();
    if (!isConnected && refusals.has(node)) error.message += `, and through ${proxy.name}: ${refusals.get(node)}`;
  });
}

function reaches(proxy: Proxy, node: string, { ca }: https.RequestOptions): Promise<boolean> {
  const trial = trials.get(node) ?? new Promise<string>((resolve) => {
    const request = send("probes", node + "/v1/leader", { ca }, proxy);
    setTimeout(() => request.destroy(new Error("no answer")), TRIAL_MS).unref();
    request.on("response", (answer) => resolve(answer.resume().headers["lockd-node"] ? "" : `status ${answer.statusCode}`));
    request.on("error", (error) => resolve(error.message || "no connection")).end();
  }).then((refusal) => {
    trials.delete(node);
    if (refusal) refusals.set(node, refusal);
    else refusals.delete(node);
    return !refusal;
  });
  trials.set(node, trial);
  return trial;
}

function send(pool: Pool, url: string, options: https.RequestOptions, proxy?: Proxy): http.ClientRequest {
  const [isTLS, lane, target] = [url.startsWith("https:"), laneOf(url), withoutLane(url)];
  const [protocol, key] = [isTLS ? https : http, JSON.stringify([pool, isTLS, lane, proxy])];
  if (!agents.has(key)) {
    agents.set(key, new protocol.Agent({
      keepAlive: isTLS || !proxy, // some proxies close a connection without a word
      timeout: IDLE_MS,
      maxFreeSockets: MAX_COMMANDS,
      maxSockets: pool === "queue" ? MAX_COMMANDS : Infinity,
    }));
    if (proxy && isTLS) useTunnels(agents.get(key)!, proxy);
  }
  const relay = proxy && !isTLS && {
    hostname: proxy.host, port: proxy.port, path: target,
    headers: { ...options.headers, ...proxy.headers, Host: new URL(target).host },
  };
  const way = { agent: agents.get(key), lookup: lookup(lane), ...relay };
  // Trust an intermediate CA without its root, as the other clients do. Without a CA of the client's own, this option
  // would make Node.js ignore NODE_EXTRA_CA_CERTS.
  const trust = { allowPartialTrustChain: Boolean(options.ca) };
  return protocol.request(target, { ...options, ...way, ...trust }).on("socket", (socket) => socket.unref());
}

/** Closes a socket to url if the node neither accepts nor refuses it within ms. The lookup does not count. */
export function limitDial(socket: Socket, url: string, ms: number): void {
  if (!socket.connecting || proxyFor(url)) return;
  const check = () => {
    if (socket.connecting) socket.destroy(new Error("no answer"));
  };
  // If the event loop was blocked, it runs its timers before it notices the connection.
  const start = () => setTimeout(() => setImmediate(check), ms).unref();
  const host = new URL(url).hostname.replace(/[[\]]/g, "");
  if (isIP(host)) start();
  // This shares the socket's lookup. With a recent result, the socket has emitted "lookup" already.
  else resolveHost(host).then(start, () => {});
}

export function closeIdleConnections(matches: (socket: Socket, pool: Pool) => boolean = () => true): void {
  for (const [key, agent] of agents) {
    const [pool] = JSON.parse(key);
    for (const socket of Object.values(agent.freeSockets).flat()) {
      if (!socket || !matches(socket, pool)) continue;
      socket.destroy().emit("agentRemove"); // or the agent could hand it out before its "close" event
    }
  }
}

export function isOutOfFiles(error: unknown): boolean {
  const { code, errors } = error as { code?: string; errors?: unknown[] };
  return code === "EMFILE" || code === "ENFILE" || (errors?.some(isOutOfFiles) ?? false);
}

/** Sets descriptors aside, so that a keepalive can connect when the process has used up the others. */
export function reserveFiles(): void {
  try {
    while (spares.length < SPARE_FILES) spares.push(openSync(devNull, "r"));
  } catch {
    // None is free. The caller tries again later.
  }
}

/** Frees one of those descriptors, and reports whether there was one. */
export function freeSpareFile(): boolean {
  const spare = spares.pop();
  if (spare !== undefined) closeSync(spare);
  return spare !== undefined;
}

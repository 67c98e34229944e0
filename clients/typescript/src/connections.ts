// The connections of the process. All clients share them, so a client that is dropped leaks none.
import dns from "node:dns";
import { closeSync, openSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import type { LookupFunction } from "node:net";
import { devNull } from "node:os";

/** How many commands to one cluster get a connection each. More share a stream. */
export const MAX_COMMANDS = 32;
/** How many descriptors are set aside for keepalives. */
const SPARE_FILES = 3;
const IDLE_MS = 60_000;

/** Requests of one pool never wait for those of another. "queue" stands in for a missing stream. */
export type Pool = "keepalives" | "probes" | "commands" | "queue";

export type StartRequest =
  (method: string, url: string, headers: Record<string, string>, pool?: Pool) => http.ClientRequest;

const agents = new Map<string, http.Agent>();
const spares: number[] = [];
const resolved = new Map<string, [address: string | dns.LookupAddress[], family?: number]>();

/**
 * A lookup needs a free descriptor and a free thread of libuv's pool. With usesLast, the caller
 * gets the last result at once, and the lookup serves the next connection.
 */
function lookup(usesLast: boolean): LookupFunction {
  return (host, options, callback) => {
    const key = JSON.stringify([host, options.all, options.family]);
    const last = usesLast ? resolved.get(key) : undefined;
    if (last) void Promise.resolve().then(() => callback(null, ...last));
    dns.lookup(host, options, (error, address, family) => {
      if (!error) resolved.set(key, [address, family]);
      if (!last) callback(error, address, family);
    });
  };
}

/** Starts a request that does not keep the process alive. */
export function startRequest(pool: Pool, url: string, options: https.RequestOptions): http.ClientRequest {
  const [protocol, key] = url.startsWith("https:") ? [https, `${pool} https`] : [http, pool];
  const agent = agents.get(key) ?? new protocol.Agent({
    keepAlive: true,
    timeout: IDLE_MS,
    maxFreeSockets: MAX_COMMANDS,
    maxSockets: pool === "queue" ? MAX_COMMANDS : Infinity,
  });
  agents.set(key, agent);
  const request = protocol.request(url, { ...options, agent, lookup: lookup(pool === "keepalives") });
  return request.on("socket", (socket) => socket.unref());
}

export function closeIdleConnections(): void {
  for (const agent of agents.values()) {
    for (const socket of Object.values(agent.freeSockets).flat()) {
      socket?.destroy().emit("agentRemove"); // or the agent could hand it out before its "close" event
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

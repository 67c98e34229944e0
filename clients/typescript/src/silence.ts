// Tells a silent connection from a slow disk. A firewall may forget all open connections while new ones work, so a
// probe over a new connection proves nothing about an older one. All times are those of the clock `awake`.
import type { Socket } from "node:net";
import type { Attempt } from "./attempt.js";
import { awake } from "./clock.js";
import { closeIdleConnections } from "./connections.js";
import { ATTEMPT_MS } from "./limits.js";

/** For a node that answers probes to answer a command. It gives up after 25 s. */
const COMMAND_MS = 30_000;

/** When each HTTP connection delivered its first and its latest response. */
const responses = new WeakMap<Socket, { firstAt: number; lastAt: number }>();

const isSilentSince = (socket: Socket, time: number): boolean => (responses.get(socket)?.lastAt ?? time) <= time;

export class SilenceDetector {
  /** By node: since when the connection of the latest probe has worked. */
  readonly #workingSince = new Map<string, number>();
  /** By node: when the latest request was sent that got no response. */
  readonly #silentSince = new Map<string, number>();

  noteResponse({ address, request }: Attempt, socket: Socket): void {
    const lastAt = awake();
    const firstAt = responses.get(socket)?.firstAt ?? lastAt;
    responses.set(socket, { firstAt, lastAt });
    if (request.pool === "probes") this.#workingSince.set(address, firstAt);
  }

  /** Only a keepalive closes the connections of keepalives, because the process may be unable to open others. */
  noteTimeout({ address, request, startedAt }: Attempt): void {
    if (request.pool !== "keepalives") this.noteSilence(address, startedAt);
    else closeIdleConnections((socket, pool) => pool === "keepalives" && isSilentSince(socket, startedAt));
  }

  /** Distrusts the connections that have been silent as long as one to address, so that an outage costs one timeout. */
  noteSilence(address: string, since: number): void {
    this.#silentSince.set(address, Math.max(since, this.#silentSince.get(address) ?? since));
    closeIdleConnections((socket, pool) => pool !== "keepalives" && isSilentSince(socket, since));
  }

  /** Returns until when a command may wait for its response, given that its node has just answered a probe. */
  waitLimit({ address, request, startedAt, socket }: Attempt): number {
    const withoutDisks = startedAt + (request.pollMs ?? 0) + ATTEMPT_MS;
    const withDisks = withoutDisks + COMMAND_MS;
    if (!socket) return withDisks; // a stream has its pings
    const heardAt = responses.get(socket)?.lastAt ?? startedAt;
    if (heardAt <= (this.#silentSince.get(address) ?? -Infinity)) return startedAt;
    const isProbeAsOld = (this.#workingSince.get(address) ?? Infinity) <= heardAt;
    // A connection that was opened for this command has had no time to fall silent, unless the command waits.
    const isNew = !responses.has(socket) && !request.pollMs;
    return isProbeAsOld || isNew ? withDisks : withoutDisks;
  }
}

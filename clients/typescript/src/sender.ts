// Clients share their connections, so each command says which client it comes from.
import { randomBytes } from "node:crypto";

/** The origin of a request: one client, or all clients of a cluster. Each sender has its own streams. */
export interface Sender {
  /** The header Lockd-Client-Id, which makes several sessions one client (rule 32). It is empty for all clients. */
  readonly clientId: string;
  /** How many commands it has sent over HTTP since a time by the clock `awake`. */
  recent: { since: number; commands: number };
}

export function newSender(clientId = randomBytes(8).toString("hex")): Sender {
  return { clientId, recent: { since: -Infinity, commands: 0 } };
}

export function headersOf(sender?: Sender): Record<string, string> {
  return sender?.clientId ? { "Lockd-Client-Id": sender.clientId } : {};
}

/**
 * Locks in a lockd cluster.
 *
 *     const client = new Client();
 *     await client.withLock("prod/db", {}, (lock) => write(lock.token, { signal: lock.signal }));
 *
 * docs/CLIENTS.md says what a lock promises.
 * @module
 */
export { Client } from "./client.js";
export { LockdError, LockLost, Refused, Unavailable } from "./errors.js";
export type { Freeze } from "./freezes.js";
export type { Holder } from "./holders.js";
export type { Lock } from "./lock.js";
export type { ClientOptions, KeyOptions, LockOptions, QueryOptions, UpgradeOptions } from "./options.js";
export { startTestNode, type TestNode } from "./testing.js";

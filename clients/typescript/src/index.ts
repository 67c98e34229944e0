/**
 * Locks in a lockd cluster.
 *
 *     const client = new Client();
 *     await using lock = await client.lock("prod/db");
 *     await write(lock.token, { signal: lock.signal });
 *
 * docs/CLIENTS.md says what a lock promises.
 * @module
 */
export { Client } from "./client.js";
export { LockdError, LockLost, Refused, Unavailable } from "./errors.js";
export type { Freeze } from "./freezes.js";
export type { Holder } from "./holders.js";
export type { Lock } from "./lock.js";
export type { ClientOptions, KeyOptions, LockOptions, QueryOptions } from "./options.js";
export { startTestNode, type TestNode } from "./testing.js";

// The limits that several files need.

/** For one node to answer; twice as long once all have been tried. */
export const ATTEMPT_MS = 2500;
/** The most sessions that one keepalive may name. */
export const MAX_BATCH = 1000;
/** For the handshake of the stream that watches the locks. A node is slow while a fleet reconnects. */
export const MAX_HANDSHAKE_MS = 10_000;

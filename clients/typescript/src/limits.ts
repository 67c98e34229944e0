// The limits that several files need.

/** For one node to answer; twice as long once all have been tried. */
export const ATTEMPT_MS = 2500;
/** The most sessions that one keepalive may name. */
export const MAX_BATCH = 1000;

// Package history records what clients of a lockd cluster have sent and received, and checks it.
//
// There are three independent checks:
//
//   - [Replay] applies the answers in the order of their log indices and tokens to a small sequential lock
//     table. It finds conflicting and lost holds, tokens that do not rise, grants that overtake earlier
//     requests, inconsistent reads, violated limits, lock delays and windows, pools that grant too many or too
//     few names, requests with latest that are superseded wrongly or not at all, and indices that contradict
//     real time.
//   - [Linearize] ignores indices. It uses Porcupine to find an order of the operations that agrees with
//     real time and with a sequential lock table. If its budget does not suffice, it reports [Undecided].
//   - [Leases] checks that no session ended before its TTL.
//
// A command without an answer may have been applied at any time after it was sent. Every acquire must have a run
// of its own, so that a run identifies one acquire; [SeparateAcquires] repairs this for clients that acquire again.
package history

// Package waits passes the final result of a queued request to the callers that wait for it.
//
// A queued request gets two responses: Queued at once, and later its final result. The leader learns
// that result when it applies the entry that grants or refuses the request. There is a Registry for each
// term on the leader, and one for each forwarded batch on a follower. When the leader is lost, the
// registry closes, and its waiters resume their requests at the next leader (package proposer).
package waits

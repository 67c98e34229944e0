// Package client locks names in a lockd cluster.
//
//	c, err := client.Default() // the cluster that LOCKD_ADDR names
//	…
//	return c.WithLock(ctx, "reports/daily", func(ctx context.Context, guard *client.Guard) error {
//		return build(ctx, guard.Token())
//	})
//
// [Client.WithLock] records nil as a success, and an error or a panic as a failure. [Client.Lock] returns a guard,
// for a lock that outlives a function. [Guard.Succeed] releases it as a success, and [Guard.Release] claims none.
//
// # What a guard promises
//
// The client keeps its locks alive in the background. If it cannot reach the cluster in
// time, it ends the context of every guard before the cluster can grant the locks to others.
// So use [Guard.Context] for the work under the lock.
//
// The context is not enough in these cases:
//
//   - The process is paused for longer than the lease. It may then write once more before it
//     looks at the context.
//   - An operator breaks the lock, and the work needs more than 10 s to stop. Until then, the
//     next holder waits for the guard's release. [Config.LockDelay] can keep the lock blocked
//     for longer.
//
// Therefore let the storage refuse a token that is lower than one it has seen. Store
// [Guard.Token] there before your first read, and pass it with each write. Otherwise an earlier
// holder can still change what you have read.
//
// [Client.Campaign] elects a leader with a lock, and [Client.Observe] follows who leads.
//
// # Several holders, and pools
//
// [Limit] admits several holders, each with a [Guard.Slot] of its own. [Any] locks some of the
// references of [Client.LockAll], and [Guard.Refs] returns which.
//
// # Runs
//
// A run is what holds a lock. Each call of Lock is a run of its own, so that two goroutines
// exclude each other in the same way as two machines. [WithRun] lets several calls belong to
// one run. They still exclude each other, unless the context of a call descends from that of the
// run's guard: such a call re-enters the lock, and may upgrade it.
//
// # Errors
//
// Calls try one node after the other, and repeat requests until their
// context is done. The cluster applies each command of a guard once, however often it is
// sent. A refusal is an [*Error]; test for it with errors.Is and constants such as
// [ErrOccupied]. With [Wait] or [NoWait], a call fails with [ErrUnavailable] soon after
// its wait if no node serves.
//
// A command waits for the disks of the cluster, which may take many seconds. The client stays
// with a node for up to 30 s while that node answers probes, and sends no copy meanwhile.
// Keepalives need no disk and do not queue behind commands.
//
// # The HTTP API
//
// Methods such as [Client.KeyAcquire] make one call of the HTTP API each. They are for tools.
// The client does not keep the sessions alive that are opened with them.
// [Client.LockAcquire] also makes holds that outlive the process, and end after their HoldFor.
//
// To change this package, start with DESIGN.md and lock.go.
package client

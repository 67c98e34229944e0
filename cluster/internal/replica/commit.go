package replica

import (
	"context"
	"errors"
	"fmt"

	"lockd/cluster/internal/env"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// LockLog keeps other goroutines from appending entries until UnlockLog.
func (r *Replica) LockLog() { r.logLock <- struct{}{} }

// LockLogUntil is LockLog until ctx is done. If that happens before it has the lock, it returns the
// context's error.
func (r *Replica) LockLogUntil(ctx context.Context) error {
	select {
	case r.logLock <- struct{}{}:
		context.AfterFunc(ctx, r.UnlockLog)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// UnlockLog undoes LockLog.
func (r *Replica) UnlockLog() { <-r.logLock }

// Append hands an entry to raft. The caller holds LockLog.
func (r *Replica) Append(entry []byte) raft.ApplyFuture {
	return r.raft.Apply(entry, r.env.Timing.LongestWait())
}

// AppendEmpty appends an entry that does nothing. A member that accepts it has a working disk. The caller holds
// LockLog.
func (r *Replica) AppendEmpty() {
	r.Append(fsm.AppendBatch(nil, &fsm.Batch{Time: r.env.ClusterClock.Wall()}))
}

// Await waits until an entry is applied and returns what it did. The error wraps ErrNotApplied if the
// entry certainly is not in the log and never will be, else ErrOutcomeUnknown.
func Await(future raft.ApplyFuture) (*fsm.Applied, error) {
	if err := future.Error(); err != nil {
		return nil, classify(err)
	}
	if err, failed := future.Response().(error); failed {
		return nil, classify(err)
	}
	return future.Response().(*fsm.Applied), nil
}

func classify(err error) error {
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) ||
		errors.Is(err, raft.ErrEnqueueTimeout) {
		return fmt.Errorf("%w: %w", env.ErrNotApplied, err)
	}
	return fmt.Errorf("%w: %w", env.ErrOutcomeUnknown, err)
}

// Commit appends an entry of the leader's own and waits until it is applied.
func (r *Replica) Commit(entry *fsm.Batch) (*fsm.Applied, error) {
	r.LockLog()
	entry.Time = r.env.ClusterClock.Wall()
	future := r.Append(fsm.AppendBatch(nil, entry))
	r.UnlockLog()
	return Await(future)
}

// CommitCommand is Commit for one command to the lock table.
func (r *Replica) CommitCommand(cmd *gate.Command) (*fsm.Applied, error) {
	return r.Commit(&fsm.Batch{Commands: [][]byte{fsm.AppendCommand(nil, cmd)}})
}

// CommitStep commits a step of the cluster's clock. Later entries wait until it is applied, because they would
// otherwise get the old time.
func (r *Replica) CommitStep(step *gate.StepClock) error {
	entry := &fsm.Batch{Commands: [][]byte{fsm.AppendCommand(nil, &gate.Command{Op: step})}}
	r.LockLog()
	defer r.UnlockLog()
	entry.Time = r.env.ClusterClock.Wall()
	_, err := Await(r.Append(fsm.AppendBatch(nil, entry)))
	return err
}

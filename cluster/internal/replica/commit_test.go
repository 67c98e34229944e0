package replica

import (
	"errors"
	"testing"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"

	"github.com/hashicorp/raft"
)

func TestRaftErrorsAreNotAppliedOrUnknown(t *testing.T) {
	for err, want := range map[error]error{
		raft.ErrNotLeader:                    env.ErrNotApplied,
		raft.ErrLeadershipTransferInProgress: env.ErrNotApplied,
		raft.ErrEnqueueTimeout:               env.ErrNotApplied,
		raft.ErrLeadershipLost:               env.ErrOutcomeUnknown,
		raft.ErrRaftShutdown:                 env.ErrOutcomeUnknown,
		raft.ErrAbortedByRestore:             env.ErrOutcomeUnknown,
		errors.New("disk on fire"):           env.ErrOutcomeUnknown,
	} {
		if got := classify(err); !errors.Is(got, want) || !errors.Is(got, err) {
			t.Errorf("%v: %v", err, got)
		}
		if got := rpc.ErrorOf(rpc.StatusOf(classify(err))); !errors.Is(got, want) {
			t.Errorf("%v over the wire: %v", err, got)
		}
	}
	for _, err := range []error{env.ErrOverloaded} {
		if got := rpc.ErrorOf(rpc.StatusOf(err)); !errors.Is(got, err) {
			t.Errorf("%v over the wire: %v", err, got)
		}
	}
}

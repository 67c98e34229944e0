package replica

import (
	"errors"
	"testing"

	"lockd/cluster/internal/errs"
	"lockd/cluster/internal/rpc"

	"github.com/hashicorp/raft"
)

func TestRaftErrorsAreNotAppliedOrUnknown(t *testing.T) {
	for err, want := range map[error]error{
		raft.ErrNotLeader:                    errs.ErrNotApplied,
		raft.ErrLeadershipTransferInProgress: errs.ErrNotApplied,
		raft.ErrEnqueueTimeout:               errs.ErrNotApplied,
		raft.ErrLeadershipLost:               errs.ErrOutcomeUnknown,
		raft.ErrRaftShutdown:                 errs.ErrOutcomeUnknown,
		raft.ErrAbortedByRestore:             errs.ErrOutcomeUnknown,
		errors.New("disk on fire"):           errs.ErrOutcomeUnknown,
	} {
		if got := classify(err); !errors.Is(got, want) || !errors.Is(got, err) {
			t.Errorf("%v: %v", err, got)
		}
		if got := rpc.ErrorOf(rpc.StatusOf(classify(err))); !errors.Is(got, want) {
			t.Errorf("%v over the wire: %v", err, got)
		}
	}
	for _, err := range []error{errs.ErrOverloaded} {
		if got := rpc.ErrorOf(rpc.StatusOf(err)); !errors.Is(got, err) {
			t.Errorf("%v over the wire: %v", err, got)
		}
	}
}

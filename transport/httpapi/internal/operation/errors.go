package operation

import (
	"context"
	"errors"
	"fmt"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
)

// NodeProblem returns the problem of an error of the node while it carried out cmd, or
// a query if cmd is nil.
func NodeProblem(err error, cmd *gate.Command) *api.Problem {
	switch {
	case errors.Is(err, cluster.ErrOutcomeUnknown) && cmd != nil:
		return unknownOutcome(cmd)
	case errors.Is(err, cluster.ErrStalled):
		return api.NewProblem(api.CodeNoLeader,
			"the leader cannot commit, probably because disks have stalled (see `lockctl status`); "+
				"nothing was changed, so try again later")
	case errors.Is(err, cluster.ErrNoLeader):
		return api.NewProblem(api.CodeNoLeader,
			"no leader answered; nothing was changed, so try again shortly, on any node")
	case errors.Is(err, cluster.ErrOverloaded):
		return api.NewProblem(api.CodeOverloaded, "there is too much to read, a queue is full, "+
			"or a node's memory is short; nothing was changed, so try again after the time in Retry-After")
	case errors.Is(err, cluster.ErrTablesDiffer):
		return api.NewProblem(api.CodeOverloaded, err.Error())
	case errors.Is(err, cluster.ErrShuttingDown):
		return api.NewProblem(api.CodeShuttingDown,
			"the node is shutting down; nothing was changed, so try another node")
	case errors.Is(err, cluster.ErrNeedsUpgrade) && cmd != nil:
		return needsUpgrade(err, cmd)
	case errors.Is(err, cluster.ErrInvalid):
		return api.NewProblem(api.CodeInvalidRequest, err.Error())
	case !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled):
		return api.NewProblem(api.CodeInternal, fmt.Sprintf("the node failed: %v", err))
	case cmd != nil:
		return unknownOutcome(cmd)
	}
	return api.NewProblem(api.CodeNoLeader, "no quorum confirmed the read in time; try again shortly, on any node")
}

// needsUpgrade refuses a command that is above the cluster's level (rule 18).
func needsUpgrade(err error, cmd *gate.Command) *api.Problem {
	p := api.NewProblem(api.CodeInvalidRequest, err.Error())
	level, feature := cmd.Needs()
	p.Level = level
	switch cmd.Op.(type) {
	case *gate.Acquire, *gate.Release, *gate.Break: // all levels have these operations, so a field is new
		p.Field = feature
	}
	return p
}

// unknownOutcome says how to go on. A repeat is safe with a seq (rule 12). It is also safe
// for an acquire, because a run can acquire again what it holds (rule 3).
func unknownOutcome(cmd *gate.Command) *api.Problem {
	p := api.NewProblem(api.CodeOutcomeUnknown,
		"the change may have been applied, or may still be; check before you retry")
	_, isAcquire := cmd.Op.(*gate.Acquire)
	switch {
	case cmd.Seq != 0:
		p.Retryable = true
		p.Detail = "the change may have been applied, or may still be; send the same body with the same seq again, " +
			"to any node"
	case isAcquire:
		p.Retryable = true
		p.Detail = "the lock may have been granted, or may still be; acquire it again at once with the same run_id, " +
			"or release it"
	}
	return p
}

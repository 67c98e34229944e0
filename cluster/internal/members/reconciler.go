package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/progress"
	"lockd/cluster/internal/replica"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/coalesce"

	"github.com/hashicorp/raft"
)

// restingCheck is the time between two looks at members that all vote and follow.
const restingCheck = time.Second

// Reconciler changes the members during one term. Any goroutine may call its methods.
type Reconciler struct {
	env      *env.Env
	replica  *replica.Replica
	progress *progress.Tracker
	transfer func(ctx context.Context, to raft.ServerID) error
	// leading is done when the term is over.
	leading context.Context
	// surveyed is closed once it is known which members are alive.
	surveyed chan struct{}
	// changed holds a value when the registry has changed.
	changed chan struct{}
}

// New returns the Reconciler of a term, which lasts until leading is done. transfer passes on leadership.
func New(leading context.Context, e *env.Env, r *replica.Replica, p *progress.Tracker,
	transfer func(ctx context.Context, to raft.ServerID) error,
) *Reconciler {
	return &Reconciler{
		env: e, replica: r, progress: p, transfer: transfer, leading: leading,
		surveyed: make(chan struct{}), changed: make(chan struct{}, 1),
	}
}

// Change commits an operation that a caller has asked for.
func (r *Reconciler) Change(op membership.Op) (membership.Result, error) {
	select {
	case <-r.surveyed:
	case <-r.leading.Done():
		return membership.Result{}, env.ErrLeadershipLost
	}
	switch x := op.(type) {
	case *membership.Bootstrap:
		return membership.Result{}, fmt.Errorf("%w: the cluster has been founded", env.ErrInvalid)
	case *membership.Join: // a newcomer asks again and again, and a refusal needs no entry
		if _, refusal := r.replica.FSM.Members().Apply(op); refusal.Code != membership.Accepted {
			return refusal, nil
		}
	case *membership.Remove:
		op = &membership.Remove{Names: x.Names, Servers: r.progress.Servers()}
	}
	return r.commit(op)
}

func (r *Reconciler) commit(op membership.Op) (membership.Result, error) {
	encoded := fsm.AppendMemberOp(nil, op)
	if len(encoded) > batcher.MaxBytes {
		return membership.Result{}, fmt.Errorf("%w: the operation has %d bytes", env.ErrInvalid, len(encoded))
	}
	applied, err := r.replica.Commit(&fsm.Batch{Members: encoded})
	if err != nil {
		return membership.Result{}, err
	}
	r.env.Logger.Info("members", "operation", fmt.Sprintf("%T", op), "result", applied.Members.Message)
	select {
	case r.changed <- struct{}{}:
	default:
	}
	return *applied.Members, nil
}

// RecordFounders records the first members of a new cluster. The table must have every entry of
// earlier terms. requireTokens says that the cluster requires authentication from the start.
func (r *Reconciler) RecordFounders(requireTokens bool) error {
	var founders []string
	registry, isNew := r.replica.FSM.Members(), false
	for _, server := range r.replica.Servers() {
		if _, known := registry.Lookup(string(server.ID)); !known {
			isNew = true
		}
		founders = append(founders, string(server.ID))
	}
	if !isNew {
		return nil
	}
	root := gate.Caller{User: access.Root}
	if requireTokens { // first, so that a leader that crashes in between comes here again
		if _, err := r.replica.CommitAccess(&access.Command{Caller: root, Op: &access.CloseAccess{}}); err != nil {
			return err
		}
	}
	if c := r.replica.FSM.Counters(); c.Level() < gate.MaxLevel && !c.IsFrozen() { // a restored cluster keeps its level
		raise := &gate.Command{Caller: root, Op: &gate.RaiseLevel{Level: gate.MaxLevel}}
		if _, err := r.replica.CommitCommand(raise); err != nil {
			return err
		}
	}
	result, err := r.commit(&membership.Bootstrap{IDs: founders})
	if err == nil && result.Code != membership.Accepted {
		r.env.Logger.Error("the members cannot change, because the first ones are not recorded",
			"reason", result.Message)
	}
	return err
}

// Run changes raft's configuration, one step at a time, until it has the members that
// the registry wants. Each step depends on the registry and on raft's configuration alone, so
// the next leader goes on where this one stops.
func (r *Reconciler) Run() {
	timing := &r.env.Timing
	select { // until each member that is alive has answered in this term
	case <-time.After(timing.Lease / 2):
		close(r.surveyed)
	case <-r.leading.Done():
		return
	}
	lastOdd := r.env.Clock() // when the number of voters was odd
	var logged membership.Step
	for {
		// The index comes first: a step is refused if the configuration is a later one.
		index := r.replica.FSM.ConfigurationIndex()
		servers, now := r.progress.Servers(), r.env.Clock()
		pause := timing.Tick
		isEven := hasEvenVoters(servers)
		if isEven {
			pause = min(pause, timing.Lease/8)
		} else {
			lastOdd = now
		}
		staysEven := isEven && now.Sub(lastOdd) >= timing.Lease/2
		step, ok := r.replica.FSM.Members().Next(string(r.env.ID), servers, staysEven)
		var failed error
		if ok {
			if failed = r.carryOut(step, index); failed == nil {
				continue
			}
		} else if !isEven && !slices.ContainsFunc(servers, isUnsettled) {
			pause = restingCheck
		}
		select {
		case <-r.changed:
		case <-coalesce.Next(pause):
		case <-r.leading.Done(): // often because of the step
			return
		}
		if failed != nil && step != logged {
			r.env.Logger.Warn("the members do not change yet", "step", step, "error", failed)
			logged = step
		}
	}
}

func isUnsettled(s membership.Server) bool { return !s.Voter || !s.CaughtUp }

func hasEvenVoters(servers []membership.Server) bool {
	voters := 0
	for _, s := range servers {
		if s.Voter {
			voters++
		}
	}
	return voters%2 == 0
}

// carryOut carries out a step if raft's latest configuration is the one at index.
func (r *Reconciler) carryOut(step membership.Step, index uint64) error {
	log, id, addr, limit := r.replica.Raft, raft.ServerID(step.ID), raft.ServerAddress(step.ID), r.env.Timing.Answer
	switch step.Kind {
	case membership.AddNonvoter:
		return log.AddNonvoter(id, addr, index, limit).Error()
	case membership.AddVoter:
		return log.AddVoter(id, addr, index, limit).Error()
	case membership.DemoteVoter:
		return log.DemoteVoter(id, index, limit).Error()
	case membership.RemoveServer:
		return log.RemoveServer(id, index, limit).Error()
	case membership.TransferLeadership:
		return r.transfer(r.env.Running, id)
	}
	panic(fmt.Sprintf("cluster: step of kind %d", step.Kind))
}

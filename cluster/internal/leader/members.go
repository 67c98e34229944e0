package leader

import (
	"fmt"
	"slices"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/internal/coalesce"

	"github.com/hashicorp/raft"
)

// The leader commits operations on the registry of members, and then changes raft's configuration step by
// step until it matches. Package fsm/membership keeps the registry and chooses each step.

// ChangeMembers commits an operation that a caller has asked for.
func (t *Term) ChangeMembers(op membership.Op) (membership.Result, error) {
	if !chans.Await(t.leading, t.surveyed) {
		return membership.Result{}, env.ErrLeadershipLost
	}
	switch x := op.(type) {
	case *membership.Bootstrap:
		return membership.Result{}, fmt.Errorf("%w: the cluster already exists", env.ErrInvalid)
	case *membership.Join: // a newcomer asks again and again, and a refusal needs no entry
		if _, refusal := t.replica.Members().Apply(op); refusal.Code != membership.Accepted {
			return refusal, nil
		}
	case *membership.Remove:
		if err := t.survey(); err != nil {
			return membership.Result{}, err
		}
		op = &membership.Remove{Names: x.Names, Servers: t.progress.servers()}
	}
	return t.commitMembers(op)
}

// survey commits an empty entry, and waits until it is known which members can write it.
func (t *Term) survey() error {
	applied, err := t.replica.Commit(new(fsm.Batch))
	if err != nil {
		return fmt.Errorf("%w: %v", env.ErrNotApplied, err)
	}
	for !t.progress.isSettled(applied.Index) {
		if t.env.Pause(t.leading, nil) != nil {
			return env.ErrLeadershipLost
		}
	}
	return nil
}

func (t *Term) commitMembers(op membership.Op) (membership.Result, error) {
	encoded := fsm.AppendMemberOp(nil, op)
	if len(encoded) > batcher.MaxBytes {
		return membership.Result{}, fmt.Errorf("%w: the operation has %d bytes", env.ErrInvalid, len(encoded))
	}
	applied, err := t.replica.Commit(&fsm.Batch{Members: encoded})
	if err != nil {
		return membership.Result{}, err
	}
	t.env.Logger.Info("members", "operation", fmt.Sprintf("%T", op), "result", applied.Members.Message)
	chans.TrySend(t.membersChanged, struct{}{})
	return *applied.Members, nil
}

// recordFounders records the first members of a new cluster. The table must have every entry of
// earlier terms.
func (t *Term) recordFounders() error {
	var founders []string
	registry, isNew := t.replica.Members(), false
	for _, server := range t.replica.Servers() {
		if _, known := registry.Lookup(string(server.ID)); !known {
			isNew = true
		}
		founders = append(founders, string(server.ID))
	}
	if !isNew {
		return nil
	}
	root := gate.Caller{User: access.Root}
	if t.config.RequireTokens { // first, so that a leader that crashes in between comes here again
		if _, err := t.ChangeUsers(&access.Command{Caller: root, Op: &access.CloseAccess{}}); err != nil {
			return err
		}
	}
	if !t.replica.Counters().IsFrozen() { // a restored cluster can still go back to the last release
		if err := t.raiseLevel(gate.MaxLevel); err != nil {
			return err
		}
	}
	result, err := t.commitMembers(&membership.Bootstrap{IDs: founders})
	if err == nil && result.Code != membership.Accepted {
		t.env.Logger.Error("the members cannot change, because the initial members are not recorded",
			"reason", result.Message)
	}
	return err
}

// reconcile changes raft's configuration, one step at a time, until it has the members that
// the registry wants. Each step depends on the registry and on raft's configuration alone, so
// the next leader goes on where this one stops.
func (t *Term) reconcile() {
	timing := &t.env.Timing
	if !chans.Sleep(t.leading, timing.Lease/2) { // until each member that is alive has answered in this term
		return
	}
	close(t.surveyed)
	lastOdd := t.env.Clock() // when the number of voters was odd
	var logged membership.Step
	isSurveyed := false // an even number of voters must end soon, so its step does not wait for a survey
	for {
		// The index comes first: a step is refused if the configuration is a later one.
		index := t.replica.ConfigurationIndex()
		servers, now := t.progress.servers(), t.env.Clock()
		pause := timing.Tick
		isEven := hasEvenVoters(servers)
		if isEven {
			pause = min(pause, timing.Lease/8)
		} else {
			lastOdd = now
		}
		staysEven := isEven && now.Sub(lastOdd) >= timing.Lease/2
		step, ok := t.replica.Members().Next(string(t.env.ID), servers, staysEven)
		var failed error
		switch {
		case !slices.Contains(t.replica.Voters(), t.env.ID): // it was elected to commit its own demotion
			_ = t.transferTo(t.leading, "")
		case ok && !isEven && !isSurveyed && step.Kind != membership.AddNonvoter && step.Kind != membership.RemoveServer:
			if isSurveyed = t.survey() == nil; isSurveyed {
				continue
			}
		case ok:
			isSurveyed = false
			if failed = t.carryOut(step, index); failed == nil {
				continue
			}
		case !isEven && !slices.ContainsFunc(servers, isUnsettled):
			pause = restingCheck
		}
		isSurveyed = false
		select {
		case <-t.membersChanged:
		case <-coalesce.Next(pause):
		case <-t.leading.Done(): // often because of the step
			return
		}
		if failed != nil && step != logged {
			t.env.Logger.Warn("the change of members is postponed", "step", step, "error", failed)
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
func (t *Term) carryOut(step membership.Step, index uint64) error {
	if step.Kind == membership.TransferLeadership {
		return t.TransferOnRequest(t.env.Running, raft.ServerID(step.ID))
	}
	return t.replica.ChangeConfiguration(step, index)
}

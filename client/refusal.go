package client

import (
	"context"
	"errors"
	"fmt"

	"lockd/api"
	"lockd/internal/refusal"
)

// sameRunText is for a duplicate that the client gives up before the cluster refuses it.
const sameRunText = "the same run is at work elsewhere"

// explanation says why the cluster has refused a request.
func (e *Error) explanation() string {
	if field := refusal.UnknownField(&e.Problem); field != "" {
		return fmt.Sprintf("node %s is too old for the field %q; upgrade the cluster", e.Node, field)
	}
	return e.Problem.Detail
}

// pastDeadline returns the error of an acquire whose context has passed its deadline. It tells contention from
// an outage.
func pastDeadline(err error) error {
	failed, ok := errors.AsType[*unansweredError](err)
	switch {
	case !ok || !errors.Is(failed.cause, context.DeadlineExceeded):
		return err
	case !failed.isQueued:
		return unavailable(err)
	}
	occupied := &Error{Problem: *api.NewProblem(api.CodeOccupied, "occupied: the request was still in the queue")}
	occupied.Problem.Result = api.Occupied
	if failed.isDuplicate {
		occupied.Problem.SameRun = true
		occupied.Problem.Detail = "occupied: " + sameRunText
	}
	return fmt.Errorf("%w: %w", occupied, failed.cause)
}

// addMissingConflicts puts the requested names into an ErrOccupied that names none, as after a deadline or a
// removal from the queue. Callers can then read every ErrOccupied like that of a try.
func (r *lockRequest) addMissingConflicts(err error) {
	refused, ok := errors.AsType[*Error](err)
	if !ok || refused.Problem.Code != api.CodeOccupied {
		return
	}
	p := &refused.Problem
	if p.Key != "" || len(p.Conflicts) > 0 {
		return
	}
	if r.isKey {
		p.Key, p.Holders, p.Waiting = r.key, []api.Hold{}, new(uint32)
	}
	for _, ref := range r.refs {
		p.Conflicts = append(p.Conflicts, api.Conflict{Ref: ref.Ref, Holders: []api.Hold{}})
	}
}

// invalid returns the error for a wrong value, with the code that the cluster would refuse it with.
func invalid(format string, args ...any) error {
	return &Error{Problem: *api.NewProblem(api.CodeInvalidRequest, fmt.Sprintf(format, args...))}
}

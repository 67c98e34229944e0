package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/internal/tooold"
)

// explanation says why the cluster has refused a request. Where the server's detail tells how
// to change an HTTP request, it says what a user of this package needs instead.
func (e *Error) explanation() string {
	p := &e.Problem
	switch p.Code {
	case api.CodeAlreadyWaiting:
		return "the run is already waiting for another lock or with other options, and can wait for only one at a time"
	case api.CodeInvalidRequest:
		if field := tooold.UnknownField(p); field != "" {
			return fmt.Sprintf("node %s is too old for the field %q; upgrade the cluster", e.Node, field)
		}
	case api.CodeLimitMismatch:
		if p.Limit == 0 {
			return p.Detail
		}
		return fmt.Sprintf("the run holds the lock with limit %d and cannot lower it; release it first", p.Limit)
	case api.CodeOccupied:
		if p.Removed {
			return p.Detail
		}
		var reasons []string
		if p.Key != "" {
			reasons = append(reasons, conflictText("key "+p.Key, p.Holders, nil))
		}
		for _, conflict := range p.Conflicts {
			if len(conflict.Freezes) > 0 {
				reasons = append(reasons, frozenText(conflict))
			} else {
				reasons = append(reasons, conflictText(conflict.Ref, conflict.Holders, e.trees))
			}
		}
		switch {
		case p.Withdrawn:
			return strings.Join(append(reasons, "a release by its run has withdrawn the request"), "; ")
		case len(reasons) > 0:
			return strings.Join(reasons, "; ")
		case p.Repeated:
			return "another run held the lock when the request arrived"
		}
	}
	return p.Detail
}

// conflictText says what keeps a name from being granted. trees has references by the token of their hold.
func conflictText(name string, holders []api.Hold, trees map[uint64]string) string {
	if len(holders) == 0 {
		return name + " has a queue, and other runs are ahead in it"
	}
	h := holders[0]
	if tree := trees[h.Token]; tree != "" {
		name += " is below the tree " + tree + ", which"
	}
	text := name + " is " + holdText(h)
	if more := len(holders) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

// frozenText describes the first freeze of a conflict.
func frozenText(c api.Conflict) string {
	f, text := c.Freezes[0], c.Ref
	switch {
	case len(f.Ref) < len(c.Ref):
		text += " is below " + f.Ref + ", which"
	case len(f.Ref) > len(c.Ref):
		text += " is above " + f.Ref + ", which"
	}
	text += " is frozen since " + f.FrozenAt.Format(time.RFC3339)
	if !f.EndsAt.IsZero() {
		text += " until " + f.EndsAt.Format(time.RFC3339)
	}
	if f.User != "" {
		text += ", user " + f.User
	}
	text += ": " + f.Reason
	if more := len(c.Freezes) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

func holdText(h api.Hold) string {
	switch {
	case h.RunID == "" && !h.MinHoldUntil.IsZero():
		return "closed until " + h.MinHoldUntil.Format(time.RFC3339) + " by the minimum hold of its last holder"
	case h.RunID == "":
		return fmt.Sprintf("closed for the lock delay of its last holder (%s)", h.Ended)
	}
	text := fmt.Sprintf("held by run %s since %s", h.RunID, h.AcquiredAt.Format(time.RFC3339))
	if h.Scope == api.Tree {
		text += " as a tree lock"
	}
	if h.User != "" {
		text += ", user " + h.User
	}
	if program := strings.Trim(h.Client.Name+"@"+h.Client.Host, "@"); program != "" {
		text += ", " + program
	}
	if h.Client.PID != 0 {
		text += fmt.Sprintf(" (pid %d)", h.Client.PID)
	}
	if h.Reason != "" {
		text += ": " + h.Reason
	}
	if h.Kept && !strings.HasSuffix(h.Reason, h.Failure) {
		text += " (kept after a failure: " + h.Failure + ")"
	}
	return text
}

// nameTrees looks up the tree locks that have caused a refusal, which names only their holders. If that
// fails, the message lacks the name of the tree.
func (c *Client) nameTrees(ctx context.Context, e *Error) {
	conflicts := slices.DeleteFunc(slices.Clone(e.Problem.Conflicts), func(conflict api.Conflict) bool {
		return len(conflict.Holders) == 0 || len(conflict.Freezes) > 0 || conflict.Holders[0].Scope != api.Tree
	})
	if len(conflicts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	e.trees = make(map[uint64]string)
	for _, conflict := range conflicts {
		state, err := c.LockGet(ctx, conflict.Ref, Most(1))
		if err != nil {
			return
		}
		for _, tree := range state.CoveredBy {
			e.trees[tree.Token] = tree.Ref
		}
	}
}

// invalid returns the error for a wrong value, with the code that the cluster would refuse it with.
func invalid(format string, args ...any) error {
	return &Error{Problem: *api.NewProblem(api.CodeInvalidRequest, fmt.Sprintf(format, args...))}
}

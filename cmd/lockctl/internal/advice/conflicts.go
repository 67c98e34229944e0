package advice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// lookupTime bounds the reads that only make a message more exact.
const lookupTime = 2 * time.Second

// explainedError is an error of the cluster with a better message than the cluster's own.
type explainedError struct {
	err  error
	text string
}

func (e *explainedError) Error() string { return e.text }
func (e *explainedError) Unwrap() error { return e.err }

// LocateConflicts names the tree in a refusal that a tree lock has caused: the API lists the holds
// in the way without their references. tree says that the request was for whole trees.
func LocateConflicts(ctx context.Context, cluster *client.Client, err error, tree bool) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || refused.Problem.Code != api.CodeOccupied || refused.Problem.Withdrawn ||
		len(refused.Problem.Conflicts) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	locate := func(c api.Conflict) string { return locateConflict(ctx, cluster, c, tree) }
	reasons := conflictsText(refused.Problem.Conflicts, locate)
	return &explainedError{err, string(api.CodeOccupied) + ": " + reasons}
}

func locateConflict(ctx context.Context, cluster *client.Client, c api.Conflict, tree bool) string {
	name := render.Name(c.Ref)
	if len(c.Holders) > 0 && !tree && c.Holders[0].Scope != api.Tree {
		return render.Conflict(name, c.Holders)
	}
	state, err := cluster.LockGet(ctx, c.Ref, client.Most(locks.MaxRead))
	if err != nil {
		state = &api.LockState{}
	}
	if len(c.Holders) == 0 {
		if len(state.WaitingAbove) > 0 {
			w := state.WaitingAbove[0]
			return fmt.Sprintf("%s is below the tree %s, for which run %s is queued ahead of you",
				name, render.Name(w.Ref), w.RunID)
		}
		if slots := BlockedSlots(locks.OfLock(state), 0); slots != "" {
			return render.Conflict(name, nil) + ": " + slots
		}
		return render.Conflict(name, nil)
	}
	first := c.Holders[0]
	isFirst := func(h api.Hold) bool { return h.Token == first.Token && h.RunID == first.RunID }
	if slices.ContainsFunc(state.Holders, isFirst) {
		return render.Conflict(name, c.Holders)
	}
	for _, h := range state.CoveredBy {
		if isFirst(h.Hold) {
			return render.Conflict(render.TreeAbove(c.Ref, h.Ref), c.Holders)
		}
	}
	if !tree { // the hold has ended, or this user may not read it
		return render.Conflict(name+", or a tree above it,", c.Holders)
	}
	if run, err := cluster.RunGet(ctx, first.RunID, client.OfUser(first.User), client.Most(locks.MaxRead)); err == nil {
		for _, h := range run.Holds {
			if isFirst(h.Hold) && strings.HasPrefix(h.Ref, c.Ref+"/") {
				return render.Conflict("the tree "+name+" contains "+render.Name(h.Ref)+", which", c.Holders)
			}
		}
	}
	return render.Conflict("a reference in or above the tree "+name, c.Holders)
}

// NotReleased says what has happened to give, whose release by run has failed with err.
func NotReleased(ctx context.Context, cluster *client.Client, run string, give api.LockGive, err error) string {
	name := render.Name(give.Ref)
	switch refused, ok := errors.AsType[*client.Error](err); {
	case ok && refused.Problem.Code == api.CodeNotHeld:
		return name + " was not released: " + whyKept(ctx, cluster, run, give, &refused.Problem)
	case errors.Is(err, client.ErrOutcomeUnknown):
		return fmt.Sprintf("%s may have been released: %s", name, render.ErrorText(err))
	}
	return fmt.Sprintf("%s was not released: %s", name, render.ErrorText(err))
}

// NotExtended says why run has no hold on ref whose end could be moved.
func NotExtended(ctx context.Context, cluster *client.Client, run, ref string) string {
	why := whyKept(ctx, cluster, run, api.LockGive{Ref: ref}, &api.Problem{Refs: []string{locks.Clean(ref)}})
	return string(api.CodeNotHeld) + ": " + render.Name(ref) + " was not extended: " + why
}

// UnchangedEnd says that an acquire has left the end of a hold as it was. askedForEnd is true with --for.
func UnchangedEnd(l api.LockGrant, askedForEnd bool) string {
	text := render.Name(l.Ref) + " still has no expiry"
	if !l.EndsAt.IsZero() {
		text = render.Name(l.Ref) + " still expires at " + render.Time(l.EndsAt)
	}
	if askedForEnd {
		return text + ": --for does not change a hold's expiry. To do that, add --extend"
	}
	return text + ". To remove the expiry, add --extend"
}

// PartlyReleased replaces the message of err with a line for each reference, unless bad is empty.
func PartlyReleased(err error, bad, good []string) error {
	if len(bad) == 0 {
		return err
	}
	text := strings.Join(append(bad, good...), "\n  ")
	if errors.Is(err, client.ErrNotHeld) {
		text = string(api.CodeNotHeld) + ": " + text
	}
	return &explainedError{err, text}
}

// whyKept says why a release that was refused with p has not released give.
func whyKept(ctx context.Context, cluster *client.Client, run string, give api.LockGive, p *api.Problem) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	state, err := cluster.LockGet(ctx, give.Ref, client.Most(render.MaxShown))
	if err != nil {
		state = &api.LockState{Ref: locks.Clean(give.Ref)}
	}
	switch {
	case !slices.Contains(p.Refs, state.Ref):
		return "a run releases everything that you name or nothing, so " + run + " still has it"
	case err != nil:
		return "run " + run + " does not hold it"
	case slices.ContainsFunc(state.Holders, func(h api.Hold) bool { return h.RunID == run }) && give.Token != 0:
		return fmt.Sprintf("run %s holds it with a token other than %d", run, give.Token)
	case len(state.Holders) > 0 && state.Holders[0].RunID == "":
		return render.Conflict("it", state.Holders)
	case len(state.Holders) > 0 && state.Holders[0].Session == "" && isOfAnotherUser(ctx, cluster, state.Holders[0]):
		h := state.Holders[0]
		return fmt.Sprintf("run %s belongs to user %s. With break permission, this releases it: %s",
			h.RunID, cmp.Or(h.User, api.UserNobody), LiftCommand(locks.Reference, state.Ref, h))
	case len(state.Holders) > 0 && state.Holders[0].RunID == run:
		return fmt.Sprintf("run %s belongs to user %s, and only that user can release it; see \"lockctl break --help\"",
			run, cmp.Or(state.Holders[0].User, api.UserNobody))
	case len(state.Holders) > 0:
		return fmt.Sprintf("it is held by run %s, not by %s: add --run-id, or see \"lockctl break --help\"",
			state.Holders[0].RunID, run)
	case len(state.Freezes) > 0:
		return "no run holds it. " + ButFrozen(state.Freezes)
	case len(state.CoveredBy) > 0:
		h := state.CoveredBy[0]
		return "no run holds it itself. " + render.Conflict(render.TreeAbove(state.Ref, h.Ref), []api.Hold{h.Hold})
	}
	return "no run holds it"
}

func isOfAnotherUser(ctx context.Context, cluster *client.Client, h api.Hold) bool {
	access, err := cluster.Access(ctx)
	return err == nil && access.User != cmp.Or(h.User, api.UserNobody)
}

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
	"lockd/internal/refusal"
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

// Occupied gives such a refusal local times and lockctl's hints, and returns other errors as they are.
func Occupied(ctx context.Context, cluster *client.Client, err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || refused.Problem.Code != api.CodeOccupied || refused.Problem.Withdrawn || refused.Problem.Removed {
		return err
	}
	p := &refused.Problem
	text := cmp.Or(refusal.Style{Local: true}.Occupied(p), p.Detail)
	if p.SameRun {
		return &explainedError{err, string(p.Code) + ": " + text + sentences([]string{SameRunRemedy})}
	}
	if len(p.Conflicts) > 0 && len(p.Conflicts[0].Holders)+len(p.Conflicts[0].Freezes) == 0 {
		text += queueHint(ctx, cluster, p.Conflicts[0].Ref)
	}
	text += hotfixHint(p.Conflicts) + remedyText(ctx, cluster, p)
	return &explainedError{err, string(p.Code) + ": " + text}
}

// remedyText says, in new lines, how to remove what p lists as being in the way.
func remedyText(ctx context.Context, cluster *client.Client, p *api.Problem) string {
	var holds []api.NamedHold
	var freezes []api.Freeze
	for _, h := range p.Holders {
		holds = append(holds, locks.Key.Named(p.Key, h))
	}
	for _, c := range p.Conflicts {
		freezes = append(freezes, c.Freezes...)
		for _, h := range c.Holders {
			holds = append(holds, locks.Reference.Named(h.Ref, h))
		}
	}
	lines := Remedies(ctx, cluster, freezes, holds)
	const why = "with break permission, --first --reason WHY goes ahead of the queue. This shows the queue: "
	switch {
	case len(lines) > 0:
	case p.Key != "":
		lines = []string{why + render.Command("why --key", p.Key)}
	case len(p.Conflicts) > 0:
		lines = []string{why + render.Command("why", p.Conflicts[0].Ref)}
	}
	return sentences(lines)
}

// queueHint explains, on a new line, why a name has a queue although it looks free.
func queueHint(ctx context.Context, cluster *client.Client, ref string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	state, err := cluster.LockGet(ctx, ref, client.Most(locks.MaxRead))
	if err != nil {
		return ""
	}
	if above := slices.DeleteFunc(state.WaitingAbove, func(w api.NamedWait) bool { return w.SameRun }); len(above) > 0 {
		return fmt.Sprintf("\nIt is below the tree %s, for which run %s is queued ahead of you",
			render.Name(above[0].Ref), above[0].RunID)
	}
	if slots := BlockedSlots(locks.OfLock(state), 0); slots != "" {
		return "\nThe " + slots
	}
	return ""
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
	if give.Token != 0 {
		if e, found := locks.Reference.Break(ctx, cluster, state.Ref, give.Token); found {
			return "it was " + render.Taken(e)
		}
	}
	hasOtherToken := func(h api.Hold) bool { return h.RunID == run && h.Token != give.Token }
	switch {
	case !slices.Contains(p.Refs, state.Ref):
		return "a run releases everything that you name or nothing, so " + run + " still has it"
	case p.SameRun:
		return heldElsewhere(locks.OfLock(state), run)
	case err != nil:
		return "run " + run + " does not hold it"
	case slices.ContainsFunc(state.Holders, hasOtherToken) && give.Token != 0:
		return fmt.Sprintf("run %s holds it with a token other than %d", run, give.Token)
	case len(state.Holders) > 0 && locks.HasEnded(state.Holders[0]):
		lines := Remedies(ctx, cluster, nil, []api.NamedHold{locks.Reference.Named(state.Ref, state.Holders[0])})
		return render.Conflict("it", state.Holders) + Indented(lines)
	case len(state.Holders) > 0 && state.Holders[0].Session == "" && isOfAnotherUser(ctx, cluster, state.Holders[0]):
		h := state.Holders[0]
		return fmt.Sprintf("run %s belongs to user %s. With break permission, this releases it: %s",
			h.RunID, cmp.Or(h.User, api.UserNobody), ReleaseCommand(locks.OfLock(state), h))
	case len(state.Holders) > 0 && state.Holders[0].RunID == run && state.Holders[0].Kept:
		return "its job had lost it before. " + render.Conflict("It", state.Holders)
	case len(state.Holders) > 0 && state.Holders[0].RunID == run:
		return fmt.Sprintf("run %s belongs to user %s, and only that user can release it; see \"lockctl break --help\"",
			run, cmp.Or(state.Holders[0].User, api.UserNobody))
	case len(state.Holders) > 0 && state.Holders[0].Session != "":
		return render.Conflict("it", state.Holders) + "\n  That job may still be at work. Let it finish, " +
			"or cancel it where it runs. If it is dead, its lock expires by itself"
	case len(state.Holders) > 0:
		return render.Conflict("it", state.Holders) + "\n  Only if no work relies on that hold, add --run-id " +
			render.Pasteable(state.Holders[0].RunID)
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

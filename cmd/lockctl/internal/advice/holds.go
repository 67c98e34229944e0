package advice

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// MayBeHeld adds the command that releases names to the error of their acquire, if that may have been granted.
// release is the command with its flags. It has no token, because the grant has not arrived.
func MayBeHeld(err error, release []string, names ...string) error {
	if !errors.Is(err, client.ErrOutcomeUnknown) {
		return err
	}
	if CheckNames(locks.RuleForAll, names...) != nil {
		release = append(slices.Clip(release), "--literal")
	}
	return fmt.Errorf("%w\nThe lock may be held now. This releases it: lockctl %s",
		err, render.QuotedWords(slices.Concat(release, []string{"--"}, names)))
}

// MayHoldReferences is MayBeHeld for the error of ask, which may be for a pool. release is the command
// that releases references. isNewRun says that the run holds nothing else.
func MayHoldReferences(err error, ask api.LockAcquire, isNewRun bool, release ...string) error {
	release = append(release, "--run-id", ask.RunID)
	switch {
	case ask.Any == 0 && ask.Where == nil:
		var refs []string
		for _, want := range ask.Refs {
			refs = append(refs, want.Ref)
		}
		return MayBeHeld(err, release, refs...)
	case isNewRun:
		return MayBeHeld(err, []string{"runs", "release"}, ask.RunID)
	case errors.Is(err, client.ErrOutcomeUnknown): // a release of the whole pool would be refused
		return fmt.Errorf("%w\nA part of the pool may be held now. This shows which: %s",
			err, render.CommandForID("runs show", ask.RunID))
	}
	return err
}

// CheckNoGroup refuses "--any 1 lab", which would lock lab itself although resources are below it.
func CheckNoGroup(ctx context.Context, cluster *client.Client, refs []string, count uint32) error {
	if count != 1 || len(refs) != 1 {
		return nil
	}
	list, err := cluster.ResourceList(ctx, refs[0], nil, client.Most(1))
	if err != nil || len(list.Resources) == 0 || list.Resources[0].Ref == locks.Clean(refs[0]) {
		return nil
	}
	return exit.Usagef("--any 1 would lock %s itself; to get a resource below it, add --select or --where. "+
		"To lock that name, leave --any out", render.Name(refs[0]))
}

// SayPrevious warns if an earlier holder's work failed, its session expired or its hold was broken.
func SayPrevious(out *render.Printer, name string, g api.Grant) {
	if p := g.Previous; p != nil {
		out.Say("an earlier holder of %s, run %s, did not release it (%s): check what it left behind",
			render.Name(name), p.RunID, p.End)
	}
	p := g.PreviousFailure
	repeatsPrevious := p != nil && g.Previous != nil && p.Failure == string(g.Previous.End)
	if p != nil && !repeatsPrevious {
		out.Say("an earlier holder of %s, run %s, failed: %s", render.Name(name), p.RunID, render.Printable(p.Failure))
	}
}

// LostLock is the error of a session that is alive, but no longer has all its locks.
func LostLock(session string) error {
	return fmt.Errorf("session %s has lost a lock: it was broken, or taken over. "+
		"\"lockctl losses\" shows who broke a lock, and why", session)
}

// WhyTaken says who has broken one of the holds with tokens on names, and why.
// It is empty if they have ended in another way, or if the cluster does not tell in time.
func WhyTaken(ctx context.Context, cluster *client.Client, k locks.Kind, names []string, tokens []uint64) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for i, name := range names {
		if e, found := k.Break(ctx, cluster, name, tokens[i]); found {
			return render.Name(name) + " was " + render.Taken(e)
		}
	}
	return ""
}

// SharedTreeLock says whom a shared tree hold without a session lets in.
func SharedTreeLock(ref string) string {
	return "warning: a shared tree lock on " + render.Name(ref) + " lets in readers, and also jobs with --limit and " +
		"FleetLock's reboots with a limit above 1. Only an exclusive one, or a freeze, stops those"
}

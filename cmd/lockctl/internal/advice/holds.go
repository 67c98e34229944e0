package advice

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// MayBeHeld adds the command that releases a lock to the error of its acquire, if that may have
// been granted.
func MayBeHeld(err error, release ...string) error {
	if !errors.Is(err, client.ErrOutcomeUnknown) {
		return err
	}
	return fmt.Errorf("%w\nThe lock may be held now. This releases it: lockctl %s", err, render.QuotedWords(release))
}

// MayHoldReferences is MayBeHeld for the error of ask, which may be for a pool. release is the command
// that releases references. isNewRun says that the run holds nothing else.
func MayHoldReferences(err error, ask api.LockAcquire, isNewRun bool, release ...string) error {
	release = append(release, "--run-id", ask.RunID)
	switch {
	case ask.Any == 0 && ask.Where == nil:
		for _, want := range ask.Refs {
			release = append(release, want.Ref)
		}
		return MayBeHeld(err, release...)
	case isNewRun:
		return MayBeHeld(err, "runs", "release", ask.RunID)
	case errors.Is(err, client.ErrOutcomeUnknown): // a release of the whole pool would be refused
		return fmt.Errorf("%w\nA part of the pool may be held now. This shows which: lockctl runs show %s",
			err, render.Pasteable(ask.RunID))
	}
	return err
}

// SayIfGroup warns of "--any 1 lab", which locks lab itself although resources are below it.
func SayIfGroup(ctx context.Context, cluster *client.Client, out *render.Printer, refs []string, count uint32) {
	if count != 1 || len(refs) != 1 {
		return
	}
	list, err := cluster.ResourceList(ctx, refs[0], nil)
	if err == nil && len(list.Resources) > 0 && list.Resources[0].Ref != locks.Clean(refs[0]) {
		out.Say("warning: this locks %s itself; to get a resource below it, add --select or --where", render.Name(refs[0]))
	}
}

// SayPrevious warns if the last holder's work failed, its session expired or its hold was broken.
func SayPrevious(out *render.Printer, name string, g api.Grant) {
	if p := g.Previous; p != nil {
		out.Say("the last holder of %s, run %s, did not release it (%s): check what it left behind",
			render.Name(name), p.RunID, p.End)
	}
	if p := g.PreviousFailure; p != nil {
		out.Say("the last holder of %s, run %s, failed: %s", render.Name(name), p.RunID, render.Printable(p.Failure))
	}
}

// WhyTaken says who has broken one of the holds with tokens on names, and why, or that one was taken over.
// It is empty if they have ended in another way, or if the cluster does not tell in time.
func WhyTaken(ctx context.Context, cluster *client.Client, k locks.Kind, names []string, tokens []uint64) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for i, name := range names {
		if e, found := k.Break(ctx, cluster, name, tokens[i]); found {
			return render.Name(name) + " was " + render.Taken(e)
		}
	}
	for i, name := range names {
		e, found := k.Ending(ctx, cluster, name, tokens[i])
		if found && e.End == api.WasReplaced {
			return "another process with the same run id has taken over " + render.Name(name)
		}
	}
	return ""
}

// SharedTreeLock says whom a shared tree hold without a session lets in.
func SharedTreeLock(ref string) string {
	return "warning: a shared tree lock on " + render.Name(ref) + " lets in readers, and also jobs with --limit and " +
		"FleetLock's reboots with a limit above 1. Only an exclusive one, or a freeze, stops those"
}

// PromoteCommand returns the command that puts one request ahead of the ordinary ones.
func PromoteCommand(n *locks.Entry, w api.Wait, reason string) string {
	return fmt.Sprintf("lockctl promote %s%s --request %d --reason %s",
		n.Kind.Flag(), render.Pasteable(n.Name), w.Request, render.Pasteable(reason))
}

// ReleaseCommand returns the command with which its user ends a persistent hold.
func ReleaseCommand(k locks.Kind, run string, names ...string) string {
	words := []string{"release"}
	if k == locks.Key {
		words = []string{"key", "release"}
	}
	return "lockctl " + render.QuotedWords(append(append(words, names...), "--run-id", run))
}

// ReleaseHoldCommand is ReleaseCommand for h alone. It does not stop a retry that has taken the hold over since.
func ReleaseHoldCommand(n *locks.Entry, h api.Hold) string {
	group := "lock"
	if n.Kind == locks.Key {
		group = "key"
	}
	words := []string{group, "release", n.Name, "--run-id", h.RunID, "--token", render.Token(h.Token)}
	return "lockctl " + render.QuotedWords(words)
}

// LiftCommand returns the command with which a user who has the rule break ends a persistent hold.
func LiftCommand(k locks.Kind, name string, h api.Hold) string {
	return ReleaseCommand(k, h.RunID, name) + " --user " + render.Pasteable(cmp.Or(h.User, api.UserNobody))
}

// BreakCommand returns the command that breaks one hold.
func BreakCommand(n *locks.Entry, h api.Hold, reason string) string {
	return fmt.Sprintf("lockctl break %s%s --token %d --reason %s", n.Kind.Flag(), render.Pasteable(n.Name), h.Token, render.Pasteable(reason))
}

// RemoveCommand returns the command that takes one request out of the queue.
func RemoveCommand(n *locks.Entry, w api.Wait, reason string) string {
	return fmt.Sprintf("lockctl break %s%s --request %d --reason %s",
		n.Kind.Flag(), render.Pasteable(n.Name), w.Request, render.Pasteable(reason))
}

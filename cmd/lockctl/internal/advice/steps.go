package advice

import (
	"fmt"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A Step is a command to copy. "why" prints Effect after it. Other messages print lead before it, and leave out a
// step without one, for which there is a gentler alternative.
type Step struct {
	Command string `json:"command"`
	Effect  string `json:"effect"`
	lead    string
}

// InTheWay is what keeps a run from its lock.
type InTheWay struct {
	Freezes []api.Freeze
	Holds   []api.NamedHold
	// Ahead is a request that could leave the queue of Name, and Behind one that could go first. Both may be zero.
	Name          *locks.Entry
	Ahead, Behind api.Wait
}

// Steps is the one place that decides what lockctl recommends. People paste a command hours later, so each either
// names its hold or its request by a number that is never used again, or asks.
func (w InTheWay) Steps() (steps []Step) {
	for _, f := range w.Freezes {
		const effect = "remove the freeze; waiting jobs then start"
		steps = append(steps, Step{UnfreezeCommand(f), effect, "when work may resume, with break permission"})
	}
	for _, h := range w.Holds {
		steps = append(steps, holdSteps(entryOf(h), h.Hold)...)
	}
	if a := w.Ahead; a.Request != 0 {
		effect := "take " + a.RunID + " out of the queue"
		steps = append(steps, Step{RemoveCommand(w.Name, a, "WHY"), effect, "with break permission, " + effect})
	}
	if b := w.Behind; b.Request != 0 {
		const lead = "with break permission, this lets it go first"
		steps = append(steps, Step{PromoteCommand(w.Name, b, "WHY"), "let " + b.RunID + " go first", lead})
	}
	return slices.CompactFunc(steps, func(a, b Step) bool { return a.Command == b.Command })
}

func holdSteps(n *locks.Entry, h api.Hold) []Step {
	takeAway := Step{Command: BreakCommand(n, h, "WHY")}
	switch hasMinHold := !h.MinHoldUntil.IsZero(); {
	case locks.HasEnded(h) && hasMinHold:
		const effect = "unblock it now, so that the job can run again"
		return []Step{{takeAway.Command, effect, "with break permission, this unblocks it"}}
	case locks.HasEnded(h): // no command shortens a lock delay, or the wait for a broken job
		return nil
	case hasMinHold: // the token outlasts the job, and would then unblock the name. Without it, break asks
		takeAway.Command = render.Command("break "+n.Kind.Flag(), n.Name, "--reason", "WHY")
	}
	what := "it"
	if h.Scope == api.Tree {
		what = "the whole tree"
	}
	if !locks.IsAtWork(h) {
		takeAway.Effect = "take " + what + " away from " + h.RunID + " instead, which counts as a loss"
		return []Step{persistentStep(n, h), takeAway}
	}
	takeAway.lead = "if run " + h.RunID + " hangs, stop it on its host. As a last resort, with break permission"
	takeAway.Effect = "take " + what + " away: " + h.RunID + " stops halfway"
	return []Step{takeAway}
}

// persistentStep releases a hold without a session.
func persistentStep(n *locks.Entry, h api.Hold) Step {
	asUser, who := "", ""
	if h.User != "" {
		asUser, who = " as user "+h.User, ", as user "+h.User+" or with break permission"
	}
	if h.Kept && h.Failure != "" {
		retry := "a retry" + asUser + " with --run-id " + render.Pasteable(h.RunID) + " takes it over. "
		const effect = "release it after a repair"
		return Step{ReleaseCommand(n, h), effect + who, retry + "After a repair, this releases it" + who}
	}
	when := "if run " + h.RunID + " no longer needs its hold"
	return Step{ReleaseCommand(n, h), "release it " + when + who, when + ", this releases it" + who}
}

// Lines returns the steps as lines of a message.
func (w InTheWay) Lines() (lines []string) {
	for _, s := range w.Steps() {
		if s.lead != "" {
			lines = append(lines, s.lead+": "+s.Command)
		}
	}
	return lines
}

// entryOf returns the kind and the name of a hold.
func entryOf(h api.NamedHold) *locks.Entry {
	kind, name := locks.Split(api.Name{Key: h.Key, Ref: h.Ref})
	return &locks.Entry{Kind: kind, Name: name}
}

// ReleaseCommand returns the command that releases h, and no later hold of that run.
func ReleaseCommand(n *locks.Entry, h api.Hold) string {
	words := "lock release"
	if n.Kind == locks.Key {
		words = "key release"
	}
	return render.Command(words, n.Name, "--run-id", h.RunID, "--token", render.Token(h.Token))
}

// BreakCommand returns the command that breaks one hold.
func BreakCommand(n *locks.Entry, h api.Hold, reason string) string {
	return render.Command("break "+n.Kind.Flag(), n.Name, "--token", render.Token(h.Token), "--reason", reason)
}

// RemoveCommand returns the command that takes one request out of the queue.
func RemoveCommand(n *locks.Entry, w api.Wait, reason string) string {
	return render.Command("break "+n.Kind.Flag(), n.Name, "--request", fmt.Sprint(w.Request), "--reason", reason)
}

// PromoteCommand returns the command that puts one request ahead of the ordinary ones.
func PromoteCommand(n *locks.Entry, w api.Wait, reason string) string {
	return render.Command("promote "+n.Kind.Flag(), n.Name, "--request", fmt.Sprint(w.Request), "--reason", reason)
}

// UnfreezeCommand returns the command that removes one freeze.
func UnfreezeCommand(f api.Freeze) string { return render.Command("unfreeze", f.Ref, "--id", f.ID) }

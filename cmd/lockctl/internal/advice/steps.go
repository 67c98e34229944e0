package advice

import (
	"fmt"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A Step is a command to copy. "why" prints Effect after it, and other messages print lead before it.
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
		steps = append(steps, Step{
			UnfreezeCommand(f), "remove the freeze; waiting jobs then start", "when work may resume, with break permission",
		})
	}
	for _, h := range w.Holds {
		steps = append(steps, holdSteps(entryOf(h), h.Hold)...)
	}
	if a := w.Ahead; a.Request != 0 {
		effect := "take " + a.RunID + " out of the queue"
		steps = append(steps, Step{RemoveCommand(w.Name, a, "WHY"), effect, "with break permission, " + effect})
	}
	if b := w.Behind; b.Request != 0 {
		steps = append(steps, Step{
			PromoteCommand(w.Name, b, "WHY"), "let " + b.RunID + " go first", "with break permission, this lets it go first",
		})
	}
	return slices.CompactFunc(steps, func(a, b Step) bool { return a.Command == b.Command })
}

func holdSteps(n *locks.Entry, h api.Hold) []Step {
	takeAway := Step{Command: BreakCommand(n, h, "WHY")}
	switch hasMinHold := !h.MinHoldUntil.IsZero(); {
	case locks.HasEnded(h) && hasMinHold:
		const effect = "unblock it now, so that the job can run again"
		return []Step{{takeAway.Command, effect, "with break permission, this unblocks it"}}
	case locks.HasEnded(h): // no command shortens a lock delay
		return nil
	case hasMinHold: // the token outlasts the job, and would then unblock the name. Without it, break asks
		takeAway.Command = render.Command("break "+n.Kind.Flag(), n.Name, "--reason", "WHY")
	}
	takeAway.Effect = "take it away from " + h.RunID + ", if no work relies on it"
	if h.Session != "" {
		takeAway.Effect = "take it away: " + h.RunID + " stops halfway, and the next may overlap it"
	}
	if runsAtMostOnce(h) {
		takeAway.Effect += "; this cancels its min-hold, so the job can run again"
	}
	if locks.IsAtWork(h) {
		takeAway.lead = "if run " + h.RunID + " hangs, stop it on its host. As a last resort, with break permission"
		return []Step{takeAway}
	}
	return persistentSteps(n, h, takeAway)
}

// persistentSteps returns the step for the user of a hold without a session, and then the step for other users.
func persistentSteps(n *locks.Entry, h api.Hold, takeAway Step) []Step {
	asUser := ""
	if h.User != "" {
		asUser = " as user " + h.User
	}
	release := Step{
		ReleaseCommand(n, h), "release it" + asUser + ", if " + h.RunID + " no longer needs it",
		"if run " + h.RunID + " no longer needs its hold, this releases it" + asUser,
	}
	if h.Kept && h.Failure != "" {
		release.Effect = "release it" + asUser + " after a repair"
		release.lead = fmt.Sprintf("a retry%s with --run-id %s takes it over. After a repair, this releases it",
			asUser, render.Pasteable(h.RunID))
	}
	if n.Kind == locks.Key && h.User != "" {
		lift := ReleaseCommand(n, h, "--user", h.User)
		return []Step{release, {lift, "release it as another user", "as another user, with break permission"}}
	}
	// "release --user" takes no token for a reference, so it could release a later hold.
	takeAway.lead = "or take it away, with break permission. That counts as a loss"
	return []Step{release, takeAway}
}

// Lines returns the steps as lines of a message.
func (w InTheWay) Lines() (lines []string) {
	for _, s := range w.Steps() {
		lines = append(lines, s.lead+": "+s.Command)
	}
	return lines
}

// entryOf returns the kind and the name of a hold.
func entryOf(h api.NamedHold) *locks.Entry {
	kind, name := locks.Split(api.Name{Key: h.Key, Ref: h.Ref})
	return &locks.Entry{Kind: kind, Name: name}
}

// runsAtMostOnce reports whether a hold would keep its name blocked however its job ends. A break cancels that.
func runsAtMostOnce(h api.Hold) bool {
	return !locks.HasEnded(h) && !h.MinHoldUntil.IsZero() && !h.UntilSuccess
}

// ReleaseCommand returns the command with which its user releases h, and no later hold of that run.
func ReleaseCommand(n *locks.Entry, h api.Hold, moreFlags ...string) string {
	words := "lock release"
	if n.Kind == locks.Key {
		words = "key release"
	}
	flags := []string{"--run-id", h.RunID, "--token", render.Token(h.Token)}
	return render.Command(words, n.Name, append(flags, moreFlags...)...)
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

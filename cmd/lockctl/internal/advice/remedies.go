package advice

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A remedy is a line that names the command which ends a wait or a refusal, and when to use it.

// maxRemedies bounds the holds, and the freezes, for which one message has remedies.
const maxRemedies = 3

// Remedies says how to remove the first of the holds that are in the way. It names only one of the running jobs,
// which usually finish by themselves.
func Remedies(ctx context.Context, cluster *client.Client, holds []api.NamedHold) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var others []api.NamedHold
	for _, h := range holds {
		isListed := slices.ContainsFunc(others, func(other api.NamedHold) bool { return other.Token == h.Token })
		if !locks.IsAtWork(h.Hold) && !isListed && len(others) < maxRemedies {
			others = append(others, h)
		}
	}
	for _, h := range others {
		if h.RunID == "" {
			lines = append(lines, unblockLines(ctx, cluster, h)...)
		} else {
			lines = append(lines, releaseLine(ctx, cluster, h))
		}
	}
	if i := slices.IndexFunc(holds, func(h api.NamedHold) bool { return locks.IsAtWork(h.Hold) }); i >= 0 {
		lines = append(lines, runningLines(holds[i])...)
	}
	return lines
}

// Indented begins each line with a newline and an indent.
func Indented(lines []string) string {
	return render.JoinFunc(lines, "", func(line string) string { return "\n  " + line })
}

// entryOf returns the kind and the name of a hold.
func entryOf(h api.NamedHold) *locks.Entry {
	kind, name := locks.Split(api.Name{Key: h.Key, Ref: h.Ref})
	return &locks.Entry{Kind: kind, Name: name}
}

// unblockLines is for a hold that has ended, and keeps its name blocked.
func unblockLines(ctx context.Context, cluster *client.Client, h api.NamedHold) []string {
	lines := lastRunLines(ctx, cluster, h)
	if h.MinHoldUntil.IsZero() {
		return lines
	}
	return append(lines, "with break permission, this unblocks it: "+BreakCommand(entryOf(h), h.Hold, "WHY"),
		minHoldNote(h.Hold))
}

// minHoldNote is for a person who is about to repeat the job of h, or whose repeat is already waiting.
func minHoldNote(h api.Hold) string {
	return "a run without " + MinHoldFlags(h) + " then leaves the name free, so a later attempt repeats the job"
}

// lastRunLines says how the run of a hold that has ended went, if the cluster tells.
func lastRunLines(ctx context.Context, cluster *client.Client, h api.NamedHold) (lines []string) {
	n := entryOf(h)
	if e, found := n.Kind.Ending(ctx, cluster, n.Name, h.Token); found {
		result := render.LastRun(h.Hold, e)
		lines = append(lines, fmt.Sprintf("the last run of %s, %s, %s", render.Name(n.Name), e.RunID, result))
	}
	if h.MinHoldUntil.IsZero() {
		lines = append(lines, "a lock delay expires within a minute, and no command shortens it")
	}
	return lines
}

// MinHoldFlags returns the flags with which the job of h has asked for its min-hold.
func MinHoldFlags(h api.Hold) string {
	flags := "--min-hold " + render.Span(h.MinHoldUntil.Sub(h.AcquiredAt).Milliseconds())
	if h.UntilSuccess {
		flags += " --until-success"
	}
	return flags
}

// releaseLine is for a persistent hold.
func releaseLine(ctx context.Context, cluster *client.Client, h api.NamedHold) string {
	n := entryOf(h)
	retry, release := "a retry", "this releases it: "+ReleaseHoldCommand(n, h.Hold)
	if isOfAnotherUser(ctx, cluster, h.Hold) {
		retry += " by user " + cmp.Or(h.User, api.UserNobody)
		release = "this releases it, with break permission: " + LiftCommand(n.Kind, n.Name, h.Hold)
	}
	if h.Kept && h.Failure != "" {
		return fmt.Sprintf("%s with --run-id %s takes it over. After a repair, %s",
			retry, render.Pasteable(h.RunID), release)
	}
	return fmt.Sprintf("if run %s no longer needs its hold, %s", h.RunID, release)
}

// runningLines is for a hold under which a job is at work.
func runningLines(h api.NamedHold) []string {
	n, hangs := entryOf(h), "if run "+h.RunID+" hangs, stop it on its host. As a last resort, with break permission: "
	if h.MinHoldUntil.IsZero() {
		return []string{hangs + BreakCommand(n, h.Hold, "WHY")}
	}
	when := "when run " + h.RunID + " ends"
	if h.UntilSuccess {
		when = "if run " + h.RunID + " succeeds"
	}
	// The token outlasts the job, and would then unblock the name. Without it, break shows the state and asks.
	return []string{
		when + ", its min-hold keeps the name blocked until " + render.Time(h.MinHoldUntil),
		hangs + "lockctl break " + n.Kind.Flag() + render.Pasteable(n.Name) + " --reason WHY",
	}
}

// UnfreezeRemedies says how to remove the first freezes.
func UnfreezeRemedies(freezes []api.Freeze) (lines []string) {
	for _, f := range freezes {
		line := "when work may resume, with break permission: " + UnfreezeCommand(f)
		if !slices.Contains(lines, line) && len(lines) < maxRemedies {
			lines = append(lines, line)
		}
	}
	return lines
}

// RunsAtMostOnce reports whether a hold would keep its name blocked however its job ends. A break cancels that.
func RunsAtMostOnce(h api.Hold) bool {
	return h.RunID != "" && !h.MinHoldUntil.IsZero() && !h.UntilSuccess
}

// BeforeBreak says what a person must know about the min-hold or the lock delay of h, before it is broken.
func BeforeBreak(ctx context.Context, cluster *client.Client, n *locks.Entry, h api.Hold) (notes []string) {
	if RunsAtMostOnce(h) {
		return []string{fmt.Sprintf(
			"warning: breaking run %s also cancels its --min-hold, so the job can run again before %s",
			h.RunID, render.Time(h.MinHoldUntil))}
	}
	if h.RunID != "" {
		return nil
	}
	notes = lastRunLines(ctx, cluster, n.Kind.Named(n.Name, h))
	if h.MinHoldUntil.IsZero() {
		return notes
	}
	effect := "once it is unblocked, the job can run again"
	if n.WaiterCount > 0 {
		effect += ". A waiting run starts at once"
	}
	return append(notes, effect, minHoldNote(h))
}

package advice

import (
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
func unblockLines(ctx context.Context, cluster *client.Client, h api.NamedHold) (lines []string) {
	n := entryOf(h)
	if e, found := n.Kind.Ending(ctx, cluster, n.Name, h.Token); found {
		lines = append(lines, fmt.Sprintf("the last run of %s, %s, %s", render.Name(n.Name), e.RunID, render.Ending(e)))
	}
	if h.MinHoldUntil.IsZero() {
		return append(lines, "a lock delay expires within a minute, and no command shortens it")
	}
	return append(lines, "with break permission, this unblocks it: "+BreakCommand(n, h.Hold, "WHY"))
}

// releaseLine is for a persistent hold.
func releaseLine(ctx context.Context, cluster *client.Client, h api.NamedHold) string {
	n := entryOf(h)
	release := "this releases it: " + ReleaseCommand(n.Kind, h.RunID, n.Name)
	if isOfAnotherUser(ctx, cluster, h.Hold) {
		release = "this releases it, with break permission: " + LiftCommand(n.Kind, n.Name, h.Hold)
	}
	if h.Kept && h.Failure != "" {
		return fmt.Sprintf("a retry with --run-id %s takes it over. After a repair, %s",
			render.Pasteable(h.RunID), release)
	}
	return fmt.Sprintf("if run %s no longer needs its hold, %s", h.RunID, release)
}

// runningLines is for a hold under which a job is at work.
func runningLines(h api.NamedHold) (lines []string) {
	if !h.MinHoldUntil.IsZero() {
		when := "when run " + h.RunID + " ends"
		if h.UntilSuccess {
			when = "if run " + h.RunID + " succeeds"
		}
		lines = append(lines, when+", its min-hold keeps the name blocked until "+render.Time(h.MinHoldUntil))
	}
	resort := "As a last resort"
	if RunsAtMostOnce(h.Hold) {
		resort += ", which lets the job run again"
	}
	return append(lines, fmt.Sprintf("if run %s hangs, stop it on its host. %s: %s",
		h.RunID, resort, BreakCommand(entryOf(h), h.Hold, "WHY")))
}

// UnfreezeRemedies says how to remove the first freezes.
func UnfreezeRemedies(freezes []api.Freeze) (lines []string) {
	for _, f := range freezes {
		line := "when work may resume: " + UnfreezeCommand(f)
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

// BreakCancelsMinHold warns of the break of a hold that RunsAtMostOnce.
func BreakCancelsMinHold(h api.Hold) string {
	return fmt.Sprintf("warning: breaking run %s also cancels its --min-hold, so the job can run again before %s",
		h.RunID, render.Time(h.MinHoldUntil))
}

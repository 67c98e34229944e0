package advice

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// maxRemedies bounds the holds, and the freezes, for which one message has steps.
const maxRemedies = 3

// keptLookupTime is longer than lookupTime, because the status file depends on that read.
const keptLookupTime = 5 * time.Second

// Remedies returns the lines of a message about the first freezes and holds that are in the way: their steps, and
// what to know before them. Running jobs usually finish by themselves, so it names only one, and suggests no break.
func Remedies(ctx context.Context, cluster *client.Client, freezes []api.Freeze, holds []api.NamedHold) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var first InTheWay
	for _, f := range freezes {
		isListed := func(other api.Freeze) bool { return other.Ref == f.Ref && other.ID == f.ID }
		if !slices.ContainsFunc(first.Freezes, isListed) && len(first.Freezes) < maxRemedies {
			first.Freezes = append(first.Freezes, f)
		}
	}
	var chosen []api.NamedHold
	for _, h := range holds {
		isListed := slices.ContainsFunc(chosen, func(other api.NamedHold) bool { return other.Token == h.Token })
		if !locks.IsAtWork(h.Hold) && !isListed && len(chosen) < maxRemedies {
			chosen = append(chosen, h)
		}
	}
	lines := first.Lines()
	for _, h := range chosen {
		lines = slices.Concat(lines, notesOn(ctx, cluster, h), InTheWay{Holds: []api.NamedHold{h}}.Lines())
	}
	if i := slices.IndexFunc(holds, func(h api.NamedHold) bool { return locks.IsAtWork(h.Hold) }); i >= 0 {
		job, n := holds[i], entryOf(holds[i])
		lines = append(lines, notesOn(ctx, cluster, job)...)
		lines = append(lines, "if run "+job.RunID+" hangs, stop it on its host. This shows more: "+
			render.Command("why "+n.Kind.Flag(), n.Name))
	}
	return lines
}

// KeptHolds describes the holds that a run has kept after its job.
type KeptHolds struct {
	// Steps says how to release them, in a text that continues a sentence.
	Steps     string
	IsFailure bool
	// Lasts is the longest time for which one is kept. A min-hold or a lock delay can prolong it (rule 24).
	Lasts time.Duration
}

// Kept reads what run has kept of the names, because a kept hold has a new token. The result is zero if there is
// nothing, or after an error.
func Kept(ctx context.Context, cluster *client.Client, run string, names []string) (kept KeptHolds) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), keptLookupTime)
	defer cancel()
	state, err := cluster.RunGet(ctx, run, client.Most(locks.MaxRead))
	if err != nil {
		return kept
	}
	for _, h := range state.Holds {
		if !h.Kept || !slices.Contains(names, h.Key+h.Ref) {
			continue
		}
		kept.IsFailure = kept.IsFailure || h.Failure != ""
		kept.Lasts = max(kept.Lasts, h.EndsAt.Sub(h.AcquiredAt).Round(time.Second))
		if kept.Steps == "" {
			kept.Steps = ". " + strings.TrimSpace(sentences(InTheWay{Holds: []api.NamedHold{h}}.Lines()))
		} else {
			kept.Steps += "; " + ReleaseCommand(entryOf(h), h.Hold)
		}
	}
	return kept
}

// sentences begins each line with a newline and a capital letter.
func sentences(lines []string) string {
	return render.JoinFunc(lines, "", func(line string) string { return "\n" + strings.ToUpper(line[:1]) + line[1:] })
}

// Indented begins each line with a newline and an indent.
func Indented(lines []string) string {
	return render.JoinFunc(lines, "", func(line string) string { return "\n  " + line })
}

// notesOn returns what a person must know about what keeps the name of h blocked, now or after its job.
func notesOn(ctx context.Context, cluster *client.Client, h api.NamedHold) (notes []string) {
	hasMinHold := !h.MinHoldUntil.IsZero()
	blocks := "its min-hold keeps the name blocked until " + render.Time(h.MinHoldUntil)
	switch {
	case locks.HasEnded(h.Hold):
	case !hasMinHold:
		return nil
	case h.UntilSuccess:
		return []string{"if run " + h.RunID + " succeeds, " + blocks}
	default:
		return []string{"when run " + h.RunID + " ends, " + blocks}
	}
	n := entryOf(h)
	if e, found := n.Kind.LastEnding(ctx, cluster, n.Name, h.Hold); found {
		notes = append(notes,
			fmt.Sprintf("the last run of %s, %s, %s", render.Name(n.Name), e.RunID, render.LastRun(h.Hold, e)))
	}
	if h.StoppingRunID != "" {
		notes = append(notes, render.Stopping(h.Hold)+", and no command shortens that")
	} else if !hasMinHold {
		notes = append(notes, "a lock delay expires within a minute, and no command shortens it")
	}
	if !hasMinHold {
		return notes
	}
	return append(notes, "if you unblock it, a run without "+MinHoldFlags(h.Hold)+
		" then leaves the name free, so a later attempt repeats the job")
}

// MinHoldFlags returns the flags with which the job of h has asked for its min-hold.
func MinHoldFlags(h api.Hold) string {
	flags := "--min-hold " + render.Span(h.MinHoldUntil.Sub(h.AcquiredAt).Milliseconds())
	if h.UntilSuccess {
		flags += " --until-success"
	}
	return flags
}

package why

import (
	"context"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// This file explains the holds that have ended, and keep their name blocked for a min-hold, a break or a lock delay.

// findEndings reads how the last holds have ended, unless each hold in the way has a run. It leaves out what it
// cannot read.
func (e *Explanation) findEndings(ctx context.Context, r reader) {
	if e.State == "free" || slices.ContainsFunc(e.Holders, locks.HasEnded) {
		if history, err := r.cluster.History(ctx, e.Kind.Name(e.Name), r.options...); err == nil {
			e.endings = history.Endings
		}
	}
	for _, h := range render.Shown(e.CoveredBy) {
		if !locks.HasEnded(h.Hold) {
			continue
		}
		if ending, found := locks.Reference.LastEnding(ctx, r.cluster, h.Ref, h.Hold, r.options...); found {
			e.endings = append(e.endings, ending)
		}
	}
}

// lastRun names the run of a hold that has ended, and says how. It is empty if the history does not have it.
func (e *Explanation) lastRun(h api.Hold) string {
	i := slices.IndexFunc(e.endings, func(ending api.Ending) bool { return locks.IsEndingOf(ending, h) })
	if i < 0 {
		return ""
	}
	return e.endings[i].RunID + " " + render.LastRun(h, e.endings[i])
}

// lastTrouble says how the last run of a free name has ended, unless that was without a failure or a loss.
func (e *Explanation) lastTrouble() string {
	if e.State != "free" || len(e.endings) == 0 {
		return ""
	}
	last := e.endings[0]
	if last.Failure == "" && last.End != api.Expired && last.End != api.WasBroken {
		return ""
	}
	return render.Printable(fmt.Sprintf("Its last run, %s, %s", last.RunID, render.Ending(last))) + "\n"
}

// blockedFacts is facts for a hold that has ended.
func (e *Explanation) blockedFacts(h api.Hold) [][2]string {
	return [][2]string{
		{"last run", e.lastRun(h)}, {"user", h.User}, {"token", fmt.Sprint(h.Token)}, {"slot", render.Slot(h)},
		{"host", h.Client.Host}, {"program", h.Client.Name}, {"started", render.Time(h.AcquiredAt)},
		{"reason", h.Reason}, {"blocked", render.Blocked(h)}, {"stopping", render.Stopping(h)},
	}
}

func kindOf(r *api.RunRequest) locks.Kind {
	if r.Key != "" {
		return locks.Key
	}
	return locks.Reference
}

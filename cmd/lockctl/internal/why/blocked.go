package why

import (
	"context"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// This file explains the holds that have ended, and keep their name blocked for a min-hold, a break or a lock delay.
// They belong to no run, so no request lists them among its blockers.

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

// blockedNames reads the first ended holds that are in the way of r. It leaves out what it cannot read.
func blockedNames(ctx context.Context, cluster *client.Client, r *api.RunRequest) (found []api.NamedHold) {
	add := func(holds ...api.NamedHold) {
		for _, h := range holds {
			isListed := slices.ContainsFunc(found, func(other api.NamedHold) bool { return other.Token == h.Token })
			if locks.HasEnded(h.Hold) && !isListed && len(found) < maxBlockers {
				found = append(found, h)
			}
		}
	}
	addEntries := func(entries ...*locks.Entry) {
		for _, n := range entries {
			for _, h := range n.Holders {
				add(n.Kind.Named(n.Name, h))
			}
			add(n.CoveredBy...)
		}
	}
	if r.Where != nil {
		if list, err := cluster.ResourceList(ctx, r.Refs[0].Ref, r.Where); err == nil {
			for _, x := range list.Resources {
				add(x.Holders...)
			}
		}
		return found
	}
	for i, name := range render.Shown(locks.Requested(r)) {
		if n, err := kindOf(r).Get(ctx, cluster, name, client.Most(render.MaxShown)); err == nil {
			addEntries(n)
		}
		if r.Key == "" && r.Refs[i].Scope == api.Tree {
			below, _, _, _ := locks.Reference.List(ctx, cluster, client.Page{Prefix: name + "/", Limit: locks.MaxRead})
			addEntries(below...)
		}
	}
	return found
}

func kindOf(r *api.RunRequest) locks.Kind {
	if r.Key != "" {
		return locks.Key
	}
	return locks.Reference
}

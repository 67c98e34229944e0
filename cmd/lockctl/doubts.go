package main

import (
	"context"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// An empty result looks like good news, but the name may be wrong, or the command may have left something out.

// maxChecked bounds the names of one command that are checked.
const maxChecked = 4

// warnOfNames applies check to names, and reports whether it has warned.
func (a *app) warnOfNames(ctx context.Context, r *request, check advice.NameCheck, names ...string) (hasWarned bool) {
	check.Cluster, check.Options = r.cluster, readOptions(r.Context)
	command := strings.TrimPrefix(r.Command.HelpName, "lockctl ")
	for _, name := range names[:min(len(names), maxChecked)] {
		if strings.Contains(name, "*") && advice.PatternNote(command, name, false, false) != "" {
			continue // the command line has warned already
		}
		if doubt := check.Doubt(ctx, name); doubt != "" {
			a.out.Say("warning: %s", doubt)
			hasWarned = true
		}
	}
	return hasWarned
}

// checkName is for a command that has found nothing at its argument, a name of kind k.
func (a *app) checkName(ctx context.Context, r *request, k locks.Kind) (hasWarned bool) {
	return a.warnOfNames(ctx, r, advice.NameCheck{Kind: k, Purpose: advice.ToRead}, r.args...)
}

// checkPrefix is checkName for a prefix.
func (a *app) checkPrefix(ctx context.Context, r *request) {
	a.warnOfNames(ctx, r, advice.NameCheck{Kind: locks.Reference, Purpose: advice.ToList}, r.args...)
}

// checkFrozenName warns if f seems to have the wrong name. The function that it returns lists the work below f, but
// gives no all-clear after that warning.
func (a *app) checkFrozenName(ctx context.Context, r *request, f api.Freeze) (sayWork func(*api.Work)) {
	check := advice.NameCheck{Kind: locks.Reference, Purpose: advice.ToStop, MustBeKnown: true}
	isDoubted := a.warnOfNames(ctx, r, check, f.Ref)
	return func(work *api.Work) {
		if isDoubted && work.RunningCount+work.PersistentCount == 0 {
			a.out.Say("jobs on other names keep running and starting. If the name is wrong, remove this freeze: %s",
				advice.UnfreezeCommand(f))
			return
		}
		a.out.Say("%s", advice.StillRunning(work)+advice.StillHeld(work))
	}
}

// sayShortHistoryOmits says what the last endings of a name leave out.
func (a *app) sayShortHistoryOmits(ctx context.Context, r *request, got *api.History) {
	if len(got.Endings) == 0 {
		a.checkName(ctx, r, kindOf(r.Context))
	}
	if got.Ref == "" || a.out.Format != render.FormatTable || strings.HasSuffix(r.args[0], "/") {
		return
	}
	q := client.TimelineQuery{Name: got.Name}
	if below, _ := advice.EntryBelow(ctx, r.cluster, q, readOptions(r.Context)...); below != "" {
		a.sayEntriesBelow(got.Ref, below)
	}
}

// sayLongHistoryOmits says what got, the result of q, leaves out.
func (a *app) sayLongHistoryOmits(ctx context.Context, r *request, q client.TimelineQuery, got *api.Timeline) {
	check := advice.NameCheck{Kind: kindOf(r.Context), MustBeKnown: len(got.Spans)+len(got.Ongoing) == 0}
	a.warnOfNames(ctx, r, check, r.args...) // even a wrong name has the entries of the freezes above it
	if q.Ref == "" || q.Tree {
		return
	}
	switch below, isSure := advice.EntryBelow(ctx, r.cluster, q, readOptions(r.Context)...); {
	case below != "":
		a.sayEntriesBelow(q.Ref, below)
	case !isSure, len(got.Spans) == 0:
		a.out.Say("this is %s alone; for the names below it, add --tree", render.Name(q.Ref))
	}
}

func (a *app) sayEntriesBelow(ref, example string) {
	a.out.Say("this is %s alone, without the entries below it, such as those of %s; to see them, add --tree",
		render.Name(ref), render.Name(example))
}

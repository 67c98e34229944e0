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
	for _, name := range names[:min(len(names), maxChecked)] {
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
	a.sayIfPartlyHidden(ctx, r)
}

// sayIfPartlyHidden is for a command that reads the names below its argument.
func (a *app) sayIfPartlyHidden(ctx context.Context, r *request) {
	ref := locks.Clean(strings.Join(r.args, ""))
	if ref == "" || a.out.Format != render.FormatTable {
		return
	}
	check := advice.NameCheck{Cluster: r.cluster, Options: readOptions(r.Context), Kind: locks.Reference}
	if some, all := check.Readable(ctx, ref); some && !all {
		a.out.Say("you may read only part of %s, so the rest is not shown", render.Name(ref))
	}
}

// sayIfKeyHasHistory is for the empty history of a reference.
func (a *app) sayIfKeyHasHistory(ctx context.Context, r *request, ref string) {
	check := advice.NameCheck{Cluster: r.cluster, Options: readOptions(r.Context), Kind: locks.Key}
	if ref != "" && check.HasEndings(ctx, ref) {
		a.out.Say("the key %s has a history of its own; to see it, add --key", render.Name(ref))
	}
}

// sayShortHistoryOmits says what the last endings of a name leave out.
func (a *app) sayShortHistoryOmits(ctx context.Context, r *request, got *api.History) {
	if len(got.Endings) == 0 {
		a.checkName(ctx, r, kindOf(r.Context))
		a.sayIfKeyHasHistory(ctx, r, got.Ref)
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
	check := advice.NameCheck{Kind: kindOf(r.Context), MustBeKnown: true}
	a.warnOfNames(ctx, r, check, r.args...) // even a wrong name has the entries of the freezes above it
	if len(got.Spans) == 0 {
		a.sayIfKeyHasHistory(ctx, r, q.Ref)
	}
	if q.Name == (api.Name{}) && a.out.Format == render.FormatTable {
		a.out.Say("these are the references that you may read; for a key, add --key and its name")
	}
	if q.Tree {
		a.sayIfPartlyHidden(ctx, r)
	}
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

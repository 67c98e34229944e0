package main

import (
	"context"
	"strings"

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

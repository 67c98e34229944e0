package inspect

import (
	"context"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// sayShortHistoryOmits says what the last endings of a name leave out.
func (o *historyOptions) sayShortHistoryOmits(ctx context.Context, c *cmdutil.Call, got *api.History) {
	reader := c.Reader(o.stale)
	if len(got.Endings) == 0 {
		reader.CheckName(ctx, o.kind)
		o.sayIfKeyHasHistory(ctx, c, got.Ref)
	}
	if got.Ref == "" || c.Out.Format != render.FormatTable || strings.HasSuffix(c.Args[0], "/") {
		return
	}
	q := client.TimelineQuery{Name: got.Name}
	if below, _ := advice.EntryBelow(ctx, c.Cluster, q, reader.Options...); below != "" {
		sayEntriesBelow(c, got.Ref, below)
	}
}

// sayLongHistoryOmits says what got, the result of q, leaves out.
func (o *historyOptions) sayLongHistoryOmits(
	ctx context.Context, c *cmdutil.Call, q client.TimelineQuery, got *api.Timeline,
) {
	reader := c.Reader(o.stale)
	check := advice.NameCheck{Kind: o.kind, MustBeKnown: true}
	reader.WarnOfNames(ctx, check, c.Args...) // even a wrong name has the entries of the freezes above it
	if len(got.Spans) == 0 {
		o.sayIfKeyHasHistory(ctx, c, q.Ref)
	}
	if q.Name == (api.Name{}) && c.Out.Format == render.FormatTable {
		c.Out.Say("these are the references that you may read; for a key, add --key and its name")
	}
	if q.Tree {
		reader.SayIfPartlyHidden(ctx)
	}
	if q.Ref == "" || q.Tree {
		return
	}
	switch below, isSure := advice.EntryBelow(ctx, c.Cluster, q, reader.Options...); {
	case below != "":
		sayEntriesBelow(c, q.Ref, below)
	case !isSure, len(got.Spans) == 0:
		c.Out.Say("this is %s alone; for the names below it, add --tree", render.Name(q.Ref))
	}
}

// sayIfKeyHasHistory is for the empty history of a reference.
func (o *historyOptions) sayIfKeyHasHistory(ctx context.Context, c *cmdutil.Call, ref string) {
	check := advice.NameCheck{Cluster: c.Cluster, Options: c.Reader(o.stale).Options, Kind: locks.Key}
	if ref != "" && check.HasEndings(ctx, ref) {
		c.Out.Say("the key %s has a history of its own; to see it, add --key", render.Name(ref))
	}
}

func sayEntriesBelow(c *cmdutil.Call, ref, example string) {
	c.Out.Say("this is %s alone, without the entries below it, such as those of %s; to see them, add --tree",
		render.Name(ref), render.Name(example))
}

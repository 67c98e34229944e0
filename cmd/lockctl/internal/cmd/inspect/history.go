package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// lastEndings is how many endings of a name "history" shows unless a flag asks for the long history.
const lastEndings = 8

// wideTerminal is the width from which all columns of the long history fit.
const wideTerminal = 120

type historyOptions struct {
	since  cmdutil.Optional[string]
	until  cmdutil.Optional[string]
	tree   cmdutil.Optional[bool]
	most   cmdutil.Optional[int]
	after  cmdutil.Optional[string]
	breaks bool
	kind   locks.Kind
	stale  bool
}

// History is "lockctl history".
func History() *cmdutil.Command {
	o := new(historyOptions)
	return &cmdutil.Command{
		Name: "history", Usage: "show who has held, waited for or frozen a name or a tree",
		ArgsUsage: "NAME | --since TIME [NAME | TREE/] | --breaks [PREFIX]",
		Description: `With a NAME alone, it shows how the last 8 holds ended, the newest first: released, closed (with
its session), expired, broken (by whom and why) or replaced (by a new token of the same run).

With --since, --until, --tree or --max, it shows the long history, with waits and freezes, and
says how far back that is complete. A NAME that ends with a slash then covers the whole tree.
TIME is written as for journalctl: 7d, 30min, "2 hours ago", yesterday, 02:13, "Mon 08:00",
2026-03-01 or "2026-03-01 14:00". It is local time, unless a zone such as UTC follows.

The cluster also remembers the last 4096 breaks of all names. "lockctl losses" adds the expiries.

  lockctl history prod/db
  lockctl history prod/ --since 7d
  lockctl history --key deploy -o plain | cut -f1,2
  lockctl history --breaks prod/`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Action: o.since.Set, Usage: "leave out what ended before `TIME`"},
			&cli.StringFlag{Name: "until", Action: o.until.Set,
				Usage: "leave out what began after `TIME`; a day without a time includes that day"},
			&cli.BoolFlag{Name: "tree", Action: o.tree.Set, Usage: "add the references below NAME"},
			&cli.IntFlag{Name: "max", Destination: &o.most.Value, Action: o.most.Set,
				Value: api.DefaultListed, Usage: "show at most `N` entries that have ended"},
			&cli.StringFlag{Name: "after", Action: o.after.Set,
				Usage: "continue from `POSITION`, which lockctl prints if there are more"},
			cmdutil.KeyFlag(&o.kind), cmdutil.StaleFlag(&o.stale),
			&cli.BoolFlag{Name: "breaks", Destination: &o.breaks,
				Usage: "show the breaks of all keys and references that begin with PREFIX"},
		},
		Complete: cmdutil.CompleteKind,
		Most:     1, TakesNames: true,
		Run: o.run,
	}
}

func (o *historyOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	long := cmp.Or(cmdutil.NameIf(o.since.IsSet, "since"), cmdutil.NameIf(o.until.IsSet, "until"),
		cmdutil.NameIf(o.tree.IsSet, "tree"), cmdutil.NameIf(o.most.IsSet, "max"),
		cmdutil.NameIf(o.after.IsSet, "after"))
	switch {
	case o.breaks && o.kind == locks.Key:
		return c.NoEffect("key", "--breaks shows both keys and references")
	case o.breaks && long != "":
		return exit.Usagef("%s: --breaks cannot be combined with --%s; the long history has the breaks, too",
			c.Name, long)
	case o.breaks:
		page := client.Page{Prefix: strings.Join(c.Args, ""), Limit: cmdutil.MaxLines}
		if err := advice.CheckPrefix(page.Prefix); err != nil && !c.Literal {
			return err
		}
		got, err := c.Cluster.Breaks(ctx, page, reader.Options...)
		if err == nil && len(got.Breaks) == 0 {
			reader.CheckPrefix(ctx)
		}
		return cmdutil.Show(c, breaksTable)(got, err)
	case long != "":
		return o.longHistory(ctx, c)
	}
	return o.shortHistory(ctx, c)
}

func (o *historyOptions) shortHistory(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	if err := c.Line.CheckCount(c.Args, 1, 1); err != nil {
		return err
	}
	defer reader.HintKinds(ctx, o.kind, false)()
	name := o.kind.Name(c.Args[0])
	got, err := c.Cluster.History(ctx, name, reader.Options...)
	if err != nil {
		return err
	}
	if len(got.Endings) == 0 {
		c.Out.Say("the cluster remembers no hold of %s", render.Name(c.Args[0]))
	}
	err = c.Out.Print(got, render.HistoryTable(got))
	o.sayShortHistoryOmits(ctx, c, got)
	switch {
	case c.Out.Format != render.FormatTable:
	case strings.HasSuffix(name.Ref, "/"):
		c.Out.Say("this is %s alone; for the names below it, add --since 7d", render.Name(got.Ref))
	case len(got.Endings) == lastEndings:
		c.Out.Say("these are only the last %d holds; for more, add --since 7d", lastEndings)
	}
	return err
}

func (o *historyOptions) longHistory(ctx context.Context, c *cmdutil.Call) error {
	q, err := o.timelineQuery(c, time.Now())
	if err != nil {
		return err
	}
	if q.Name != (api.Name{}) {
		defer c.Reader(o.stale).HintKinds(ctx, o.kind, o.tree.Value)()
	}
	got, err := o.readTimeline(c, q)
	if err != nil {
		return err
	}
	if err := c.Out.Print(got, spansTable(c, slices.Concat(got.Ongoing, got.Spans))); err != nil {
		return err
	}
	o.sayLongHistoryOmits(ctx, c, q, got)
	if got.MoreOngoing {
		c.Out.Say("some current activity is not shown; \"lockctl list\" has the rest")
	}
	if q.Since.After(got.CompleteSince) {
		c.Out.Say("the history is complete since %s", render.Time(got.CompleteSince))
	} else {
		c.Out.Say("the history is complete since %s; earlier entries may be missing", render.Time(got.CompleteSince))
	}
	c.SayMore(got.Next)
	return nil
}

func spansTable(c *cmdutil.Call, spans []api.Span) *render.Table {
	forScripts, width := c.Out.Format != render.FormatTable, c.Out.Screen.Width
	if !forScripts && width > 0 && width < wideTerminal {
		return render.NarrowSpansTable(spans)
	}
	return render.SpansTable(spans, forScripts)
}

// maxClockSkew is how far a --since from the clock of another machine may be ahead.
const maxClockSkew = time.Minute

func (o *historyOptions) timelineQuery(c *cmdutil.Call, now time.Time) (q client.TimelineQuery, err error) {
	page, err := cmdutil.Paging{After: o.after.Value, Max: o.most.Value}.Page(c)
	if err != nil {
		return q, err
	}
	q = client.TimelineQuery{After: page.After, Limit: page.Limit}
	switch name := page.Prefix; {
	case o.kind == locks.Key && (name == "" || o.tree.Value):
		return q, exit.Usagef("%s: --key needs one key, and keys have no tree", c.Name)
	case o.kind == locks.Key:
		q.Key = name
	case len(c.Args) == 0, name == "/":
		q.Tree = true
	default:
		q.Ref, q.Tree = name, o.tree.Value || strings.HasSuffix(name, "/")
	}
	if o.since.IsSet {
		if q.Since, _, err = cmdline.ParseTime(o.since.Value, now); err != nil {
			return q, exit.Usagef("%s: --since %v", c.Name, err)
		}
		if q.Since.After(now.Add(maxClockSkew)) { // such as "--since 23:00" on the next morning
			return q, exit.Usagef("%s: --since means %s, which is in the future. "+
				"Name the day, as in \"yesterday 23:00\"", c.Name, render.Time(q.Since))
		}
	}
	if span, hasPlus := strings.CutPrefix(o.until.Value, "+"); hasPlus {
		return q, exit.Usagef("%s: --until counts back even with a plus sign. Write --until %s, or leave it out to "+
			"see everything until now", c.Name, render.Pasteable(span+" ago"))
	}
	if o.until.IsSet {
		if _, q.Until, err = cmdline.ParseTime(o.until.Value, now); err != nil {
			return q, exit.Usagef("%s: --until %v", c.Name, err)
		}
	}
	return q, nil
}

// readTimeline joins pages until it has q.Limit spans, or all. Each page has the whole timeout.
func (o *historyOptions) readTimeline(c *cmdutil.Call, q client.TimelineQuery) (*api.Timeline, error) {
	all := new(api.Timeline)
	for most := q.Limit; len(all.Spans) < most; q.After = all.Next {
		q.Limit = min(most-len(all.Spans), api.MaxListed)
		ctx, cancel := c.WithTimeout(c.Untimed, 0)
		page, err := c.Cluster.Timeline(ctx, q, c.Reader(o.stale).Options...)
		cancel()
		if err != nil {
			return nil, err
		}
		if q.After != "" {
			page.Ongoing, page.MoreOngoing = all.Ongoing, all.MoreOngoing
			page.Spans = append(all.Spans, page.Spans...)
		}
		all = page
		if all.Next == "" {
			break
		}
	}
	return all, nil
}

func breaksTable(got *api.BreakList) *render.Table {
	t := &render.Table{Columns: []string{
		"BROKEN", "KIND", "NAME", "BREAKER", "FROM", "RUN", "TOKEN", "HELD", "REASON", "USER",
	}}
	for _, b := range got.Breaks {
		k, name := locks.Split(b.Name)
		t.Add(b.EndedAt.Local().Format(time.DateTime), k, name, cmp.Or(b.By.User, api.UserNobody), b.By.Address,
			b.RunID, b.Token, render.Span(b.HeldMS), b.By.Reason, b.User)
	}
	return t
}

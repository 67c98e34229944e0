package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// lastEndings is how many endings of a name "history" shows without one of longHistoryFlags.
const lastEndings = 8

// wideTerminal is the width from which all columns of the long history fit.
const wideTerminal = 120

var longHistoryFlags = []string{"since", "until", "tree", "max", "after"}

func (a *app) historyCommand() *cli.Command {
	return &cli.Command{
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
			&cli.StringFlag{Name: "since", Usage: "leave out what ended before `TIME`"},
			&cli.StringFlag{Name: "until",
				Usage: "leave out what began after `TIME`; a day without a time includes that day"},
			&cli.BoolFlag{Name: "tree", Usage: "add the references below NAME"},
			&cli.IntFlag{Name: "max", Value: api.DefaultListed, Usage: "show at most `N` entries that have ended"},
			&cli.StringFlag{Name: "after", Usage: "continue from `POSITION`, which lockctl prints if there are more"},
			keyFlag(), staleFlag(),
			&cli.BoolFlag{Name: "breaks", Usage: "show the breaks of all keys and references that begin with PREFIX"},
		},
		BashComplete: a.complete(completeKind),
		Action:       a.request(0, 1, a.history),
	}
}

func (a *app) history(ctx context.Context, r *request) error {
	long := slices.IndexFunc(longHistoryFlags, r.IsSet)
	switch {
	case r.Bool("breaks") && long >= 0:
		return exit.Usagef("%s: --breaks cannot be combined with --%s; the long history has the breaks, too",
			r.Command.HelpName, longHistoryFlags[long])
	case r.Bool("breaks"):
		page := client.Page{Prefix: strings.Join(r.args, ""), Limit: maxLines}
		if err := advice.CheckPrefix(page.Prefix); err != nil && !r.Bool("literal") {
			return err
		}
		got, err := r.cluster.Breaks(ctx, page, readOptions(r.Context)...)
		if err == nil && len(got.Breaks) == 0 {
			a.checkPrefix(ctx, r)
		}
		return show(a, breaksTable)(got, err)
	case long >= 0:
		return a.longHistory(ctx, r)
	}
	return a.shortHistory(ctx, r)
}

func (a *app) shortHistory(ctx context.Context, r *request) error {
	if err := a.line.CheckCount(r.args, 1, 1); err != nil {
		return err
	}
	defer a.hintKinds(ctx, r, kindOf(r.Context))()
	name := kindOf(r.Context).Name(r.args[0])
	got, err := r.cluster.History(ctx, name, readOptions(r.Context)...)
	if err != nil {
		return err
	}
	if len(got.Endings) == 0 {
		a.out.Say("the cluster remembers no hold of %s", render.Name(r.args[0]))
	}
	err = a.out.Print(got, historyTable(got))
	a.sayShortHistoryOmits(ctx, r, got)
	switch {
	case a.out.Format != render.FormatTable:
	case strings.HasSuffix(name.Ref, "/"):
		a.out.Say("this is %s alone; for the names below it, add --since 7d", render.Name(got.Ref))
	case len(got.Endings) == lastEndings:
		a.out.Say("these are only the last %d holds; for more, add --since 7d", lastEndings)
	}
	return err
}

func (a *app) longHistory(ctx context.Context, r *request) error {
	q, err := timelineQuery(r, time.Now())
	if err != nil {
		return err
	}
	if q.Name != (api.Name{}) {
		defer a.hintKinds(ctx, r, kindOf(r.Context))()
	}
	got, err := readTimeline(r, q)
	if err != nil {
		return err
	}
	if err := a.out.Print(got, a.spansTable(slices.Concat(got.Ongoing, got.Spans))); err != nil {
		return err
	}
	a.sayLongHistoryOmits(ctx, r, q, got)
	if got.MoreOngoing {
		a.out.Say("some current activity is not shown; \"lockctl list\" has the rest")
	}
	if q.Since.After(got.CompleteSince) {
		a.out.Say("the history is complete since %s", render.Time(got.CompleteSince))
	} else {
		a.out.Say("the history is complete since %s; earlier entries may be missing", render.Time(got.CompleteSince))
	}
	a.sayMore(got.Next)
	return nil
}

func (a *app) spansTable(spans []api.Span) *render.Table {
	forScripts, width := a.out.Format != render.FormatTable, a.out.Screen.Width
	if !forScripts && width > 0 && width < wideTerminal {
		return render.NarrowSpansTable(spans)
	}
	return render.SpansTable(spans, forScripts)
}

// maxClockSkew is how far a --since from the clock of another machine may be ahead.
const maxClockSkew = time.Minute

func timelineQuery(r *request, now time.Time) (q client.TimelineQuery, err error) {
	page, err := pageOf(r)
	if err != nil {
		return q, err
	}
	q = client.TimelineQuery{After: page.After, Limit: page.Limit}
	switch name := page.Prefix; {
	case r.Bool("key") && (name == "" || r.Bool("tree")):
		return q, exit.Usagef("%s: --key needs one key, and keys have no tree", r.Command.HelpName)
	case r.Bool("key"):
		q.Key = name
	case len(r.args) == 0, name == "/":
		q.Tree = true
	default:
		q.Ref, q.Tree = name, r.Bool("tree") || strings.HasSuffix(name, "/")
	}
	if r.IsSet("since") {
		if q.Since, _, err = cmdline.ParseTime(r.String("since"), now); err != nil {
			return q, exit.Usagef("%s: --since %v", r.Command.HelpName, err)
		}
		if q.Since.After(now.Add(maxClockSkew)) { // such as "--since 23:00" on the next morning
			return q, exit.Usagef("%s: --since means %s, which is in the future. "+
				"Name the day, as in \"yesterday 23:00\"", r.Command.HelpName, render.Time(q.Since))
		}
	}
	if span, hasPlus := strings.CutPrefix(r.String("until"), "+"); hasPlus {
		return q, exit.Usagef("%s: --until counts back even with a plus sign. Write --until %s, or leave it out to "+
			"see everything until now", r.Command.HelpName, render.Pasteable(span+" ago"))
	}
	if r.IsSet("until") {
		if _, q.Until, err = cmdline.ParseTime(r.String("until"), now); err != nil {
			return q, exit.Usagef("%s: --until %v", r.Command.HelpName, err)
		}
	}
	return q, nil
}

// readTimeline joins pages until it has q.Limit spans, or all. Each page has the whole timeout.
func readTimeline(r *request, q client.TimelineQuery) (*api.Timeline, error) {
	all := new(api.Timeline)
	for most := q.Limit; len(all.Spans) < most; q.After = all.Next {
		q.Limit = min(most-len(all.Spans), api.MaxListed)
		ctx, cancel := withTimeout(r.Context.Context, r.Context, 0)
		page, err := r.cluster.Timeline(ctx, q, readOptions(r.Context)...)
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

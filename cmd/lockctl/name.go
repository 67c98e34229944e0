package main

import (
	"context"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// withArguments returns the action of a command that takes from least to most arguments. Unlike request, it
// makes no client.
func (a *app) withArguments(least, most int, do func(*cli.Context, []string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		args := append(c.Args().Slice(), a.line.AfterDashes...)
		if err := a.line.CheckCount(args, least, most); err != nil {
			return err
		}
		return do(c, args)
	}
}

func keyFlag() cli.Flag {
	return &cli.BoolFlag{Name: "key", Usage: "NAME is a concurrency key, not a reference"}
}

func kindOf(c *cli.Context) locks.Kind {
	if c.Bool("key") {
		return locks.Key
	}
	return locks.Reference
}

func staleFlag() cli.Flag {
	return &cli.BoolFlag{Name: "stale", Usage: "ask one node only: works without a quorum, but the answer may be old"}
}

func readOptions(c *cli.Context) []client.ReadOption {
	if c.Bool("stale") {
		return []client.ReadOption{client.Stale(nil)}
	}
	return nil
}

// pageFlags choose the part of a list that is shown.
func pageFlags() []cli.Flag {
	return []cli.Flag{
		staleFlag(),
		&cli.StringFlag{Name: "after", Usage: "start after `NAME`"},
		&cli.IntFlag{Name: "max", Value: api.DefaultListed, Usage: "show at most `N`"},
	}
}

func pageOf(r *request) (client.Page, error) {
	page := client.Page{Prefix: strings.Join(r.args, ""), After: r.String("after"), Limit: r.Int("max")}
	if page.Limit < 1 {
		return page, exit.Usagef("%s: --max %d: choose at least 1", r.Command.HelpName, page.Limit)
	}
	return page, nil
}

func (a *app) sayMore(next string) {
	if next != "" {
		a.out.Say("there are more: add --after %s", render.Pasteable(next))
	}
}

// getCommand is "key get" and "lock get".
func (a *app) getCommand(k locks.Kind) *cli.Command {
	c := &cli.Command{
		Name: "get", Usage: "show who holds a key and who waits for it", ArgsUsage: "KEY",
		Description: `"lockctl why" shows more.

  lockctl key get deploy
  lockctl key get deploy -o plain | cut -f3`,
		Flags:        []cli.Flag{staleFlag()},
		BashComplete: a.complete(completeNames(k)),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			defer a.hintKinds(ctx, r, k)()
			got, err := k.Get(ctx, r.cluster, r.args[0], readOptions(r.Context)...)
			if err != nil {
				return err
			}
			if got.Free() && a.out.Format == render.FormatTable { // scripts poll new names, and need no further reads
				a.checkName(ctx, r, k)
			}
			return a.out.Print(got.Answer, render.NameTable(got))
		}),
	}
	if k == locks.Reference {
		c.Usage, c.ArgsUsage = "show who holds a reference, who waits, and which tree locks cover it", "REF"
		c.Description = `"lockctl why" shows more.

  lockctl lock get prod/db
  lockctl lock get prod/db -o plain | cut -f3`
	}
	return c
}

// pageCommand is "key list" and "lock list".
func (a *app) pageCommand(k locks.Kind) *cli.Command {
	c := &cli.Command{
		Name: "list", Usage: "list the keys that are held or waited for", ArgsUsage: "[PREFIX]",
		Description: `"lockctl list" shows keys and references together.

  lockctl key list build
  lockctl key list build -o plain | cut -f1 | sort -u`,
		Flags:        pageFlags(),
		BashComplete: a.complete(completeNames(k)),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			page, err := pageOf(r)
			if err != nil {
				return err
			}
			names, next, answer, err := k.List(ctx, r.cluster, page, readOptions(r.Context)...)
			if err != nil {
				return err
			}
			if len(names) == 0 {
				a.checkPrefix(ctx, r)
			}
			a.sayMore(next)
			if err := a.readRest(ctx, r, names); err != nil {
				return err
			}
			return a.out.Print(answer, render.HoldsTable(names...))
		}),
	}
	if k == locks.Reference {
		c.Usage = "list the references that are held or waited for"
		c.Description = `"lockctl list" shows keys and references together.

  lockctl lock list prod/
  lockctl lock list prod/ -o plain | cut -f1 | sort -u`
	}
	return c
}

// hintKinds is advice.StartKindHints for a command whose arguments are names of kind k.
func (a *app) hintKinds(ctx context.Context, r *request, k locks.Kind) (wait func()) {
	return advice.StartKindHints(ctx, r.cluster, advice.Subject{
		Kind: k, Names: r.args, Tree: r.Bool("tree"), Timeout: r.Duration("timeout"), Options: readOptions(r.Context),
	}, a.out.Say)
}

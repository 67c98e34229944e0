package main

import (
	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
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

func readOptions(c *cli.Context) []client.ReadOption {
	if c.Bool("stale") {
		return []client.ReadOption{client.Stale(nil)}
	}
	return nil
}

package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// buildNumberOf returns --build-number, or zero if that is missing or invalid. A numeric flag would read 010 as 8.
func buildNumberOf(c *cli.Context) uint64 {
	n, err := strconv.ParseUint(c.String("build-number"), 10, 64)
	if err != nil || n > api.MaxBuildNumber {
		return 0
	}
	return n
}

// checkBuildNumber refuses a --build-number that could not protect refs.
func checkBuildNumber(c *cli.Context, refs []string) error {
	hasSession := c.Duration("ttl") > 0 || c.String("session") != ""
	switch text := c.String("build-number"); {
	case !c.IsSet("build-number"):
		return nil
	case text == "":
		return exit.Usagef("--build-number is empty: is its variable set?")
	case buildNumberOf(c) == 0:
		return exit.Usagef("--build-number %q: use a whole number from 1 to %d", text, uint64(api.MaxBuildNumber))
	case len(locks.Distinct(refs)) > 1:
		return exit.Usagef("--build-number is for one reference: lock the others in a nested lockctl run")
	case !hasSession:
		return exit.Usagef("--build-number needs --ttl or --session")
	}
	for _, flag := range []string{"key", "tree", "shared", "limit", "any", "where", "select", "inside"} {
		if c.IsSet(flag) {
			return exit.Usagef("--build-number is for one exclusive reference, and cannot be combined with --%s", flag)
		}
	}
	return nil
}

func (a *app) lockResetBuildNumber() *cli.Command {
	return &cli.Command{
		Name: "reset-build-number", Usage: "let a reference accept lower build numbers again", ArgsUsage: "REF",
		Description: `Use this after your CI system's counter has restarted. The next grant with --build-number sets
a new number, even that of an old job that is still waiting. Requires break permission.
It is not for a rollback, which the next build would undo. For that, freeze the name, deploy with
--through, and unfreeze it when the fixed build is waiting.

  lockctl lock reset-build-number prod/shop`,
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, 1, a.resetBuildNumber),
	}
}

func (a *app) resetBuildNumber(ctx context.Context, r *request) error {
	got, err := r.cluster.ResetBuildNumber(ctx, r.args[0])
	if err != nil {
		return err
	}
	if got.BuildNumber == 0 {
		return exit.With(exit.Refused, fmt.Errorf("%s has no build number, so nothing was reset; "+
			"name the exact reference that the job locks", render.Name(r.args[0])))
	}
	advice.SayWaitingBuilds(ctx, r.cluster, a.out, r.args[0])
	t := &render.Table{Columns: []string{"RESULT", "NAME", "WAS"}}
	t.Add("reset", r.args[0], got.BuildNumber)
	return a.out.Print(got, t)
}

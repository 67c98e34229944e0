package lock

import (
	"context"
	"fmt"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// LockResetBuildNumber is "lockctl lock reset-build-number".
func LockResetBuildNumber() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "reset-build-number", Usage: "let a reference accept lower build numbers again", ArgsUsage: "REF",
		Description: `Use this after your CI system's counter has restarted. The next grant with --build-number sets
a new number, even that of an old job that is still waiting. Requires break permission.
It is not for a rollback, which the next build would undo. For that, freeze the name, deploy with
--through, and unfreeze it when the fixed build is waiting.

  lockctl lock reset-build-number prod/shop`,
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: 1,
		Run: resetBuildNumber,
	}
}

func resetBuildNumber(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.ResetBuildNumber(ctx, c.Args[0])
	if err != nil {
		return err
	}
	if got.BuildNumber == 0 {
		return exit.With(exit.Refused, fmt.Errorf("%s has no build number, so nothing was reset; "+
			"name the exact reference that the job locks", render.Name(c.Args[0])))
	}
	advice.SayWaitingBuilds(ctx, c.Cluster, c.Out, c.Args[0])
	t := &render.Table{Columns: []string{"RESULT", "NAME", "WAS"}}
	t.Add("reset", c.Args[0], got.BuildNumber)
	return c.Out.Print(got, t)
}

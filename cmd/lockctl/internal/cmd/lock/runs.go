package lock

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type runsShowOptions struct {
	user  cmdutil.Optional[string]
	stale bool
}

// RunsShow is "lockctl runs show".
func RunsShow() *cmdutil.Command {
	o := new(runsShowOptions)
	return &cmdutil.Command{
		Name: "show", Usage: "show what a run holds and waits for", ArgsUsage: "RUN",
		Description: `  lockctl runs show "$BUILD_ID"`,
		Flags: []cli.Flag{cmdutil.StaleFlag(&o.stale),
			&cli.StringFlag{Name: "user", Action: o.user.Set,
				DefaultText: "yours", Usage: "the run belongs to user `NAME`"}},
		Complete: cmdutil.CompleteRuns,
		Least:    1, Most: 1,
		Run: o.run,
	}
}

func (o *runsShowOptions) run(ctx context.Context, c *cmdutil.Call) error {
	options := c.Reader(o.stale).Options
	if o.user.IsSet {
		options = append(options, client.OfUser(o.user.Value))
	}
	got, err := c.Cluster.RunGet(ctx, c.Args[0], options...)
	if err != nil {
		return err
	}
	if got.Hidden {
		c.Out.Say("the run also holds or wants names that you may not read")
	} else if len(got.Holds) == 0 && got.Request == nil && len(got.Duplicates) == 0 &&
		c.Out.Format == render.FormatTable {
		c.Out.Say("the user %s has no run %s that holds or waits; for another user's run, add --user",
			cmp.Or(got.User, api.UserNobody), render.Name(c.Args[0]))
	}
	return c.Out.Print(got, runTable(got))
}

// RunsRelease is "lockctl runs release".
func RunsRelease() *cmdutil.Command {
	o := new(releaseOptions)
	return &cmdutil.Command{
		Name: "release", Usage: "release everything that one of your runs holds, and cancel its requests",
		ArgsUsage: "RUN",
		Description: `It records neither a success nor a failure. It releases nothing while the run holds or waits in a
session of another process, such as "lockctl run". If that process has exited, close its session.
Nor does it while a lock of the run is kept after a failure.

  lockctl runs release "$BUILD_ID"`,
		Flags:    []cli.Flag{o.sessionFlag()},
		Complete: cmdutil.CompleteRuns,
		Least:    1, Most: 1,
		Run: o.releaseAll,
	}
}

func (o *releaseOptions) releaseAll(ctx context.Context, c *cmdutil.Call) error {
	holds := knownHolds(ctx, c.Cluster, c.Args[0])
	if err := refuseKeptFailure(holds); err != nil {
		return err
	}
	hadJob := slices.ContainsFunc(holds, func(h api.NamedHold) bool { return h.Session != "" })
	got, err := o.releaseRun(ctx, c, c.Args[0])
	if err == nil && hadJob {
		sayNoOutcome(c, "run "+c.Args[0])
	}
	return cmdutil.Show(c, releasedTable("RUN", c.Args[0]))(got, err)
}

// releaseRun names --session only after a refusal, because that session may have ended.
func (o *releaseOptions) releaseRun(ctx context.Context, c *cmdutil.Call, run string) (*api.ReleasedCount, error) {
	got, err := c.Cluster.RunRelease(ctx, run)
	if session := o.session; session != "" && errors.Is(err, client.ErrNotHeld) {
		got, err = c.Cluster.RunReleaseIn(ctx, run, session)
	}
	return got, advice.RunElsewhere(ctx, c.Cluster, run, err)
}

// knownHolds returns the first holds of run, or none if it cannot read them.
func knownHolds(ctx context.Context, cluster *client.Client, run string) []api.NamedHold {
	ctx, cancel := context.WithTimeout(ctx, advice.MaxOutcomeCheck) // the release reports an outage
	defer cancel()
	state, err := cluster.RunGet(ctx, run, client.Most(locks.MaxRead))
	if err != nil {
		return nil
	}
	return state.Holds
}

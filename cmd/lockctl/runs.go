package main

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) runsShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show what a run holds and waits for", ArgsUsage: "RUN",
		Description: `  lockctl runs show "$BUILD_ID"`,
		Flags: []cli.Flag{staleFlag(),
			&cli.StringFlag{Name: "user", DefaultText: "yours", Usage: "the run belongs to user `NAME`"}},
		BashComplete: a.complete(completeRuns),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			options := readOptions(r.Context)
			if r.IsSet("user") {
				options = append(options, client.OfUser(r.String("user")))
			}
			got, err := r.cluster.RunGet(ctx, r.args[0], options...)
			if err != nil {
				return err
			}
			if got.Hidden {
				a.out.Say("the run also holds or wants names that you may not read")
			} else if len(got.Holds) == 0 && got.Request == nil && len(got.Duplicates) == 0 && a.out.Format == render.FormatTable {
				a.out.Say("the user %s has no run %s that holds or waits; for another user's run, add --user",
					cmp.Or(got.User, api.UserNobody), render.Name(r.args[0]))
			}
			return a.out.Print(got, runTable(got))
		}),
	}
}

func (a *app) runsRelease() *cli.Command {
	return &cli.Command{
		Name: "release", Usage: "release everything that one of your runs holds, and cancel its requests",
		ArgsUsage: "RUN",
		Description: `It records neither a success nor a failure. It releases nothing while the run holds or waits in a
session of another process, such as "lockctl run". If that process has exited, close its session.
Nor does it while a lock of the run is kept after a failure.

  lockctl runs release "$BUILD_ID"`,
		Flags:        []cli.Flag{sessionFlag()},
		BashComplete: a.complete(completeRuns),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			holds := knownHolds(ctx, r.cluster, r.args[0])
			if err := refuseKeptFailure(holds); err != nil {
				return err
			}
			hadJob := slices.ContainsFunc(holds, func(h api.NamedHold) bool { return h.Session != "" })
			got, err := a.releaseRun(ctx, r, r.args[0])
			if err == nil && hadJob {
				a.sayNoOutcome("run " + r.args[0])
			}
			return show(a, releasedTable("RUN", r.args[0]))(got, err)
		}),
	}
}

// releaseRun names --session only after a refusal, because that session may have ended.
func (a *app) releaseRun(ctx context.Context, r *request, run string) (*api.ReleasedCount, error) {
	got, err := r.cluster.RunRelease(ctx, run)
	if session := r.String("session"); session != "" && errors.Is(err, client.ErrNotHeld) {
		got, err = r.cluster.RunReleaseIn(ctx, run, session)
	}
	return got, advice.RunElsewhere(ctx, r.cluster, run, err)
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

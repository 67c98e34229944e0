package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"lockd/client"
)

func (a *app) runsShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show what a run holds and waits for", ArgsUsage: "RUN",
		Description:  `  lockctl runs show "$BUILD_ID"`,
		Flags:        []cli.Flag{staleFlag(), &cli.StringFlag{Name: "user", DefaultText: "yours", Usage: "the run is one of the user `NAME`"}},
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
			}
			return a.out.Print(got, runTable(got))
		}),
	}
}

func (a *app) runsRelease() *cli.Command {
	return &cli.Command{
		Name: "release", Usage: "release all that a run of yours holds, and end its waiting", ArgsUsage: "RUN",
		Description: `It records neither a success nor a failure.

  lockctl runs release "$BUILD_ID"`,
		BashComplete: a.complete(completeRuns),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			got, err := r.cluster.RunRelease(ctx, r.args[0])
			if err == nil && got.Released > 0 {
				a.sayNoOutcome("run " + r.args[0])
			}
			return show(a, releasedTable("RUN", r.args[0]))(got, err)
		}),
	}
}

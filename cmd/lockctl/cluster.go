package main

import (
	"context"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/health"
)

func (a *app) leaderShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show which node is the leader", Description: `  lockctl leader show`,
		Action: a.request(0, 0, a.printLeader),
	}
}

func (a *app) leaderTransfer() *cli.Command {
	return &cli.Command{
		Name: "transfer", Usage: "make another node the leader", ArgsUsage: "[NODE]",
		Description:  `  lockctl leader transfer n2`,
		BashComplete: a.complete(completeNodes),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			if err := r.cluster.LeaderTransfer(ctx, strings.Join(r.args, "")); err != nil {
				return advice.TransferFailed(err)
			}
			return a.printLeader(ctx, r)
		}),
	}
}

func (a *app) printLeader(ctx context.Context, r *request) error {
	return show(a, leaderTable)(r.cluster.Leader(ctx))
}

func (a *app) statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show the cluster as one node sees it; exit code 69 without a quorum",
		Description: `One line for each node: its role, its term, how many log entries it has yet to apply, how
long ago it heard from its leader, how full its disk is, how long an fsync and a round trip
take, and whether it can acknowledge the next log entry. Timing, cluster keys and clocks have
columns if the nodes differ in them. On stderr lockctl says whether the cluster is healthy and
what to do next. For monitoring there is "lockctl check".

  lockctl status
  lockctl status -o plain | awk -F'\t' '$2 == "down" {print $1}'
  lockctl status -o json | jq -r .leader.id`,
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			s, err := health.StatusAfterElection(ctx, r.cluster)
			if err != nil {
				return err
			}
			if err := a.out.Print(s, health.StatusTable(s)); err != nil {
				return err
			}
			return health.SayVerdict(ctx, a.out, r.cluster, a.config, s)
		}),
	}
}

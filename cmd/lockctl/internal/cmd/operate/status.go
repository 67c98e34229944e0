package operate

import (
	"context"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/health"
)

// Status is "lockctl status".
func Status() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "status", Usage: "show the cluster as one node sees it; exit code 69 without a quorum",
		Description: `One line for each node: its role, its term, how many log entries it has yet to apply, how
long ago it heard from its leader, how full its disk is, how long an fsync and a round trip
take, and whether it can acknowledge the next log entry. Timing, cluster keys and clocks have
columns if the nodes differ in them. On stderr lockctl says whether the cluster is healthy and
what to do next. For monitoring there is "lockctl check".

  lockctl status
  lockctl status -o plain | awk -F'\t' '$2 == "down" {print $1}'
  lockctl status -o json | jq -r .leader.id`,
		JudgesCredentials: true,
		Run:               status,
	}
}

func status(ctx context.Context, c *cmdutil.Call) error {
	s, err := health.StatusAfterElection(ctx, c.Cluster)
	if err != nil {
		return err
	}
	if err := c.Out.Print(s, health.StatusTable(s)); err != nil {
		return err
	}
	return health.SayVerdict(ctx, c.Out, c.Cluster, c.Link.Config, s)
}

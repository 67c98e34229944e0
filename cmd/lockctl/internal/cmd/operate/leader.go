package operate

import (
	"context"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// LeaderShow is "lockctl leader show".
func LeaderShow() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "show", Usage: "show which node is the leader", Description: `  lockctl leader show`,
		Run: printLeader,
	}
}

// LeaderTransfer is "lockctl leader transfer".
func LeaderTransfer() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "transfer", Usage: "make another node the leader", ArgsUsage: "[NODE]",
		Description: `  lockctl leader transfer n2`,
		Complete:    cmdutil.CompleteNodes,
		Most:        1,
		Run:         leaderTransfer,
	}
}

func leaderTransfer(ctx context.Context, c *cmdutil.Call) error {
	if err := c.Cluster.LeaderTransfer(ctx, strings.Join(c.Args, "")); err != nil {
		return advice.TransferFailed(err)
	}
	return printLeader(ctx, c)
}

func printLeader(ctx context.Context, c *cmdutil.Call) error {
	return cmdutil.Show(c, leaderTable)(c.Cluster.Leader(ctx))
}

func leaderTable(got *api.Leader) *render.Table {
	t := &render.Table{Columns: []string{"LEADER", "TERM", "CLIENTS"}}
	t.Add(got.ID, got.Term, got.ClientURL)
	return t
}

package operate

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// UpgradeFinish is "lockctl upgrade finish".
func UpgradeFinish() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "finish", Usage: "enable the new behaviour once all nodes are upgraded",
		Description: `Until then the nodes behave as the old build did, and you can go back to it. Afterwards the old
build no longer starts.

  sudo lockctl upgrade finish`,
		Run: upgradeFinish,
	}
}

func upgradeFinish(ctx context.Context, c *cmdutil.Call) error {
	if err := c.PrintChange(c.Cluster.UpgradeFinish(ctx)); err != nil {
		return err
	}
	sayFormerTokens(ctx, c)
	return nil
}

// sayFormerTokens names the users whose former tokens are going to expire. It says nothing if it cannot tell.
func sayFormerTokens(ctx context.Context, c *cmdutil.Call) {
	list, err := c.Cluster.UserList(ctx)
	if err != nil {
		return
	}
	hasNone := func(u api.User) bool { return !u.FormerToken || u.Former.ExpiresAt.IsZero() }
	users := slices.DeleteFunc(list.Users, hasNone)
	if len(users) > 0 {
		c.Out.Say("the former tokens of these users expire within a week, so give their clients the newest file: %s",
			render.JoinFunc(users, ", ", func(u api.User) string { return u.Name }))
	}
}

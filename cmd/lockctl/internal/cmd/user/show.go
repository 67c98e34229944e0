package user

import (
	"context"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// List is "lockctl user list".
func List() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "list", Usage: "list the users with their rules and the dates of their tokens",
		Description: "  sudo lockctl user list",
		Run:         listUsers,
	}
}

func listUsers(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.UserList(ctx)
	if err != nil {
		return err
	}
	return c.Out.Print(got, usersTable(got.Users...))
}

// Show is "lockctl user show".
func Show() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "show", Usage: "show the rules of a user and the dates of the tokens", ArgsUsage: "NAME",
		Description: "  sudo lockctl user show ci",
		Least:       1, Most: 1,
		Run: showUser,
	}
}

func showUser(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.UserGet(ctx, c.Args[0])
	if err != nil {
		return err
	}
	return c.Out.Print(got, usersTable(*got))
}

// usersTable says under TOKENS how many of a user's tokens work.
func usersTable(users ...api.User) *render.Table {
	t := &render.Table{Columns: []string{
		"USER", "TOKENS", "ALLOW", "CREATED", "EXPIRES", "LAST_USED", "FORMER_EXPIRES", "FORMER_LAST_USED",
	}}
	for _, u := range users {
		tokens := 0
		if !u.Token.Expired {
			tokens++
		}
		if u.FormerToken {
			tokens++
		}
		t.Add(u.Name, tokens, strings.Join(u.Allow, "; "),
			render.Time(u.Token.CreatedAt), render.Time(u.Token.ExpiresAt), u.Token.LastUsedOn,
			render.Time(u.Former.ExpiresAt), u.Former.LastUsedOn)
		if u.Token.ExpiresAt.IsZero() {
			t.Reword("EXPIRES", "never")
		} else if u.Token.Expired {
			t.Reword("EXPIRES", "expired "+render.Time(u.Token.ExpiresAt))
		}
	}
	return t
}

package user

import (
	"context"
	"math"
	"strings"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// Remove is "lockctl user remove".
func Remove() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "remove", Usage: "remove a user", ArgsUsage: "NAME",
		Description: `The user's tokens are revoked at once, so the sessions expire. Persistent holds and freezes stay:
lockctl lists them, with the commands that lift them. A user who is added again under this name
is a new one.

  sudo lockctl user remove ci`,
		Least: 1, Most: 1,
		Run: removeUser,
	}
}

func removeUser(ctx context.Context, c *cmdutil.Call) error {
	if err := c.PrintChange(c.Cluster.UserRemove(ctx, c.Args[0])); err != nil {
		return err
	}
	// The removal comes first, because it may be urgent and a large table takes long to read.
	switch left, err := leftBy(ctx, c, c.Args[0]); {
	case err != nil:
		c.Out.Say("warning: cannot tell what %s leaves behind: %v. "+
			"See `lockctl list --holders` and `lockctl freezes`", c.Args[0], err)
	case left != "":
		c.Out.Say("%s leaves these in effect. Each command lifts one:%s", c.Args[0], left)
	}
	return nil
}

// leftBy returns a render.Suggestion for each freeze of a user, and for each hold that outlasts the user's sessions.
func leftBy(ctx context.Context, c *cmdutil.Call, user string) (text string, err error) {
	freezes, err := c.Cluster.FreezeList(ctx, "")
	if err != nil {
		return "", err
	}
	var lines []string
	for _, f := range freezes.Freezes {
		if f.User == user {
			what := describeLeft("freeze of", f.Ref, f.Reason)
			lines = append(lines, render.Suggestion(what, advice.UnfreezeCommand(f)))
		}
	}
	for _, kind := range []locks.Kind{locks.Key, locks.Reference} {
		names, _, _, err := kind.List(ctx, c.Cluster, client.Page{Limit: math.MaxInt})
		if err != nil {
			return "", err
		}
		for _, n := range names {
			if err := c.Reader(false).ReadRest(ctx, []*locks.Entry{n}); err != nil {
				return "", err
			}
			lines = append(lines, holdsLeftBy(n, user)...)
		}
	}
	return strings.Join(lines, ""), nil
}

func holdsLeftBy(n *locks.Entry, user string) (lines []string) {
	for _, h := range n.Holders {
		if h.User != user || locks.HasEnded(h) {
			continue
		}
		what := "hold on"
		switch {
		case h.Kept:
			what = "kept hold on"
		case h.ToBeKept || h.Session != "" && h.KeepOnFailure != 0:
			what = "once its session has expired, a kept hold on"
		case h.Session != "":
			continue
		}
		lines = append(lines, render.Suggestion(describeLeft(what, n.Name, h.Reason), advice.ReleaseCommand(n, h)))
	}
	return lines
}

func describeLeft(what, name, reason string) string {
	if reason == "" {
		return what + " " + render.Name(name)
	}
	return what + " " + render.Name(name) + " (" + render.Printable(reason) + ")"
}

package user

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type canOptions struct {
	kind locks.Kind
}

// Can is "lockctl can".
func Can() *cmdutil.Command {
	o := new(canOptions)
	return &cmdutil.Command{
		Name: "can", Usage: "say whether a user may do something, and by which rule", ArgsUsage: "USER VERB [NAME]",
		Description: `VERB is read, lock, break, or admin, which takes no NAME. The exit code is 1 if the answer is no.

  sudo lockctl can ci lock prod/x
  sudo lockctl can ci lock key:deploy`,
		Flags: []cli.Flag{cmdutil.KeyFlag(&o.kind)},
		Least: 2, Most: 3,
		Run: o.run,
	}
}

func (o *canOptions) run(ctx context.Context, c *cmdutil.Call) error {
	name := api.Name{Ref: strings.Join(c.Args[2:], "")}
	if text, found := strings.CutPrefix(name.Ref, "key:"); o.kind == locks.Key {
		name = api.Name{Key: name.Ref}
	} else if found {
		name = api.Name{Key: text}
	}
	switch got, err := c.Cluster.Can(ctx, c.Args[0], c.Args[1], name); {
	case err != nil:
		return err
	case got.Allowed:
		if u := readUser(ctx, c); u != nil && u.Token.Expired && !u.FormerToken {
			c.Out.Say("warning: the token of %s expired at %s", u.Name, render.Time(u.Token.ExpiresAt))
		}
		return c.Out.PrintLines(got, "yes: "+got.Rule)
	default:
		text := fmt.Sprintf("no: no rule allows it. %s has: %s", c.Args[0],
			cmp.Or(strings.Join(got.Allow, "; "), "none"))
		return cmp.Or[error](c.Out.PrintLines(got, text), exit.Silent(exit.Refused))
	}
}

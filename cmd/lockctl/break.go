package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
)

func (a *app) breakCommand() *cli.Command {
	return &cli.Command{
		Name: "break", Usage: "take a hold away from its holder", ArgsUsage: "NAME",
		Description: `It shows who holds NAME and then breaks this hold, never a later one: either --token names
it, or you confirm by typing NAME on the terminal. "lockctl run" notices and ends its command, but
other holders may go on. So make sure that the holder is dead, or that the resource checks
tokens. The reason is kept in "lockctl history". It also opens what --min-hold keeps closed.

  lockctl break prod/db --reason "build7 is gone"
  lockctl break prod/db --token 1234 --reason "build7 is gone"
  lockctl break --key deploy --token 1234 --reason "build7 is gone"`,
		Flags: []cli.Flag{
			keyFlag(),
			&cli.Uint64Flag{Name: "token", Usage: "break the hold with token `N` without asking"},
			&cli.StringFlag{Name: "reason", Usage: "`TEXT` for the holder and for the history (required)"},
		},
		BashComplete: a.complete(completeKind),
		Action: func(c *cli.Context) error {
			args, err := a.arguments(c, 1, 1)
			if err != nil {
				return err
			}
			if c.String("reason") == "" {
				return usageError("%s: add --reason TEXT, for the holder and for the history", c.Command.HelpName)
			}
			cluster, err := a.connect(c, nil)
			if err != nil {
				return err
			}
			defer func() { _ = cluster.Close(context.WithoutCancel(c.Context)) }() // it has no session that could fail to end
			err = a.refusal(a.breakHold(c.Context, c, cluster, args[0]))
			a.noteOldCredentials(c.Context, cluster, err)
			return err
		},
	}
}

func (a *app) breakHold(ctx context.Context, c *cli.Context, cluster *client.Client, name string) error {
	// The time in which a person confirms does not count for --timeout.
	reading, cancel := context.WithTimeout(ctx, c.Duration("timeout"))
	defer cancel()
	n, err := kindOf(c).get(reading, cluster, name)
	if err != nil {
		return err
	}
	if len(n.Holders) == 0 && len(n.coveredBy) > 0 {
		h := n.coveredBy[0]
		return &exitError{exitRefused, fmt.Errorf("no run holds %s itself, so there is nothing to break. %s",
			readableName(n.name), conflictText(treeAbove(n.name, h.Ref), []api.Hold{h.Hold}))}
	}
	if len(n.Holders) == 0 {
		return &exitError{exitRefused, fmt.Errorf("no run holds %s itself, so there is nothing to break; \"lockctl why %s%s\" shows what is in the way",
			n.name, n.kind.flag(), pasteable(n.name))}
	}
	if err := a.printTable(a.stderr, a.errScreen, holdsTable(&nameState{name: n.name, HoldersAndWaiters: &api.HoldersAndWaiters{Holders: n.Holders}})); err != nil {
		return err
	}
	token := c.Uint64("token")
	if !c.IsSet("token") {
		if err := a.confirmBreak(ctx, n, c.String("reason")); err != nil {
			return err
		}
		token = n.Holders[0].Token
	}
	ctx, cancel = withTimeout(ctx, c, 0)
	defer cancel()
	broken, err := breakToken(ctx, cluster, n, token, c.String("reason"))
	if err != nil {
		return err
	}
	return a.print(broken, brokenTable(n.name, broken))
}

// confirmBreak asks the user to type the name.
func (a *app) confirmBreak(ctx context.Context, n *nameState, reason string) error {
	if len(n.Holders) > 1 || !a.canAsk() {
		text := "there is no terminal on which you could confirm: choose the hold by its token:"
		if len(n.Holders) > 1 {
			text = fmt.Sprintf("%s has %d holders: choose one by its token:", n.name, len(n.Holders))
		}
		for _, h := range shown(n.Holders) {
			text += "\n  " + breakCommandLine(n, h, reason)
		}
		return usageError("%s", text)
	}
	return a.confirm(ctx, n.name, "break it", "nothing was broken")
}

func breakToken(ctx context.Context, cluster *client.Client, n *nameState, token uint64, reason string) (*api.BrokenAnswer, error) {
	host, _ := os.Hostname() // a machine without a name has none in the history
	self := &api.Client{Name: printable(filepath.Base(os.Args[0])), Host: printable(host), PID: uint32(os.Getpid())}
	if n.kind == key {
		return cluster.KeyBreak(ctx, api.KeyBreak{Key: n.name, Token: token, Reason: reason, Client: self})
	}
	return cluster.LockBreak(ctx, api.LockBreak{Ref: n.name, Token: token, Reason: reason, Client: self})
}

// breakCommandLine returns the command that breaks one hold.
func breakCommandLine(n *nameState, h api.Hold, reason string) string {
	return fmt.Sprintf("lockctl break %s%s --token %d --reason %s", n.kind.flag(), pasteable(n.name), h.Token, pasteable(reason))
}

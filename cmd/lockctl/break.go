package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
)

func (a *app) breakCommand() *cli.Command {
	return &cli.Command{
		Name: "break", Usage: "take a hold away from its holder, or a waiter out of the queue", ArgsUsage: "NAME",
		Description: `It shows who holds NAME and then breaks this hold, never a later one: either --token names
it, or you confirm by typing NAME on the terminal. "lockctl run" notices and ends its command, but
other holders may go on. So make sure that the holder is dead, or that the resource checks
tokens. The reason is kept in "lockctl history". It also opens what --min-hold keeps closed.

With --request it takes a waiting request out of the queue instead. "lockctl why" shows the
numbers. The waiter is told the reason and does not queue again: its lockctl exits with 75.

  lockctl break prod/db --reason "build7 is gone"
  lockctl break prod/db --token 1234 --reason "build7 is gone"
  lockctl break prod/db --request 56 --reason "this deploy is obsolete"
  lockctl break --key deploy --token 1234 --reason "build7 is gone"`,
		Flags: []cli.Flag{
			keyFlag(),
			&cli.Uint64Flag{Name: "token", Usage: "break the hold with token `N` without asking"},
			&cli.Uint64Flag{Name: "request", Usage: "take the waiting request with number `N` out of the queue"},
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
			if c.IsSet("token") && c.IsSet("request") {
				return usageError("%s: choose --token or --request, not both", c.Command.HelpName)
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
	waitForHints := startKindHints(reading, c, cluster, kindOf(c), []string{name}, a.say)
	n, err := kindOf(c).get(reading, cluster, name)
	if waitForHints(); err != nil {
		return err
	}
	if c.IsSet("request") {
		return a.removeWaiter(ctx, c, cluster, n)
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
	broken, err := sendBreak(ctx, cluster, n, api.LockBreak{Token: token, Reason: c.String("reason")})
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

// removeWaiter takes the request that --request names out of the queue of n.
func (a *app) removeWaiter(ctx context.Context, c *cli.Context, cluster *client.Client, n *nameState) error {
	number, reason := c.Uint64("request"), c.String("reason")
	isNamed := func(w api.Wait) bool { return w.Request == number }
	if len(n.Waiters) > 0 && n.Waiters[0].Request == 0 {
		return &exitError{exitFailed,
			errors.New("the nodes are too old to take a waiter out of the queue: upgrade them")}
	}
	if !slices.ContainsFunc(n.Waiters, isNamed) {
		text := fmt.Sprintf("no request %d waits for %s", number, readableName(n.name))
		for _, w := range shown(n.Waiters) {
			text += "\n  " + removeCommandLine(n, w, reason) + "  # run " + w.RunID
		}
		return &exitError{exitRefused, errors.New(text)}
	}
	ctx, cancel := withTimeout(ctx, c, 0)
	defer cancel()
	removed, err := sendBreak(ctx, cluster, n, api.LockBreak{Request: number, Reason: reason})
	if err != nil {
		return err
	}
	return a.print(removed, brokenTable(n.name, removed))
}

// sendBreak sends ask, which has a reason and a token or a request, for the name n.
func sendBreak(
	ctx context.Context, cluster *client.Client, n *nameState, ask api.LockBreak,
) (*api.BrokenAnswer, error) {
	host, _ := os.Hostname() // a machine without a name has none in the history
	self := &api.Client{Name: printable(filepath.Base(os.Args[0])), Host: printable(host), PID: uint32(os.Getpid())}
	if n.kind == key {
		return cluster.KeyBreak(ctx,
			api.KeyBreak{Key: n.name, Token: ask.Token, Request: ask.Request, Reason: ask.Reason, Client: self})
	}
	ask.Ref, ask.Client = n.name, self
	return cluster.LockBreak(ctx, ask)
}

// breakCommandLine returns the command that breaks one hold.
func breakCommandLine(n *nameState, h api.Hold, reason string) string {
	return fmt.Sprintf("lockctl break %s%s --token %d --reason %s", n.kind.flag(), pasteable(n.name), h.Token, pasteable(reason))
}

// removeCommandLine returns the command that takes one request out of the queue.
func removeCommandLine(n *nameState, w api.Wait, reason string) string {
	return fmt.Sprintf("lockctl break %s%s --request %d --reason %s",
		n.kind.flag(), pasteable(n.name), w.Request, pasteable(reason))
}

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
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) breakCommand() *cli.Command {
	return &cli.Command{
		Name: "break", Usage: "take a hold away from its holder, or a waiter out of the queue", ArgsUsage: "NAME",
		Description: `It shows who holds NAME and then breaks this hold, never a later one: either --token names
it, or you confirm by typing NAME on the terminal. "lockctl run" notices and stops its command. If
the holder has a session, the next one waits until it has let go, for 10s at most. Other holders
may continue, so make sure that they are dead, or that the resource checks tokens. The job is
told who broke its lock and why, and "lockctl history" keeps both.

A job's --min-hold stays in effect, unless it has --until-success. A second break unblocks the name.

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
		Action: a.withArguments(1, 1, func(c *cli.Context, args []string) error {
			if reasonOf(c) == "" {
				return exit.Usagef("%s: add --reason TEXT, for the holder and for the history", c.Command.HelpName)
			}
			if c.IsSet("token") && c.IsSet("request") {
				return exit.Usagef("%s: choose --token or --request, not both", c.Command.HelpName)
			}
			cluster, err := a.connect(c, nil)
			if err != nil {
				return err
			}
			defer func() { _ = cluster.Close(context.WithoutCancel(c.Context)) }() // it has no session that could fail to end
			err = advice.Refusal(a.out, a.breakHold(c.Context, c, cluster, args[0]))
			health.NoteOldCredentials(c.Context, a.out, cluster, a.config, err)
			return err
		}),
	}
}

func (a *app) breakHold(ctx context.Context, c *cli.Context, cluster *client.Client, name string) error {
	// The time in which a person confirms does not count for --timeout.
	reading, cancel := context.WithTimeout(ctx, c.Duration("timeout"))
	defer cancel()
	waitForHints := a.hintKinds(reading, &request{c, []string{name}, cluster}, kindOf(c))
	n, err := kindOf(c).Get(reading, cluster, name)
	if waitForHints(); err != nil {
		return err
	}
	if c.IsSet("request") {
		return a.removeWaiter(ctx, c, cluster, n)
	}
	if len(n.Holders) == 0 && len(n.Freezes) > 0 {
		return exit.With(exit.Refused, fmt.Errorf("no run holds %s, so there is nothing to break. %s",
			render.Name(n.Name), advice.ButFrozen(n.Freezes)))
	}
	if len(n.Holders) == 0 && len(n.CoveredBy) > 0 {
		h := n.CoveredBy[0]
		return exit.With(exit.Refused, fmt.Errorf("no run holds %s itself, so there is nothing to break. %s%s",
			render.Name(n.Name), render.Conflict(render.TreeAbove(n.Name, h.Ref), []api.Hold{h.Hold}),
			advice.Indented(advice.InTheWay{Holds: n.CoveredBy[:1]}.Lines())))
	}
	if len(n.Holders) == 0 {
		return exit.With(exit.Refused, fmt.Errorf(
			"no run holds %s itself, so there is nothing to break; \"%s\" shows what is in the way",
			n.Name, render.Command("why "+n.Kind.Flag(), n.Name)))
	}
	if err := a.out.SayTable(render.HoldsTable(&locks.Entry{Name: n.Name, HoldersAndWaiters: &api.HoldersAndWaiters{Holders: n.Holders}})); err != nil {
		return err
	}
	token := c.Uint64("token")
	if !c.IsSet("token") {
		token = n.Holders[0].Token
	}
	for _, h := range render.Shown(n.Holders) {
		if c.IsSet("token") && h.Token != token {
			continue
		}
		for _, note := range advice.BeforeBreak(reading, cluster, n, h) {
			a.out.Say("%s", note)
		}
	}
	if !c.IsSet("token") {
		if err := a.confirmBreak(ctx, n, reasonOf(c)); err != nil {
			return err
		}
	}
	return a.sendBreak(ctx, c, cluster, n, api.LockBreak{Token: token})
}

// confirmBreak asks the user to type the name.
func (a *app) confirmBreak(ctx context.Context, n *locks.Entry, reason string) error {
	if len(n.Holders) > 1 || !a.line.CanAsk() {
		text := "there is no terminal to ask for confirmation: choose the hold by its token:"
		if len(n.Holders) > 1 {
			text = fmt.Sprintf("%s has %d holders: choose one by its token:", n.Name, len(n.Holders))
		}
		for _, h := range render.Shown(n.Holders) {
			if locks.HasEnded(h) || h.MinHoldUntil.IsZero() {
				text += "\n  " + advice.BreakCommand(n, h, reason)
				continue
			}
			text += fmt.Sprintf("\n  for run %s, add --token %d, but only now: after the job has ended, that lets it "+
				"run again", h.RunID, h.Token)
		}
		return exit.Usagef("%s", text)
	}
	if locks.HasEnded(n.Holders[0]) {
		return a.line.Confirm(ctx, n.Name, "unblock it", "it stays blocked")
	}
	return a.line.Confirm(ctx, n.Name, "break it", "nothing was broken")
}

// removeWaiter takes the request that --request names out of the queue of n.
func (a *app) removeWaiter(ctx context.Context, c *cli.Context, cluster *client.Client, n *locks.Entry) error {
	number, reason := c.Uint64("request"), reasonOf(c)
	isNamed := func(w api.Wait) bool { return w.Request == number }
	if !slices.ContainsFunc(n.Waiters, isNamed) {
		text := fmt.Sprintf("no request %d waits for %s", number, render.Name(n.Name))
		for _, w := range render.Shown(n.Waiters) {
			text += render.Suggestion("run "+w.RunID, advice.RemoveCommand(n, w, reason))
		}
		return exit.With(exit.Refused, errors.New(text))
	}
	return a.sendBreak(ctx, c, cluster, n, api.LockBreak{Request: number})
}

// sendBreak sends ask, which has a token or a request, for the name n, and prints the answer.
func (a *app) sendBreak(
	ctx context.Context, c *cli.Context, cluster *client.Client, n *locks.Entry, ask api.LockBreak,
) error {
	ctx, cancel := withTimeout(ctx, c, 0)
	defer cancel()
	ask.Ref = n.Name
	got, err := breakName(ctx, &request{Context: c, cluster: cluster}, n.Kind, ask)
	if err != nil {
		return err
	}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN", "TOKEN"}}
	t.Add(got.Result, n.Name, render.Run(got.RunID), render.Token(got.Token))
	i := slices.IndexFunc(n.Holders, func(h api.Hold) bool { return h.Token == ask.Token })
	if i < 0 {
		return a.out.Print(got, t)
	}
	if locks.HasEnded(n.Holders[i]) {
		t.Reword("RESULT", "unblocked")
	}
	if err := a.out.Print(got, t); err != nil {
		return err
	}
	for _, note := range advice.AfterBreak(ctx, cluster, n, n.Holders[i], got.Kept) {
		a.out.Say("%s", note)
	}
	return nil
}

// breakName completes and sends ask, whose Ref is a name of kind k.
func breakName(ctx context.Context, r *request, k locks.Kind, ask api.LockBreak) (*api.BrokenAnswer, error) {
	ask.Reason, ask.Client = reasonOf(r.Context), thisClient()
	if k == locks.Reference {
		return r.cluster.LockBreak(ctx, ask)
	}
	return r.cluster.KeyBreak(ctx, api.KeyBreak{
		Key: ask.Ref, Token: ask.Token, Request: ask.Request, Lift: ask.Lift, Reason: ask.Reason, Client: ask.Client,
	})
}

// thisClient describes lockctl for the record of what an operator has done.
func thisClient() *api.Client {
	host, _ := os.Hostname() // a machine without a name has none in the history
	return &api.Client{
		Name: render.Printable(filepath.Base(os.Args[0])), Host: render.Printable(host), PID: uint32(os.Getpid()),
	}
}

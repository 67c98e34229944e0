package stop

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

type breakOptions struct {
	token   uint64
	request cmdutil.Optional[uint64]
	kind    locks.Kind
	reason  string
}

// Break is "lockctl break".
func Break() *cmdutil.Command {
	o := new(breakOptions)
	return &cmdutil.Command{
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
			cmdutil.KeyFlag(&o.kind),
			cmdutil.TokenFlag(&o.token, "break the hold with token `N` without asking"),
			&cli.Uint64Flag{Name: "request", Action: o.request.Set,
				Usage: "take the waiting request with number `N` out of the queue"},
			cmdutil.ReasonFlag(&o.reason, "`TEXT` for the holder and for the history (required)"),
		},
		Complete: cmdutil.CompleteKind,
		Least:    1, Most: 1, TakesNames: true, Reach: cmdutil.ByItself,
		Run: o.run,
	}
}

func (o *breakOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if o.reason == "" {
		return exit.Usagef("%s: add --reason TEXT, for the holder and for the history", c.Name)
	}
	if o.token != 0 && o.request.IsSet {
		return exit.Usagef("%s: choose --token or --request, not both", c.Name)
	}
	return c.WithCluster(nil, func(ctx context.Context, c *cmdutil.Call) error {
		err := advice.Refusal(c.Out, o.breakHold(ctx, c, c.Args[0]))
		health.NoteOldCredentials(ctx, c.Out, c.Cluster, c.Link.Config, err)
		return err
	})
}

func (o *breakOptions) breakHold(ctx context.Context, c *cmdutil.Call, name string) error {
	// The time in which a person confirms does not count for --timeout.
	reading, cancel := context.WithTimeout(ctx, c.Link.Timeout)
	defer cancel()
	waitForHints := c.Reader(false).HintKinds(reading, o.kind, false)
	n, err := o.kind.Get(reading, c.Cluster, name)
	if waitForHints(); err != nil {
		return err
	}
	if o.request.IsSet {
		return o.removeWaiter(ctx, c, n)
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
	holders := &locks.Entry{Name: n.Name, HoldersAndWaiters: &api.HoldersAndWaiters{Holders: n.Holders}}
	if err := c.Out.SayTable(render.HoldsTable(holders)); err != nil {
		return err
	}
	token := o.token
	if o.token == 0 {
		token = n.Holders[0].Token
	}
	for _, h := range render.Shown(n.Holders) {
		if o.token != 0 && h.Token != token {
			continue
		}
		for _, note := range advice.BeforeBreak(reading, c.Cluster, n, h) {
			c.Out.Say("%s", note)
		}
	}
	if o.token == 0 {
		if err := confirmBreak(ctx, c, n, o.reason); err != nil {
			return err
		}
	}
	return o.sendBreak(ctx, c, n, api.LockBreak{Token: token})
}

// confirmBreak asks the user to type the name.
func confirmBreak(ctx context.Context, c *cmdutil.Call, n *locks.Entry, reason string) error {
	if len(n.Holders) > 1 || !c.Line.CanAsk() {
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
		return c.Line.Confirm(ctx, n.Name, "unblock it", "it stays blocked")
	}
	return c.Line.Confirm(ctx, n.Name, "break it", "nothing was broken")
}

// removeWaiter takes the request that --request names out of the queue of n.
func (o *breakOptions) removeWaiter(ctx context.Context, c *cmdutil.Call, n *locks.Entry) error {
	number, reason := o.request.Value, o.reason
	isNamed := func(w api.Wait) bool { return w.Request == number }
	if !slices.ContainsFunc(n.Waiters, isNamed) {
		text := fmt.Sprintf("no request %d waits for %s", number, render.Name(n.Name))
		for _, w := range render.Shown(n.Waiters) {
			text += render.Suggestion("run "+w.RunID, advice.RemoveCommand(n, w, reason))
		}
		return exit.With(exit.Refused, errors.New(text))
	}
	return o.sendBreak(ctx, c, n, api.LockBreak{Request: number})
}

// sendBreak sends ask, which has a token or a request, for the name n, and prints the answer.
func (o *breakOptions) sendBreak(ctx context.Context, c *cmdutil.Call, n *locks.Entry, ask api.LockBreak) error {
	ctx, cancel := c.WithTimeout(ctx, 0)
	defer cancel()
	ask.Ref, ask.Reason, ask.Client = n.Name, o.reason, cmdutil.ThisClient()
	got, err := n.Kind.TakeAway(ctx, c.Cluster, ask)
	if err != nil {
		return err
	}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN", "TOKEN"}}
	t.Add(got.Result, n.Name, render.Run(got.RunID), render.Token(got.Token))
	i := slices.IndexFunc(n.Holders, func(h api.Hold) bool { return h.Token == ask.Token })
	if i < 0 {
		return c.Out.Print(got, t)
	}
	if locks.HasEnded(n.Holders[i]) {
		t.Reword("RESULT", "unblocked")
	}
	if err := c.Out.Print(got, t); err != nil {
		return err
	}
	for _, note := range advice.AfterBreak(ctx, c.Cluster, n, n.Holders[i], got.Kept) {
		c.Out.Say("%s", note)
	}
	return nil
}

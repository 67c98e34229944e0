package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

func (a *app) freezeCommand() *cli.Command {
	return &cli.Command{
		Name: "freeze", Usage: "stop new work at and below a reference, immediately", ArgsUsage: "REF",
		Description: `Jobs that hold a lock there keep running, and lockctl lists them. All others wait, and keep their
order. Pools skip a frozen device. The freeze stays when lockctl exits, even if --wait runs out
(exit code 75) or is interrupted. "lockctl run --through" lets a hotfix pass.

Each call adds a freeze, unless one with its --id exists: that one gets the new reason and expiry.
You need break permission, and everybody who has it can remove your freeze.

TIME is 18:00 or "Mon 08:00" (the next one), "tomorrow 06:00" or "2027-01-04 08:00". It is local
time, unless a zone such as UTC or Europe/Berlin follows.

  lockctl freeze prod --reason "moving disks" --wait 1h
  lockctl freeze prod --reason weekend --id weekend --until "Mon 08:00"
  lockctl freeze lab/pixel --reason "swollen battery"`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "reason", Usage: "`TEXT` that waiting jobs show (required)"},
			&cli.DurationFlag{Name: "for", DefaultText: "until it is removed",
				Usage: "let the cluster remove it after `DURATION`, such as 2h or 3d"},
			&cli.StringFlag{Name: "until",
				Usage: "let the cluster remove it at `TIME`; a day without a time includes that day"},
			&cli.DurationFlag{Name: "wait", Aliases: []string{"w"},
				Usage: "wait at most `DURATION` for the jobs that still run"},
			&cli.StringFlag{Name: "id", DefaultText: "a new one", Usage: "name the freeze `ID`"},
		},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, 1, a.freeze),
	}
}

func (a *app) freeze(ctx context.Context, r *request) error {
	deadline := time.Now().Add(r.Duration("wait"))
	if reasonOf(r.Context) == "" {
		return exit.Usagef("%s: add --reason TEXT, which waiting jobs show", r.Command.HelpName)
	}
	if err := advice.CheckNames(locks.Reference.RuleForNew, r.args...); err != nil && !r.Bool("literal") {
		return err
	}
	length, lengthErr := freezeLength(r.Context, time.Now())
	if err := errors.Join(lengthErr, checkFreezeID(r)); err != nil {
		return fmt.Errorf("%s: %w", r.Command.HelpName, err)
	}
	old := readFreeze(ctx, r)
	got, err := r.cluster.Freeze(ctx, api.FreezeSet{
		Ref: r.args[0], ID: r.String("id"), Reason: reasonOf(r.Context), For: api.Duration(length),
		Client: thisClient(),
	})
	if err != nil {
		return advice.NotFrozen(err, r.args[0])
	}
	f := got.Freeze
	if err := a.out.Print(got, render.FreezeTable(f)); err != nil {
		return err
	}
	a.warnOfOtherCluster(ctx, r.cluster)
	advice.SayReplacedFreeze(a.out, old, got)
	advice.SayOtherFreezes(ctx, r.cluster, a.out, f)
	sayWork := a.checkFrozenName(ctx, r, f)
	advice.SayIfKeysBelow(ctx, r.cluster, a.out, f.Ref)
	if r.IsSet("wait") {
		return a.drain(ctx, r, f, deadline, sayWork)
	}
	if work, err := r.cluster.Work(ctx, f.Ref); err != nil {
		a.out.Say("the freeze is in effect, but lockctl could not read what still runs: %v", err)
	} else {
		sayWork(work)
	}
	return nil
}

// warnOfOtherCluster is for the Unix socket, where a node accepts freezes even if its restore may be a mistake.
func (a *app) warnOfOtherCluster(ctx context.Context, cluster *client.Client) {
	if !usesSocket(cluster) {
		return
	}
	if s, err := cluster.Status(ctx); err == nil && health.ThawObstacle(s) != nil {
		a.out.Say("warning: %s was restored, and its old cluster may still be running. "+
			"This freeze stops no job there: set it on a member of that cluster, too", s.Node)
	}
}

// checkFreezeID refuses the --id of an unset variable, which would mean a new freeze, or any.
func checkFreezeID(r *request) error {
	if r.IsSet("id") && r.String("id") == "" {
		return exit.Usagef("--id is empty")
	}
	return nil
}

// freezeLength returns how long after now the freeze ends according to --for or --until, or 0 without them.
func freezeLength(c *cli.Context, now time.Time) (time.Duration, error) {
	if !c.IsSet("until") {
		return c.Duration("for"), checkEnds(c)
	}
	if c.IsSet("for") {
		return 0, exit.Usagef("choose --for or --until, not both")
	}
	now = now.Truncate(time.Millisecond) // the cluster would round the length down
	end, err := cmdline.ParseEnd(c.String("until"), now)
	if err != nil {
		return 0, exit.Usagef("--until %v", err)
	}
	length := end.Sub(now)
	if length > maxHoldFor {
		return 0, exit.Usagef("--until %q: choose a time within 365 days", c.String("until"))
	}
	return max(length, time.Second), nil // the cluster's minimum
}

// drainPause is how often "freeze --wait" asks what still runs.
const drainPause = 250 * time.Millisecond

// drain waits until no job runs below f, and says when one has ended.
func (a *app) drain(ctx context.Context, r *request, f api.Freeze, deadline time.Time, sayWork func(*api.Work)) error {
	stays := "The freeze stays. This removes it: " + advice.UnfreezeCommand(f)
	for last := ""; ; chans.Sleep(ctx, min(drainPause, time.Until(deadline))) {
		work, isFrozen, err := a.othersWork(ctx, r.cluster, f.Ref)
		if cause, ok := errors.AsType[exit.Interrupted](context.Cause(ctx)); ok {
			return fmt.Errorf("%w. %s", cause, stays)
		}
		switch {
		case err != nil:
			return exit.With(exit.Code(ctx, err), fmt.Errorf("%w\n%s", err, stays))
		case !isFrozen:
			return exit.With(exit.Refused,
				fmt.Errorf("%s is not frozen any more: the freeze was removed, or has expired", render.Name(f.Ref)))
		case work.RunningCount == 0 && !work.Partial:
			sayWork(work)
			return nil
		case !time.Now().Before(deadline):
			return exit.With(exit.Occupied,
				fmt.Errorf("--wait timed out, and %s\n%s", advice.WaitsForWork(ctx, r.cluster, work), stays))
		}
		tokens := render.JoinFunc(work.Running, " ", func(h api.NamedHold) string { return render.Token(h.Token) })
		if situation := fmt.Sprint(work.RunningCount, ": ", tokens); situation != last {
			last = situation
			a.out.Say("waiting, because %s", advice.WaitsForWork(ctx, r.cluster, work))
		}
	}
}

// othersWork reads the work at ref, and then whether ref is still frozen. It leaves out the locks that this
// process runs under, because their jobs wait for it.
func (a *app) othersWork(ctx context.Context, cluster *client.Client, ref string) (*api.Work, bool, error) {
	work, err := cluster.Work(ctx, ref)
	if err != nil {
		return nil, false, err
	}
	listed, outer := len(work.Running), a.env.OuterTokens()
	work.Running = slices.DeleteFunc(work.Running, func(h api.NamedHold) bool {
		return slices.Contains(outer, strconv.FormatUint(h.Token, 10))
	})
	work.RunningCount -= listed - len(work.Running)
	state, err := cluster.LockGet(ctx, ref, client.Most(1))
	if err != nil {
		return nil, false, err
	}
	return work, len(state.Freezes) > 0, nil
}

func (a *app) unfreezeCommand() *cli.Command {
	return &cli.Command{
		Name: "unfreeze", Usage: "remove a freeze, even another user's", ArgsUsage: "REF",
		Description: `If REF has several freezes, lockctl lists them, and requires --id or --all. It then says
what still blocks the name. If it has removed nothing, and REF or a name below it stays frozen,
the exit code is 1. You need break permission.

  lockctl unfreeze prod
  lockctl unfreeze prod --id weekend`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "id", DefaultText: "the only one", Usage: "remove the freeze `ID`"},
			&cli.BoolFlag{Name: "all", Usage: "remove all freezes on REF, but none above or below it"},
		},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, 1, a.unfreeze),
	}
}

func (a *app) unfreeze(ctx context.Context, r *request) error {
	if r.IsSet("id") && r.Bool("all") {
		return exit.Usagef("%s: choose --id or --all, not both", r.Command.HelpName)
	}
	if err := checkFreezeID(r); err != nil {
		return fmt.Errorf("%s: %w", r.Command.HelpName, err)
	}
	ref := locks.Clean(r.args[0])
	got, err := removeFreezes(ctx, r.cluster, api.FreezeRemove{Ref: r.args[0], ID: r.String("id"), All: r.Bool("all")})
	if err != nil {
		return advice.NotUnfrozen(err)
	}
	if len(got.Removed) > 0 || a.out.Format == render.FormatJSON {
		if err := a.out.Print(got, render.FreezeTable(got.Removed...)); err != nil {
			return err
		}
	}
	if len(got.Removed) == 0 {
		a.out.Say("nothing was removed: %s has no %s", render.Name(ref), strings.TrimSpace("freeze "+r.String("id")))
	}
	blocks, isFrozen, err := advice.StillBlocked(ctx, r.cluster, ref)
	if err != nil {
		a.out.Say("lockctl could not read what still blocks %s: %v", render.Name(ref), err)
		return nil
	}
	isDoubted := false
	if len(got.Removed) == 0 && !isFrozen {
		isDoubted = a.checkName(ctx, r, locks.Reference)
		defer advice.SayFreezes(ctx, r.cluster, a.out, "these other freezes are still in effect", "")
	}
	if !isDoubted {
		a.out.Say("%s", blocks)
	}
	if len(got.Removed) == 0 && isFrozen {
		return exit.Silent(exit.Refused)
	}
	return nil
}

// removeFreezes sends ask. If a node fails, the client repeats a removal by id, which may then find nothing. So the
// answer also contains the freeze with that id if it stood just before.
func removeFreezes(ctx context.Context, cluster *client.Client, ask api.FreezeRemove) (*api.FreezesRemoved, error) {
	before, err := cluster.FreezeList(ctx, ask.Ref)
	if err != nil {
		return nil, err
	}
	got, err := cluster.Unfreeze(ctx, ask)
	if err == nil && len(got.Removed) == 0 {
		isOther := func(f api.Freeze) bool { return f.Ref != locks.Clean(ask.Ref) || f.ID != ask.ID }
		got.Removed = slices.DeleteFunc(before.Freezes, isOther)
	}
	return got, err
}

func (a *app) freezesCommand() *cli.Command {
	return &cli.Command{
		Name: "freezes", Usage: "list the freezes", ArgsUsage: "[REF]",
		Description: `With REF it lists those on it, above it and below it.

  lockctl freezes
  lockctl freezes prod/shop -o plain | cut -f1,2`,
		Flags:        []cli.Flag{staleFlag()},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			list, err := r.cluster.FreezeList(ctx, strings.Join(r.args, ""), readOptions(r.Context)...)
			if err != nil {
				return err
			}
			if len(list.Freezes) == 0 {
				a.checkName(ctx, r, locks.Reference)
			}
			return a.out.Print(list, render.FreezeTable(list.Freezes...))
		}),
	}
}

package stop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

type freezeOptions struct {
	length cmdutil.Optional[time.Duration]
	until  cmdutil.Optional[string]
	wait   cmdutil.Optional[time.Duration]
	id     cmdutil.Optional[string]
	reason string
}

// Freeze is "lockctl freeze".
func Freeze() *cmdutil.Command {
	o := new(freezeOptions)
	return &cmdutil.Command{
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
			cmdutil.ReasonFlag(&o.reason, "`TEXT` that waiting jobs show (required)"),
			&cli.DurationFlag{Name: "for", Action: o.length.Set, DefaultText: "until it is removed",
				Usage: "let the cluster remove it after `DURATION`, such as 2h or 3d"},
			&cli.StringFlag{Name: "until", Action: o.until.Set,
				Usage: "let the cluster remove it at `TIME`; a day without a time includes that day"},
			&cli.DurationFlag{Name: "wait", Action: o.wait.Set, Aliases: []string{"w"},
				Usage: "wait at most `DURATION` for the jobs that still run"},
			&cli.StringFlag{Name: "id", Action: o.id.Set, DefaultText: "a new one", Usage: "name the freeze `ID`"},
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: 1, TakesNames: true, Wait: &o.wait.Value,
		Run: o.run,
	}
}

func (o *freezeOptions) run(ctx context.Context, c *cmdutil.Call) error {
	deadline := time.Now().Add(o.wait.Value)
	if o.reason == "" {
		return exit.Usagef("%s: add --reason TEXT, which waiting jobs show", c.Name)
	}
	if err := advice.CheckNames(locks.Reference.RuleForNew, c.Args...); err != nil && !c.Literal {
		return err
	}
	length, lengthErr := o.freezeLength(time.Now())
	if err := errors.Join(lengthErr, checkFreezeID(o.id)); err != nil {
		return fmt.Errorf("%s: %w", c.Name, err)
	}
	old := o.readFreeze(ctx, c)
	got, err := c.Cluster.Freeze(ctx, api.FreezeSet{
		Ref: c.Args[0], ID: o.id.Value, Reason: o.reason, For: api.Duration(length),
		Client: cmdutil.ThisClient(),
	})
	if err != nil {
		return advice.NotFrozen(err, c.Args[0])
	}
	f := got.Freeze
	if err := c.Out.Print(got, render.FreezeTable(f)); err != nil {
		return err
	}
	warnOfOtherCluster(ctx, c)
	advice.SayReplacedFreeze(c.Out, old, got)
	advice.SayOtherFreezes(ctx, c.Cluster, c.Out, f)
	sayWork := checkFrozenName(ctx, c, f)
	advice.SayIfKeysBelow(ctx, c.Cluster, c.Out, f.Ref)
	if o.wait.IsSet {
		return drain(ctx, c, f, deadline, sayWork)
	}
	if work, err := c.Cluster.Work(ctx, f.Ref); err != nil {
		c.Out.Say("the freeze is in effect, but lockctl could not read what still runs: %v", err)
	} else {
		sayWork(work)
	}
	return nil
}

// warnOfOtherCluster is for the Unix socket, where a node accepts freezes even if its restore may be a mistake.
func warnOfOtherCluster(ctx context.Context, c *cmdutil.Call) {
	if !c.UsesSocket() {
		return
	}
	if s, err := c.Cluster.Status(ctx); err == nil && health.ThawObstacle(s) != nil {
		c.Out.Say("warning: %s was restored, and its old cluster may still be running. "+
			"This freeze stops no job there: set it on a member of that cluster, too", s.Node)
	}
}

// checkFreezeID refuses the --id of an unset variable, which would mean a new freeze, or any.
func checkFreezeID(id cmdutil.Optional[string]) error {
	if id.IsSet && id.Value == "" {
		return exit.Usagef("--id is empty")
	}
	return nil
}

// freezeLength returns how long after now the freeze ends according to --for or --until, or 0 without them.
func (o *freezeOptions) freezeLength(now time.Time) (time.Duration, error) {
	if !o.until.IsSet {
		return o.length.Value, cmdutil.CheckHoldFor("for", o.length)
	}
	if o.length.IsSet {
		return 0, exit.Usagef("choose --for or --until, not both")
	}
	now = now.Truncate(time.Millisecond) // the cluster would round the length down
	end, err := cmdline.ParseEnd(o.until.Value, now)
	if err != nil {
		return 0, exit.Usagef("--until %v", err)
	}
	length := end.Sub(now)
	if length > cmdutil.MaxHoldFor {
		return 0, exit.Usagef("--until %q: choose a time within 365 days", o.until.Value)
	}
	return max(length, time.Second), nil // the cluster's minimum
}

// readFreeze returns the freeze that r is about to replace. It returns nil if there is none, or if the read fails.
func (o *freezeOptions) readFreeze(ctx context.Context, c *cmdutil.Call) *api.Freeze {
	ref, id := locks.Clean(c.Args[0]), o.id.Value
	if id == "" {
		return nil
	}
	ctx, cancel := c.BeforeChange(ctx)
	defer cancel()
	list, err := c.Cluster.FreezeList(ctx, ref)
	if err != nil {
		return nil
	}
	for _, f := range list.Freezes {
		if f.Ref == ref && f.ID == id {
			return &f
		}
	}
	return nil
}

// checkFrozenName warns if f seems to have the wrong name. The function that it returns lists the work below f, but
// gives no all-clear after that warning.
func checkFrozenName(ctx context.Context, c *cmdutil.Call, f api.Freeze) (sayWork func(*api.Work)) {
	check := advice.NameCheck{Cluster: c.Cluster, Kind: locks.Reference, Purpose: advice.ToStop, MustBeKnown: true}
	isDoubted := c.Reader(false).WarnOfNames(ctx, check, f.Ref)
	return func(work *api.Work) {
		if isDoubted && work.RunningCount+work.PersistentCount == 0 {
			c.Out.Say("jobs on other names keep running and starting. If the name is wrong, remove this freeze: %s",
				advice.UnfreezeCommand(f))
			return
		}
		c.Out.Say("%s", advice.StillRunning(work)+advice.StillHeld(work))
		if work.RunningCount > 0 {
			return
		}
		if other := check.LookAlike(ctx, f.Ref); other != "" {
			c.Out.Say("this freeze does not stop the jobs in %s, which is a different name", render.Name(other))
		}
	}
}

// drainPause is how often "freeze --wait" asks what still runs.
const drainPause = 250 * time.Millisecond

// drain waits until no job runs below f, and says when one has ended.
func drain(ctx context.Context, c *cmdutil.Call, f api.Freeze, deadline time.Time, sayWork func(*api.Work)) error {
	stays := "The freeze stays. This removes it: " + advice.UnfreezeCommand(f)
	for last := ""; ; chans.Sleep(ctx, min(drainPause, time.Until(deadline))) {
		work, isFrozen, err := othersWork(ctx, c, c.Cluster, f.Ref)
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
				fmt.Errorf("--wait timed out, and %s\n%s", advice.WaitsForWork(ctx, c.Cluster, work), stays))
		}
		tokens := render.JoinFunc(work.Running, " ", func(h api.NamedHold) string { return render.Token(h.Token) })
		if situation := fmt.Sprint(work.RunningCount, ": ", tokens); situation != last {
			last = situation
			c.Out.Say("waiting, because %s", advice.WaitsForWork(ctx, c.Cluster, work))
		}
	}
}

// othersWork reads the work at ref, and then whether ref is still frozen. It leaves out the locks that this
// process runs under, because their jobs wait for it.
func othersWork(ctx context.Context, c *cmdutil.Call, cluster *client.Client, ref string) (*api.Work, bool, error) {
	work, err := cluster.Work(ctx, ref)
	if err != nil {
		return nil, false, err
	}
	listed, outer := len(work.Running), c.Env.OuterTokens()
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

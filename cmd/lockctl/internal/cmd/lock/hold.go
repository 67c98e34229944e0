package lock

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/why"
)

type holdOptions struct {
	acquireOptions
}

// Hold is "lockctl hold".
func Hold() *cmdutil.Command {
	o := new(holdOptions)
	o.Kind, o.Persistent, o.isForPerson = locks.Reference, true, true
	common := o.Flags()
	return &cmdutil.Command{
		Name: "hold", Usage: "hold references until you release them, whatever happens to this machine",
		ArgsUsage: "REF...",
		Description: `The hold has no session. It outlives this command, this shell and this machine, and ends
with "lockctl release", or when somebody else uses "lockctl break". Everybody can see
who holds and why, so --reason is required. "lockctl release" finds it on this machine; on
another one, add the --run-id that "hold" prints. If the lock is occupied, even by an
earlier "hold" of your own, the exit code is 75. With --wait lockctl joins the end of the queue,
so waiting jobs run first. With --first the hold waits for the holders alone. To stop new work
at once, use "lockctl freeze" instead.

With --for the hold also expires, and --extend changes or removes the expiry without a
gap. A held reference is out of service for "lockctl run --any". Inside "lockctl run", a hold
with --run-id "$LOCKD_RUN_ID" makes the job's own lock stay when the job ends.

  lockctl hold lab/pixel --for 2h --reason "debugging the camera"
  lockctl hold lab/pixel --for 6h --extend
  lockctl hold staging --tree --first --wait 1h --reason "load test"
  lockctl release staging`,
		Flags: []cli.Flag{
			common.Reason,
			&cli.DurationFlag{Name: "for", DefaultText: "until it is released", Action: o.For.Set,
				Usage: "let the cluster release it `DURATION` after the grant, such as 2h or 3d"},
			&cli.BoolFlag{Name: "extend", Destination: &o.Extend,
				Usage: "set the expiry of your hold with --for, or remove it without --for"},
			common.Wait, common.First,
			&cli.StringFlag{Name: "run-id", DefaultText: "a new one", Action: o.RunID.Set,
				Usage: "hold it as run `ID`, even if that run already holds it"},
			common.Limit, common.Any, common.Where, common.Select, common.Through, common.Shared, common.Tree,
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: api.MaxRefs, TakesNames: true, Wait: &o.Wait.Value,
		Run: o.run,
	}
}

func (o *holdOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(false)
	if o.Reason == "" && !o.Extend {
		return exit.Usagef("%s: add --reason TEXT, for others who want the lock", c.Name)
	}
	if err := o.Check(c); err != nil {
		return err
	}
	defer reader.HintKinds(ctx, locks.Reference, o.Tree)()
	ask, isNewRun := o.LockRequest(c.Args), o.RunID.Value == "" && !o.Extend
	var err error
	var extended map[string]api.Hold
	if ask.Extend {
		extended, err = findExtended(ctx, c, &ask)
	} else {
		if isNewRun {
			ask.RunID = newRememberedRun(c)
		}
		ask.Refs, err = o.avoidOuterLocks(ctx, c, ask.RunID)
	}
	if err != nil {
		return err
	}
	ask = ask.Selecting(ask.Where)
	var got *api.LockAcquired
	if isNewRun || ask.Extend {
		got, err = o.acquirePersistent(ctx, c, ask, isNewRun)
	} else {
		got, err = o.holdAsNamedRun(ctx, c, ask)
	}
	if err != nil {
		if !errors.Is(err, client.ErrOutcomeUnknown) && isNewRun {
			forgetRun(c, ask.RunID)
		}
		gaveUp := errors.Is(err, client.ErrOccupied) || errors.As(err, new(exit.Interrupted))
		if gaveUp && o.Tree && !ask.Extend {
			c.Out.Say("%s", advice.TreeNotLocked(c.Args[0], ask.Reason))
		}
		return err
	}
	if !ask.Extend && ask.Where == nil {
		check := advice.NameCheck{Kind: locks.Reference, Purpose: advice.ToStop, OwnRun: ask.RunID}
		reader.WarnOfNames(ctx, check, c.Args...)
		advice.SayIfMoreBelow(ctx, c.Cluster, c.Out, got.Locks)
	}
	for _, l := range got.Locks {
		advice.SayReplacedHold(c.Out, extended[l.Ref], l, ask.Reason)
	}
	return printAcquired(c, got)
}

// holdAsNamedRun is acquirePersistent for a run that may have some of the holds already. Those of a job belong to
// its session, so they can only be extended (rule 32).
func (o *holdOptions) holdAsNamedRun(
	ctx context.Context, c *cmdutil.Call, ask api.LockAcquire,
) (*api.LockAcquired, error) {
	holds, err := holdsOfRun(ctx, c.Cluster, ask.RunID)
	if err != nil {
		return nil, err
	}
	rest := ask
	rest.Refs = slices.DeleteFunc(slices.Clone(ask.Refs), func(want api.LockWant) bool {
		return ask.Where == nil && isHeldByJob(holds[locks.Clean(want.Ref)], want, ask.Limit)
	})
	ofJob := len(ask.Refs) - len(rest.Refs)
	if ofJob == 0 {
		got, err := o.acquirePersistent(ctx, c, ask, false)
		if err != nil {
			return nil, err
		}
		return settleEarlierHold(ctx, c, ask, got)
	}
	if missing := cmp.Or(int(ask.Any), len(ask.Refs)) - ofJob; missing > 0 {
		rest.Any = min(ask.Any, uint32(missing))
		if _, err := o.acquirePersistent(ctx, c, rest, false); err != nil {
			return nil, err
		}
	}
	return outlastJob(ctx, c, ask)
}

// isHeldByJob reports whether h is in a session, and at least as strong as want with that limit.
func isHeldByJob(h api.Hold, want api.LockWant, limit uint32) bool {
	hasMode := h.Mode != api.Shared || want.Mode == api.Shared || h.Limit > 0 && h.Limit <= limit
	hasScope := h.Scope == api.Tree || want.Scope != api.Tree
	return h.Session != "" && hasMode && hasScope
}

// acquirePersistent sends the acquire of a "hold", and says for whom it waits.
func (o *holdOptions) acquirePersistent(
	ctx context.Context, c *cmdutil.Call, ask api.LockAcquire, isNewRun bool,
) (*api.LockAcquired, error) {
	stopNotices := func() {}
	if ask.Wait > 0 {
		stopNotices = why.Notify(ctx, c.Out.Say, func(ctx context.Context) (text, situation string) {
			return why.HoldNotice(ctx, c.Cluster, ask.RunID)
		})
	}
	got, err := o.sendAcquire(ctx, c, ask, isNewRun)
	stopNotices()
	if ask.Extend {
		return got, err
	}
	return got, advice.MayHoldReferences(err, ask, isNewRun, "release")
}

// findExtended finds the run whose holds --extend is about, and returns its holds. They keep their modes.
func findExtended(ctx context.Context, c *cmdutil.Call, ask *api.LockAcquire) (holds map[string]api.Hold, err error) {
	if ask.RunID == "" {
		if ask.RunID, err = holderAmong(ctx, c.Cluster, rememberedRuns(c), c.Args[0]); err != nil {
			return nil, err
		}
	}
	holds, err = holdsOfRun(ctx, c.Cluster, ask.RunID)
	for i, want := range ask.Refs {
		h, isHeld := holds[locks.Clean(want.Ref)]
		if err == nil && !isHeld && ask.Any == 0 {
			return nil, exit.With(exit.Refused, errors.New(advice.NotExtended(ctx, c.Cluster, ask.RunID, want.Ref)))
		}
		if isHeld && ask.Limit == 0 {
			ask.Refs[i].Mode = h.Mode
		}
	}
	return holds, err
}

// holdsOfRun returns the holds of a run on references, by name.
func holdsOfRun(ctx context.Context, cluster *client.Client, run string) (map[string]api.Hold, error) {
	state, err := cluster.RunGet(ctx, run, client.Most(math.MaxInt))
	if err != nil {
		return nil, err
	}
	holds := make(map[string]api.Hold)
	for _, h := range state.Holds {
		holds[h.Ref] = h.Hold
	}
	return holds, nil
}

// settleEarlierHold is for an acquire whose run may have had the holds already. They then have the end that
// they had, or are still in the session of a job. In that case it has them outlast the job.
func settleEarlierHold(
	ctx context.Context, c *cmdutil.Call, ask api.LockAcquire, got *api.LockAcquired,
) (*api.LockAcquired, error) {
	lasts := got.Session == ""
	if lasts && len(got.Locks) > 1 { // the answer has the session of the first
		holds, err := holdsOfRun(ctx, c.Cluster, ask.RunID)
		if err != nil {
			return nil, err
		}
		lasts = !slices.ContainsFunc(got.Locks, func(l api.LockGrant) bool { return holds[l.Ref].Session != "" })
	}
	if !lasts && ask.Where != nil {
		return nil,
			exit.Usagef("run %s holds %s only until its job ends; to make it stay, name it in place of a selector",
				ask.RunID, got.Locks[0].Ref)
	} else if !lasts {
		return outlastJob(ctx, c, ask)
	}
	if got.Reentrant {
		c.Out.Say("run %s already held this", got.RunID)
	}
	for _, l := range got.Locks {
		if l.HoldFor != ask.HoldFor || got.Reentrant && ask.HoldFor != 0 {
			c.Out.Say("warning: %s", advice.UnchangedEnd(l, ask.HoldFor != 0))
		}
	}
	return got, nil
}

func outlastJob(ctx context.Context, c *cmdutil.Call, ask api.LockAcquire) (*api.LockAcquired, error) {
	ask.Extend, ask.Wait, ask.TTL = true, 0, 0
	got, err := c.Cluster.LockAcquire(ctx, ask)
	if err != nil {
		return nil, err
	}
	c.Out.Say("run %s continues with this lock, and it stays held when the job ends", ask.RunID)
	return got, nil
}

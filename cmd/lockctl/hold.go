package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/why"
)

func (a *app) holdCommand() *cli.Command {
	return &cli.Command{
		Name: "hold", Usage: "hold references until you release them, whatever happens to this machine", ArgsUsage: "REF...",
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
		Flags:        flagsOf(inHold, "reason for extend wait first"),
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, api.MaxRefs, a.hold),
	}
}

func (a *app) hold(ctx context.Context, r *request) error {
	if reasonOf(r.Context) == "" && !r.Bool("extend") {
		return exit.Usagef("%s: add --reason TEXT, for others who want the lock", r.Command.HelpName)
	}
	if err := checkAcquireFlags(r.Context, r.args); err != nil {
		return fmt.Errorf("%s: %w", r.Command.HelpName, err)
	}
	defer a.hintKinds(ctx, r, locks.Reference)()
	ask, isNewRun := lockRequest(r.Context, r.args), r.String("run-id") == "" && !r.Bool("extend")
	var err error
	var extended map[string]api.Hold
	if ask.Extend {
		extended, err = a.findExtended(ctx, r, &ask)
	} else {
		if isNewRun {
			ask.RunID = a.newRememberedRun()
		}
		ask.Refs, err = a.avoidOuterLocks(ctx, r, ask.RunID, locks.Reference)
	}
	if err != nil {
		return err
	}
	ask = ask.Selecting(ask.Where)
	var got *api.LockAcquired
	if isNewRun || ask.Extend {
		got, err = a.acquirePersistent(ctx, r, ask, isNewRun)
	} else {
		got, err = a.holdAsNamedRun(ctx, r, ask)
	}
	if err != nil {
		if !errors.Is(err, client.ErrOutcomeUnknown) && isNewRun {
			a.forgetRun(ask.RunID)
		}
		gaveUp := errors.Is(err, client.ErrOccupied) || errors.As(err, new(exit.Interrupted))
		if gaveUp && r.Bool("tree") && !ask.Extend {
			a.out.Say("%s", advice.TreeNotLocked(r.args[0], ask.Reason))
		}
		return err
	}
	if !ask.Extend && ask.Where == nil {
		check := advice.NameCheck{Kind: locks.Reference, Purpose: advice.ToStop, OwnRun: ask.RunID}
		a.warnOfNames(ctx, r, check, r.args...)
		advice.SayIfMoreBelow(ctx, r.cluster, a.out, got.Locks)
	}
	for _, l := range got.Locks {
		advice.SayReplacedHold(a.out, extended[l.Ref], l, ask.Reason)
	}
	return a.printAcquired(got)
}

// holdAsNamedRun is acquirePersistent for a run that may have some of the holds already. Those of a job belong to
// its session, so they can only be extended (rule 32).
func (a *app) holdAsNamedRun(ctx context.Context, r *request, ask api.LockAcquire) (*api.LockAcquired, error) {
	holds, err := holdsOfRun(ctx, r.cluster, ask.RunID)
	if err != nil {
		return nil, err
	}
	rest := ask
	rest.Refs = slices.DeleteFunc(slices.Clone(ask.Refs), func(want api.LockWant) bool {
		return ask.Where == nil && isHeldByJob(holds[locks.Clean(want.Ref)], want, ask.Limit)
	})
	ofJob := len(ask.Refs) - len(rest.Refs)
	if ofJob == 0 {
		got, err := a.acquirePersistent(ctx, r, ask, false)
		if err != nil {
			return nil, err
		}
		return a.settleEarlierHold(ctx, r, ask, got)
	}
	if missing := cmp.Or(int(ask.Any), len(ask.Refs)) - ofJob; missing > 0 {
		rest.Any = min(ask.Any, uint32(missing))
		if _, err := a.acquirePersistent(ctx, r, rest, false); err != nil {
			return nil, err
		}
	}
	return a.outlastJob(ctx, r, ask)
}

// isHeldByJob reports whether h is in a session, and at least as strong as want with that limit.
func isHeldByJob(h api.Hold, want api.LockWant, limit uint32) bool {
	hasMode := h.Mode != api.Shared || want.Mode == api.Shared || h.Limit > 0 && h.Limit <= limit
	hasScope := h.Scope == api.Tree || want.Scope != api.Tree
	return h.Session != "" && hasMode && hasScope
}

// acquirePersistent sends the acquire of a "hold", and says for whom it waits.
func (a *app) acquirePersistent(ctx context.Context, r *request, ask api.LockAcquire, isNewRun bool,
) (*api.LockAcquired, error) {
	stopNotices := func() {}
	if ask.Wait > 0 {
		stopNotices = why.Notify(ctx, a.out.Say, func(ctx context.Context) (text, situation string) {
			return why.HoldNotice(ctx, r.cluster, ask.RunID)
		})
	}
	got, err := a.sendAcquire(ctx, r, ask, isNewRun)
	stopNotices()
	if ask.Extend {
		return got, err
	}
	return got, advice.MayHoldReferences(err, ask, isNewRun, "release")
}

// findExtended finds the run whose holds --extend is about, and returns its holds. They keep their modes.
func (a *app) findExtended(ctx context.Context, r *request, ask *api.LockAcquire,
) (holds map[string]api.Hold, err error) {
	if ask.RunID == "" {
		if ask.RunID, err = holderAmong(ctx, r.cluster, a.rememberedRuns(), r.args[0]); err != nil {
			return nil, err
		}
	}
	holds, err = holdsOfRun(ctx, r.cluster, ask.RunID)
	for i, want := range ask.Refs {
		h, isHeld := holds[locks.Clean(want.Ref)]
		if err == nil && !isHeld && ask.Any == 0 {
			return nil, exit.With(exit.Refused, errors.New(advice.NotExtended(ctx, r.cluster, ask.RunID, want.Ref)))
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
func (a *app) settleEarlierHold(ctx context.Context, r *request, ask api.LockAcquire, got *api.LockAcquired,
) (*api.LockAcquired, error) {
	lasts := got.Session == ""
	if lasts && len(got.Locks) > 1 { // the answer has the session of the first
		holds, err := holdsOfRun(ctx, r.cluster, ask.RunID)
		if err != nil {
			return nil, err
		}
		lasts = !slices.ContainsFunc(got.Locks, func(l api.LockGrant) bool { return holds[l.Ref].Session != "" })
	}
	if !lasts && ask.Where != nil {
		return nil, exit.Usagef("run %s holds %s only until its job ends; to make it stay, name it in place of a selector",
			ask.RunID, got.Locks[0].Ref)
	} else if !lasts {
		return a.outlastJob(ctx, r, ask)
	}
	if got.Reentrant {
		a.out.Say("run %s already held this", got.RunID)
	}
	for _, l := range got.Locks {
		if l.HoldFor != ask.HoldFor || got.Reentrant && ask.HoldFor != 0 {
			a.out.Say("warning: %s", advice.UnchangedEnd(l, ask.HoldFor != 0))
		}
	}
	return got, nil
}

func (a *app) outlastJob(ctx context.Context, r *request, ask api.LockAcquire) (*api.LockAcquired, error) {
	ask.Extend, ask.Wait, ask.TTL = true, 0, 0
	got, err := r.cluster.LockAcquire(ctx, ask)
	if err != nil {
		return nil, err
	}
	a.out.Say("run %s continues with this lock, and it stays held when the job ends", ask.RunID)
	return got, nil
}

package main

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
)

func (a *app) releaseCommand() *cli.Command {
	return &cli.Command{
		Name: "release", Usage: "release what \"lockctl hold\" holds", ArgsUsage: "REF...",
		Description: `It releases what you have taken with "lockctl hold" on this machine, what a job of your
user has kept, or what the run --run-id holds. If a reference cannot be released, the exit
code is 1, and lockctl says what has happened to each. To release what a script has acquired,
use "lockctl lock release".

With --user it releases what another user has kept or held. The history names you. This does not
count as a loss, and the next holder is not told of a failure.

  lockctl release prod
  lockctl release lab/pixel --user ci --reason "new cable"`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "run-id", DefaultText: "yours on this machine", Usage: "`ID` of the run that holds it"},
		}, liftFlags()...),
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.releasing(1, api.MaxRefs, a.release),
	}
}

func (a *app) release(ctx context.Context, r *request) error {
	if r.IsSet("user") {
		return a.lift(ctx, r, locks.Reference)
	}
	runs := make(map[string][]api.LockGive)
	own := a.rememberedRuns()
	for _, ref := range r.args {
		run := r.String("run-id")
		if run == "" {
			var err error
			if run, err = holderAmong(ctx, r.cluster, own, ref); err != nil {
				return err
			}
		}
		runs[run] = append(runs[run], api.LockGive{Ref: ref})
	}
	return a.releaseLocks(ctx, r, runs, a.releaseAsPerson)
}

// releaseAsPerson reports no success, and forgets a run of "hold" that holds nothing more.
func (a *app) releaseAsPerson(ctx context.Context, r *request, ask api.LockRelease) (*api.LockReleased, error) {
	holds, _ := holdsOfRun(ctx, r.cluster, ask.RunID) // the release reports an outage
	ask.Refs = slices.Clone(ask.Refs)
	hasJob, hasKept := false, false
	for i, give := range ask.Refs {
		h := holds[locks.Clean(give.Ref)]
		hasJob, hasKept = hasJob || h.Session != "", hasKept || h.Kept
		if h.Kept {
			ask.Refs[i].Token = h.Token // so that a waiting retry is withdrawn, too (rule 32)
		}
	}
	ask.Unfinished = hasJob && !hasKept // the person cancels the job. A kept hold would be kept again
	got, err := r.cluster.LockRelease(ctx, ask)
	if err == nil && hasJob {
		a.sayNoOutcome("run " + ask.RunID)
	}
	if err == nil {
		a.sayKept(ctx, r, ask.RunID, got.Refs, got.Kept)
	}
	if err != nil || !slices.Contains(a.rememberedRuns(), ask.RunID) {
		return got, err
	}
	if state, err := r.cluster.RunGet(ctx, ask.RunID); err == nil && len(state.Holds) == 0 {
		a.forgetRun(ask.RunID)
	}
	return got, nil
}

// holderAmong returns the run in own that holds ref, or else a run whose hold on it was kept. If there is
// none, it returns a run whose release is refused with the name of the holder.
func holderAmong(ctx context.Context, cluster *client.Client, own []string, ref string) (string, error) {
	state, err := cluster.LockGet(ctx, ref)
	if errors.Is(err, client.ErrForbidden) { // a user who has lost the rule can still read the own runs
		isRef := func(h api.NamedHold) bool { return h.Ref == locks.Clean(ref) }
		for _, run := range own {
			if state, err := cluster.RunGet(ctx, run); err == nil && slices.ContainsFunc(state.Holds, isRef) {
				return run, nil
			}
		}
	}
	if err != nil {
		return "", err
	}
	for _, h := range state.Holders {
		if slices.Contains(own, h.RunID) {
			return h.RunID, nil
		}
	}
	if i := slices.IndexFunc(state.Holders, func(h api.Hold) bool { return h.Kept }); i >= 0 {
		return state.Holders[i].RunID, nil
	}
	return userAtHost(), nil
}

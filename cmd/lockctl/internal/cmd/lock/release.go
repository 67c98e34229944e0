package lock

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
)

// Release is "lockctl release".
func Release() *cmdutil.Command {
	o := new(releaseOptions)
	return &cmdutil.Command{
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
			&cli.StringFlag{Name: "run-id", Destination: &o.runID,
				DefaultText: "yours on this machine", Usage: "`ID` of the run that holds it"},
		}, o.liftFlags()...),
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: api.MaxRefs, TakesNames: true, ClientName: releasingName,
		Run: o.release,
	}
}

func (o *releaseOptions) release(ctx context.Context, c *cmdutil.Call) error {
	if err := o.checkLiftFlags(c); err != nil {
		return err
	}
	if o.user.IsSet {
		return o.lift(ctx, c, locks.Reference)
	}
	runs := make(map[string][]api.LockGive)
	own := rememberedRuns(c)
	for _, ref := range c.Args {
		run := o.runID
		if run == "" {
			var err error
			if run, err = holderAmong(ctx, c.Cluster, own, ref); err != nil {
				return err
			}
		}
		runs[run] = append(runs[run], api.LockGive{Ref: ref})
	}
	return releaseLocks(ctx, c, runs, releaseAsPerson)
}

// releaseAsPerson reports no success, and forgets a run of "hold" that holds nothing more.
func releaseAsPerson(ctx context.Context, c *cmdutil.Call, ask api.LockRelease) (*api.LockReleased, error) {
	holds, _ := holdsOfRun(ctx, c.Cluster, ask.RunID) // the release reports an outage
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
	got, err := c.Cluster.LockRelease(ctx, ask)
	if err == nil && hasJob {
		sayNoOutcome(c, "run "+ask.RunID)
	}
	if err == nil {
		sayKept(ctx, c, ask.RunID, got.Refs, got.Kept)
	}
	if err != nil || !slices.Contains(rememberedRuns(c), ask.RunID) {
		return got, err
	}
	if state, err := c.Cluster.RunGet(ctx, ask.RunID); err == nil && len(state.Holds) == 0 {
		forgetRun(c, ask.RunID)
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

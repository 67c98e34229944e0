package lock

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// releaseOptions say which hold is meant, and how its work has ended. A command binds those that it has flags for.
type releaseOptions struct {
	runID, session string
	token          uint64
	success        bool
	failure        cmdutil.Optional[string]
	user           cmdutil.Optional[string]
	reason         string
}

func (o *releaseOptions) runFlag() cli.Flag {
	return &cli.StringFlag{Name: "run-id", Destination: &o.runID,
		Usage: "`ID` of the run that holds it (" + lockenv.Run + ")"}
}

func (o *releaseOptions) sessionFlag() cli.Flag {
	return &cli.StringFlag{Name: "session", Destination: &o.session,
		Usage: "`ID` of the session, if the acquire has named one"}
}

func (o *releaseOptions) tokenFlag() cli.Flag {
	return cmdutil.TokenFlag(&o.token, "change it only if its token is still `N`")
}

// holdingRun returns the run whose hold a command releases or weakens. A script that was
// started by "lockctl run" has inherited the run, but must not change its lock by mistake.
func (o *releaseOptions) holdingRun(c *cmdutil.Call) (string, error) {
	run := c.Env.Get(lockenv.Run)
	switch {
	case o.runID != "":
		return o.runID, nil
	case run == "":
		return "", exit.Usagef("%s: which run holds it? Add the --run-id with which your script has acquired it",
			c.Name)
	case c.Env.IsJobOf(run):
		return "", exit.Usagef("%s: the \"lockctl run\" around this script holds the lock and releases it at the "+
			"end. To downgrade it, or to release a lock that the script has added, add --run-id %s",
			c.Name, render.Pasteable(run))
	}
	return run, nil
}

// LockRelease is "lockctl lock release".
func LockRelease() *cmdutil.Command {
	o := new(releaseOptions)
	return &cmdutil.Command{
		Name: "release", Usage: "give references back, or leave their queues; all of them or none", ArgsUsage: "REF...",
		Description: `Exit code 1 says that one of the locks was lost before.

Only --success records a success, and --failure records a failure. A plain release of a job's lock
records neither, so it suits a trap. If the job has --until-success or --keep-on-failure, it
records a failure. A lock that is kept after a failure needs its --token, or "lockctl release".

After an acquire with --session, name that session or the token. Otherwise a second execution
with the same run id could release the lock of the first.

With --token and break permission, it also releases another user's kept or persistent hold.

  lockctl lock release prod/db --run-id "$BUILD_ID" --success || echo "the lock was lost earlier"
  lockctl lock release prod/db prod/api --run-id "$BUILD_ID"
  lockctl lock release prod/db --run-id "$BUILD_ID" --failure "the migration failed"`,
		Flags:    append([]cli.Flag{o.runFlag(), o.sessionFlag(), o.tokenFlag()}, o.outcomeFlags()...),
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: api.MaxRefs, TakesNames: true, ClientName: releasingName,
		Run: o.releaseReferences,
	}
}

func (o *releaseOptions) releaseReferences(ctx context.Context, c *cmdutil.Call) error {
	if err := o.checkOutcomeFlags(c); err != nil {
		return err
	}
	run, err := o.holdingRun(c)
	if err != nil {
		return err
	}
	if o.token != 0 && len(c.Args) != 1 {
		return exit.Usagef("%s: --token needs exactly one reference", c.Name)
	}
	refs := make([]api.LockGive, len(c.Args))
	for i, ref := range c.Args {
		refs[i] = api.LockGive{Ref: ref, Token: o.token}
	}
	err = releaseLocks(ctx, c, map[string][]api.LockGive{run: refs}, o.releaseAsScript)
	return o.liftByToken(ctx, c, locks.Reference, run, err)
}

// releaseAsScript sends the script's session and outcome.
func (o *releaseOptions) releaseAsScript(
	ctx context.Context, c *cmdutil.Call, ask api.LockRelease,
) (*api.LockReleased, error) {
	ask.Session, ask.Success, ask.Failed = o.session, o.success, o.failureOf()
	got, err := c.Cluster.LockRelease(ctx, ask)
	if errors.Is(err, client.ErrSessionNotFound) { // the run may hold them elsewhere, or else the refusal says more
		ask.Session = ""
		got, err = c.Cluster.LockRelease(ctx, ask)
	}
	if err == nil {
		o.sayVerdict(ctx, c, locks.Reference, ask.RunID, got.Refs, got.Verdict, got.Kept)
	}
	return got, o.explainSpared(ctx, c, ask.RunID, locks.Distinct(c.Args), err)
}

// KeyRelease is "lockctl key release".
func KeyRelease() *cmdutil.Command {
	o := new(releaseOptions)
	return &cmdutil.Command{
		Name: "release", Usage: "give a key back, or leave its queue", ArgsUsage: "KEY",
		Description: `Only --success records a success, as with "lockctl lock release".

  lockctl key release deploy --run-id "$BUILD_ID" --success`,
		Flags: slices.Concat([]cli.Flag{o.runFlag(), o.sessionFlag(), o.tokenFlag()}, o.outcomeFlags(),
			o.liftFlags()),
		Complete: cmdutil.CompleteNames(locks.Key),
		Least:    1, Most: 1, TakesNames: true, ClientName: releasingName,
		Run: o.releaseKey,
	}
}

func (o *releaseOptions) releaseKey(ctx context.Context, c *cmdutil.Call) error {
	if err := cmp.Or(o.checkLiftFlags(c), o.checkOutcomeFlags(c)); err != nil {
		return err
	}
	if o.user.IsSet {
		return o.lift(ctx, c, locks.Key)
	}
	run, err := o.holdingRun(c)
	if err != nil {
		return err
	}
	ask := api.KeyRelease{
		Key: c.Args[0], RunID: run, Session: o.session, Token: o.token,
		Success: o.success, Failed: o.failureOf(),
	}
	got, err := c.Cluster.KeyRelease(ctx, ask)
	if err == nil {
		o.sayVerdict(ctx, c, locks.Key, run, c.Args, got.Verdict, got.Kept)
	}
	err = advice.KeyHeldElsewhere(ctx, c.Cluster, ask.Key, run, o.explainSpared(ctx, c, run, c.Args, err))
	return o.liftByToken(ctx, c, locks.Key, run, cmdutil.Show(c, keyReleasedTable)(got, err))
}

// releaseLocks releases the references of each run, all of them or none. If that fails for one run,
// the error says what has happened to each reference. send releases those of one run.
func releaseLocks(ctx context.Context, c *cmdutil.Call, runs map[string][]api.LockGive,
	send func(context.Context, *cmdutil.Call, api.LockRelease) (*api.LockReleased, error),
) error {
	var failed []error
	var bad, good []string
	for _, run := range slices.Sorted(maps.Keys(runs)) {
		got, err := send(ctx, c, api.LockRelease{RunID: run, Refs: runs[run]})
		if err == nil {
			for _, ref := range got.Refs {
				good = append(good, render.Name(ref)+" was released")
			}
			failed = append(failed, c.Out.Print(got, locksReleasedTable(got, run)))
			continue
		}
		if refused, ok := errors.AsType[*client.Error](err); len(runs) == 1 &&
			(!ok || refused.Problem.Code != api.CodeNotHeld) {
			return err
		}
		failed = append(failed, err)
		for _, ref := range runs[run] {
			bad = append(bad, advice.NotReleased(ctx, c.Cluster, run, ref, err))
		}
	}
	return advice.PartlyReleased(errors.Join(failed...), bad, good)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) lockAcquire() *cli.Command {
	return &cli.Command{
		Name: "acquire", Usage: "lock references, all of them or none", ArgsUsage: "REF...",
		Description: `Name the lifetime of the locks with --ttl, --session or --persistent. Nothing renews them, and
nothing stops your script if they are lost. To lock a script, use "lockctl run".

With --any N lockctl locks N of the references, and prints only those.

  lockctl lock acquire prod/db prod/api --run-id "$BUILD_ID" --ttl 1h
  lockctl lock acquire prod --tree --run-id disks --persistent --reason "moving disks"`,
		Flags:        flagsOf(inLock, ""),
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, api.MaxRefs, a.acquireLocks),
	}
}

func (a *app) acquireLocks(ctx context.Context, r *request) error {
	ask := lockRequest(r.Context, r.args)
	if err := checkAcquire(r.Context, r.args); err != nil {
		return fmt.Errorf("%s: %w", r.Command.HelpName, err)
	}
	if ask.RunID == "" {
		return needsRun(r.Context)
	}
	defer a.hintKinds(ctx, r, locks.Reference)()
	var err error
	if ask.Refs, err = a.avoidOuterLocks(ctx, r, ask.RunID, locks.Reference); err != nil {
		return err
	}
	ask = ask.Selecting(ask.Where)
	stopNotices := a.notifyAtTerminal(ctx, r, ask.RunID)
	got, err := a.sendAcquire(ctx, r, ask, false)
	stopNotices()
	if err != nil {
		return advice.MayHoldReferences(err, ask, false, "lock", "release")
	}
	if got.Locks[0].Through != "" {
		var refs []string
		for _, l := range got.Locks {
			refs = append(refs, l.Ref)
		}
		advice.SaySuccessors(ctx, r.cluster, a.out, refs, r.Bool("tree"))
	}
	return a.printAcquired(got)
}

func (a *app) printAcquired(got *api.LockAcquired) error {
	for _, l := range got.Locks {
		advice.SayPrevious(a.out, l.Ref, l.Grant)
		if l.Mode == api.Shared && l.Scope == api.Tree && l.Limit == 0 && got.Session == "" {
			a.out.Say("%s", advice.SharedTreeLock(l.Ref))
		}
	}
	return a.out.Print(got, locksAcquiredTable(got))
}

func (a *app) lockRelease() *cli.Command {
	return &cli.Command{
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
		Flags:        append([]cli.Flag{runFlag(), sessionFlag(), tokenFlag()}, outcomeFlags()...),
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action: a.releasing(1, api.MaxRefs, func(ctx context.Context, r *request) error {
			if err := checkOutcomeFlags(r.Context); err != nil {
				return err
			}
			run, err := a.holdingRun(r.Context)
			if err != nil {
				return err
			}
			if r.IsSet("token") && len(r.args) != 1 {
				return exit.Usagef("%s: --token needs exactly one reference", r.Command.HelpName)
			}
			refs := make([]api.LockGive, len(r.args))
			for i, ref := range r.args {
				refs[i] = api.LockGive{Ref: ref, Token: r.Uint64("token")}
			}
			err = a.releaseLocks(ctx, r, map[string][]api.LockGive{run: refs}, a.releaseAsScript)
			return a.liftByToken(ctx, r, locks.Reference, run, err)
		}),
	}
}

// releaseAsScript sends the script's session and outcome.
func (a *app) releaseAsScript(ctx context.Context, r *request, ask api.LockRelease) (*api.LockReleased, error) {
	ask.Session, ask.Success, ask.Failed = r.String("session"), r.Bool("success"), failureOf(r.Context)
	got, err := r.cluster.LockRelease(ctx, ask)
	if errors.Is(err, client.ErrSessionNotFound) { // the run may hold them elsewhere, or else the refusal says more
		ask.Session = ""
		got, err = r.cluster.LockRelease(ctx, ask)
	}
	if err == nil {
		a.sayVerdict(ctx, r, locks.Reference, ask.RunID, got.Refs, got.Verdict, got.Kept)
	}
	return got, explainSpared(ctx, r, ask.RunID, locks.Distinct(r.args), err)
}

func (a *app) lockDowngrade() *cli.Command {
	return &cli.Command{
		Name: "downgrade", Usage: "make a lock weaker without releasing it", ArgsUsage: "REF",
		Description: `  lockctl lock downgrade prod/db --run-id "$BUILD_ID" --shared`,
		Flags: []cli.Flag{
			runFlag(), tokenFlag(),
			&cli.BoolFlag{Name: "shared", Usage: "from exclusive to shared"},
			&cli.BoolFlag{Name: "node", Usage: "from the whole tree to the reference alone"},
		},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			run, err := a.holdingRun(r.Context)
			if err != nil {
				return err
			}
			ask := api.LockDowngrade{Ref: r.args[0], RunID: run, Token: r.Uint64("token")}
			if r.Bool("shared") {
				ask.Mode = api.Shared
			}
			if r.Bool("node") {
				ask.Scope = api.Node
			}
			if ask.Mode == "" && ask.Scope == "" {
				return exit.Usagef("%s: add --shared, --node or both", r.Command.HelpName)
			}
			got, err := r.cluster.LockDowngrade(ctx, ask)
			if err != nil {
				return err
			}
			return a.printAcquired(got)
		}),
	}
}

// releaseLocks releases the references of each run, all of them or none. If that fails for one run,
// the error says what has happened to each reference. send releases those of one run.
func (a *app) releaseLocks(ctx context.Context, r *request, runs map[string][]api.LockGive,
	send func(context.Context, *request, api.LockRelease) (*api.LockReleased, error),
) error {
	var failed []error
	var bad, good []string
	for _, run := range slices.Sorted(maps.Keys(runs)) {
		got, err := send(ctx, r, api.LockRelease{RunID: run, Refs: runs[run]})
		if err == nil {
			for _, ref := range got.Refs {
				good = append(good, render.Name(ref)+" was released")
			}
			failed = append(failed, a.out.Print(got, locksReleasedTable(got, run)))
			continue
		}
		if refused, ok := errors.AsType[*client.Error](err); len(runs) == 1 &&
			(!ok || refused.Problem.Code != api.CodeNotHeld) {
			return err
		}
		failed = append(failed, err)
		for _, ref := range runs[run] {
			bad = append(bad, advice.NotReleased(ctx, r.cluster, run, ref, err))
		}
	}
	return advice.PartlyReleased(errors.Join(failed...), bad, good)
}

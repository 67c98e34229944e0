package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

func (a *app) keyAcquire() *cli.Command {
	return &cli.Command{
		Name: "acquire", Usage: "take a key, or one of its slots", ArgsUsage: "KEY",
		Description: `Name the lifetime of the lock with --ttl, --session or --persistent.

  lockctl key acquire deploy --run-id "$BUILD_ID" --ttl 1h
  lockctl key acquire licences --limit 5 --run-id "$BUILD_ID" --ttl 1m --wait 10m`,
		Flags:        flagsOf(inKey, ""),
		BashComplete: a.complete(completeNames(locks.Key)),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			if err := checkAcquire(r.Context, r.args); err != nil {
				return fmt.Errorf("%s: %w", r.Command.HelpName, err)
			}
			run := r.String("run-id")
			if run == "" {
				return needsRun(r.Context)
			}
			defer a.hintKinds(ctx, r, locks.Key)()
			if _, err := a.avoidOuterLocks(ctx, r, run, locks.Key); err != nil {
				return err
			}
			stopNotices := a.notifyAtTerminal(ctx, r, run)
			got, err := a.sendKeyAcquire(ctx, r, keyRequest(r.Context, r.args[0]))
			stopNotices()
			if err != nil {
				return advice.MayBeHeld(err, []string{"key", "release", "--run-id", run}, r.args[0])
			}
			advice.SayPrevious(a.out, got.Key, got.Grant)
			return a.out.Print(got, keyAcquiredTable(got))
		}),
	}
}

func (a *app) keyRelease() *cli.Command {
	return &cli.Command{
		Name: "release", Usage: "give a key back, or leave its queue", ArgsUsage: "KEY",
		Description: `Only --success records a success, as with "lockctl lock release".

  lockctl key release deploy --run-id "$BUILD_ID" --success`,
		Flags:        slices.Concat([]cli.Flag{runFlag(), sessionFlag(), tokenFlag()}, outcomeFlags(), liftFlags()),
		BashComplete: a.complete(completeNames(locks.Key)),
		Action: a.releasing(1, 1, func(ctx context.Context, r *request) error {
			if err := checkOutcomeFlags(r.Context); err != nil {
				return err
			}
			if r.IsSet("user") {
				return a.lift(ctx, r, locks.Key)
			}
			run, err := a.holdingRun(r.Context)
			if err != nil {
				return err
			}
			ask := api.KeyRelease{
				Key: r.args[0], RunID: run, Session: r.String("session"), Token: r.Uint64("token"),
				Success: r.Bool("success"), Failed: failureOf(r.Context),
			}
			got, err := r.cluster.KeyRelease(ctx, ask)
			if err == nil {
				a.sayVerdict(ctx, r, locks.Key, run, r.args, got.Verdict, got.Kept)
			}
			err = advice.KeyHeldElsewhere(ctx, r.cluster, ask.Key, run, explainSpared(ctx, r, run, r.args, err))
			return a.liftByToken(ctx, r, locks.Key, run, show(a, keyReleasedTable)(got, err))
		}),
	}
}

func runFlag() cli.Flag {
	return &cli.StringFlag{Name: "run-id", Usage: "`ID` of the run that holds it (" + lockenv.Run + ")"}
}

func sessionFlag() cli.Flag {
	return &cli.StringFlag{Name: "session", Usage: "`ID` of the session, if the acquire has named one"}
}

func tokenFlag() cli.Flag {
	return &cli.Uint64Flag{Name: "token", Usage: "change it only if its token is still `N`"}
}

// needsRun refuses an acquire without a run. LOCKD_RUN_ID is no default: child processes
// inherit it, and two that have the same run exclude each other only if each has a session.
func needsRun(c *cli.Context) error {
	return exit.Usagef("%s: which run takes it? Set --run-id to an ID that is different in each execution of your script", c.Command.HelpName)
}

// holdingRun returns the run whose hold a command releases or weakens. A script that was
// started by "lockctl run" has inherited the run, but must not change its lock by mistake.
func (a *app) holdingRun(c *cli.Context) (string, error) {
	run := a.env.Get(lockenv.Run)
	switch {
	case c.String("run-id") != "":
		return c.String("run-id"), nil
	case run == "":
		return "", exit.Usagef("%s: which run holds it? Add the --run-id with which your script has acquired it",
			c.Command.HelpName)
	case a.env.IsJobOf(run):
		return "", exit.Usagef("%s: the \"lockctl run\" around this script holds the lock and releases it at the "+
			"end. To downgrade it, or to release a lock that the script has added, add --run-id %s",
			c.Command.HelpName, render.Pasteable(run))
	}
	return run, nil
}

// notifyAtTerminal tells a person what run waits for, until stop is called. Scripts wait in silence.
func (a *app) notifyAtTerminal(ctx context.Context, r *request, run string) (stop func()) {
	if r.Duration("wait") == 0 || a.out.ErrScreen.Width == 0 {
		return func() {}
	}
	return why.Notify(ctx, a.out.Say, func(ctx context.Context) (text, situation string) {
		own, err := r.cluster.RunGet(ctx, run, client.Most(render.MaxShown))
		if err != nil {
			return "", ""
		}
		waiting := locks.RequestIn(ctx, r.cluster, own, r.String("session"))
		if waiting == nil {
			return "", ""
		}
		return why.QueueNotice(ctx, r.cluster, own, waiting, render.Name(render.Requested(waiting, ", ")), "")
	})
}

// checkAcquire is checkAcquireFlags, and also checks that the flags name exactly one lifetime.
func checkAcquire(c *cli.Context, names []string) error {
	switch {
	case c.IsSet("session") && c.IsSet("ttl"):
		return exit.Usagef("choose --session or --ttl, not both")
	case c.Bool("persistent") && (c.IsSet("session") || c.IsSet("ttl")):
		return exit.Usagef("a --persistent lock has no lease: leave out --session and --ttl, or --persistent")
	case !c.Bool("persistent") && c.String("session") == "" && ttlOf(c) == 0:
		return exit.Usagef("how long may the lock outlive your script? Add --ttl DURATION or the --session that you " +
			"renew, or --persistent to hold it until it is released")
	}
	return checkAcquireFlags(c, names)
}

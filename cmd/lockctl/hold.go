package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// Each "lockctl hold" is a run of its own. People share accounts, and machines share host
// names, so USER@HOST could be two people who both believe that they hold the lock. The
// home directory has a file for each run, by which "lockctl release" finds it again.

func (a *app) holdCommand() *cli.Command {
	return &cli.Command{
		Name: "hold", Usage: "hold references until you release them, whatever happens to this machine", ArgsUsage: "REF...",
		Description: `The hold has no session. It outlives this command, this shell and this machine, and ends
with "lockctl release", or when somebody else uses "lockctl break". Everybody can see
who holds and why. "lockctl release" finds it on this machine; on another one, add the
--run-id that "hold" prints. If the lock is occupied, also by an earlier "hold" of your
own, the exit code is 75; with --wait lockctl stands in the queue first.

With --for the hold also ends by itself. Holding it again with the same --run-id does not
change that end. A held reference is out of service for "lockctl run --any".

  lockctl hold prod --tree --reason "migrating disks, ask Ann"
  lockctl hold prod --tree --for 2h --reason "the sale begins"
  lockctl release prod`,
		Flags:        flagsOf(inHold, "reason for"),
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, api.MaxRefs, a.hold),
	}
}

// waitingTTL is how long the request of a "hold --wait" outlives lockctl.
const waitingTTL = 30 * time.Second

func (a *app) hold(ctx context.Context, r *request) error {
	if r.String("reason") == "" {
		return exit.Usagef("%s: add --reason TEXT, for others who want the lock", r.Command.HelpName)
	}
	if err := checkAcquireFlags(r.Context, r.args); err != nil {
		return fmt.Errorf("%s: %w", r.Command.HelpName, err)
	}
	defer a.hintKinds(ctx, r, locks.Reference)()
	ask := lockRequest(r.Context, r.args)
	if ask.RunID == "" {
		ask.RunID = newRun()
		if err := a.rememberRun(ask.RunID); err != nil {
			a.out.Say("%v. To release the lock, you will need --run-id %s", err, render.Pasteable(ask.RunID))
		}
	}
	var err error
	if ask.Refs, err = a.avoidOuterLocks(ctx, r, ask.RunID, locks.Reference); err != nil {
		return err
	}
	if ask.Wait > 0 {
		ask.TTL, ask.Persistent = api.Duration(waitingTTL), true
	}
	got, err := r.cluster.LockAcquire(ctx, ask)
	cause, interrupted := errors.AsType[exit.Interrupted](context.Cause(ctx))
	if interrupted && err != nil && withdraw(ctx, r, ask.RunID) {
		err = cause
	}
	if err != nil {
		if !errors.Is(err, client.ErrOutcomeUnknown) && !r.IsSet("run-id") {
			a.forgetRun(ask.RunID)
		}
		return advice.MayHoldReferences(err, ask, !r.IsSet("run-id"), "release")
	}
	if got.Reentrant && r.IsSet("run-id") { // otherwise lockctl has asked again after a lost answer
		a.out.Say("run %s already held this", got.RunID)
	}
	if got.Reentrant && r.IsSet("run-id") && r.IsSet("for") {
		a.out.Say("warning: --for does not change the end of a hold. To set another end, release it first")
	}
	return a.printAcquired(got)
}

// withdraw ends the request of a "hold" that was interrupted, which could otherwise be granted later, for
// good. It reports whether nothing of the request is left.
func withdraw(ctx context.Context, r *request, run string) bool {
	ctx, cancel := withTimeout(context.WithoutCancel(ctx), r.Context, 0)
	defer cancel()
	state, err := r.cluster.RunGet(ctx, run, client.Most(1))
	if err != nil || state.Request == nil {
		return false // it was granted, or is still on its way
	}
	if !r.IsSet("run-id") {
		_, err = r.cluster.RunRelease(ctx, run)
		return err == nil
	}
	// The run may hold other locks. The session is the request's own, and is gone after a grant.
	session, err := r.cluster.SessionGet(ctx, state.Request.Session)
	if err != nil || !session.Private || session.Holds > 0 {
		return false
	}
	_, err = r.cluster.SessionClose(ctx, session.ID)
	return err == nil
}

func (a *app) releaseCommand() *cli.Command {
	return &cli.Command{
		Name: "release", Usage: "release what \"lockctl hold\" holds", ArgsUsage: "REF...",
		Description: `It releases what you have taken with "lockctl hold" on this machine, or what the run
--run-id holds. If a reference cannot be released, the exit code is 1, and lockctl says what
has happened to each. To release what a script has acquired, use "lockctl lock release".

  lockctl release prod`,
		Flags:        []cli.Flag{&cli.StringFlag{Name: "run-id", DefaultText: "yours on this machine", Usage: "`ID` of the run that holds it"}},
		BashComplete: a.complete(completeNames(locks.Reference)),
		Action:       a.request(1, api.MaxRefs, a.release),
	}
}

func (a *app) release(ctx context.Context, r *request) error {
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
	var sorted []runRefs
	for _, run := range slices.Sorted(maps.Keys(runs)) {
		sorted = append(sorted, runRefs{run, runs[run]})
	}
	return a.releaseLocks(ctx, r, sorted, func(run string) {
		if !slices.Contains(own, run) {
			return
		}
		if state, err := r.cluster.RunGet(ctx, run); err == nil && len(state.Holds) == 0 {
			a.forgetRun(run)
		}
	})
}

// holderAmong returns the run in own that holds ref. If there is none, it returns a run whose release
// is refused with the name of the holder.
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
	return userAtHost(), nil
}

// runsFolder has an empty file for each run of "lockctl hold". It follows the XDG Base
// Directory Specification.
func (a *app) runsFolder() (string, error) {
	state := a.env.Get("XDG_STATE_HOME")
	if state == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "lockctl", "runs"), nil
}

func (a *app) rememberRun(run string) error {
	folder, err := a.runsFolder()
	if err == nil {
		err = os.MkdirAll(folder, 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, run), nil, 0o600)
	}
	if err != nil {
		return fmt.Errorf("this hold is not remembered: %w", err)
	}
	return nil
}

func (a *app) rememberedRuns() (runs []string) {
	folder, err := a.runsFolder()
	if err != nil {
		return nil
	}
	files, _ := os.ReadDir(folder) // without the folder there are none
	for _, f := range files {
		runs = append(runs, f.Name())
	}
	return runs
}

// forgetRun is about a run that holds nothing any more. A file that stays does no harm.
func (a *app) forgetRun(run string) {
	if folder, err := a.runsFolder(); err == nil {
		_ = os.Remove(filepath.Join(folder, run))
	}
}

// newRun returns the id of a new run. It says whose it is.
func newRun() string { return userAtHost() + "-" + strings.ToLower(rand.Text()[:8]) }

// userAtHost names the person who runs lockctl.
func userAtHost() string {
	name := fmt.Sprintf("uid%d", os.Getuid())
	if u, err := user.Current(); err == nil && u.Username != "" {
		name = u.Username
	}
	if host, err := os.Hostname(); err == nil && host != "" {
		name += "@" + host
	}
	return name
}

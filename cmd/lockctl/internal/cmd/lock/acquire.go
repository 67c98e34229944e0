package lock

import (
	"context"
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
	"lockd/cmd/lockctl/internal/request"
	"lockd/cmd/lockctl/internal/why"
)

type acquireOptions struct {
	request.Acquire
	// isForPerson says that the hold depends neither on the caller of lockctl nor on a job around it.
	isForPerson bool
}

// Acquire is "lockctl lock acquire".
func Acquire() *cmdutil.Command {
	o := new(acquireOptions)
	o.Kind = locks.Reference
	f := o.Flags()
	return &cmdutil.Command{
		Name: "acquire", Usage: "lock references, all of them or none", ArgsUsage: "REF...",
		Description: `Name the lifetime of the locks with --ttl, --session or --persistent. Nothing renews them, and
nothing stops your script if they are lost. To lock a script, use "lockctl run".

With --any N lockctl locks N of the references, and prints only those.

  lockctl lock acquire prod/db prod/api --run-id "$BUILD_ID" --ttl 1h
  lockctl lock acquire prod --tree --run-id disks --persistent --reason "moving disks"`,
		Flags: []cli.Flag{
			f.RunID, f.Session, f.TTL, f.Persistent, f.Wait, f.BuildNumber, f.MinHold, f.Reason, f.Limit,
			f.Any, f.Where, f.Select, f.First, f.Through, f.Shared, f.Tree,
		},
		Complete: cmdutil.CompleteNames(locks.Reference),
		Least:    1, Most: api.MaxRefs, TakesNames: true, Wait: &o.Wait.Value,
		Run: o.acquireLocks,
	}
}

func (o *acquireOptions) acquireLocks(ctx context.Context, c *cmdutil.Call) error {
	ask := o.LockRequest(c.Args)
	if err := o.checkAcquire(c); err != nil {
		return err
	}
	if ask.RunID == "" {
		return needsRun(c)
	}
	defer c.Reader(false).HintKinds(ctx, locks.Reference, o.Tree)()
	var err error
	if ask.Refs, err = o.avoidOuterLocks(ctx, c, ask.RunID); err != nil {
		return err
	}
	ask = ask.Selecting(ask.Where)
	stopNotices := o.notifyAtTerminal(ctx, c, ask.RunID)
	got, err := o.sendAcquire(ctx, c, ask, false)
	stopNotices()
	if err != nil {
		return advice.MayHoldReferences(err, ask, false, "lock", "release")
	}
	if got.Locks[0].Through != "" {
		var refs []string
		for _, l := range got.Locks {
			refs = append(refs, l.Ref)
		}
		advice.SaySuccessors(ctx, c.Cluster, c.Out, refs, o.Tree)
	}
	return printAcquired(c, got)
}

// KeyAcquire is "lockctl key acquire".
func KeyAcquire() *cmdutil.Command {
	o := new(acquireOptions)
	o.Kind = locks.Key
	f := o.Flags()
	return &cmdutil.Command{
		Name: "acquire", Usage: "take a key, or one of its slots", ArgsUsage: "KEY",
		Description: `Name the lifetime of the lock with --ttl, --session or --persistent.

  lockctl key acquire deploy --run-id "$BUILD_ID" --ttl 1h
  lockctl key acquire licences --limit 5 --run-id "$BUILD_ID" --ttl 1m --wait 10m`,
		Flags:    []cli.Flag{f.RunID, f.Session, f.TTL, f.Persistent, f.Wait, f.MinHold, f.Reason, f.Limit, f.First},
		Complete: cmdutil.CompleteNames(locks.Key),
		Least:    1, Most: 1, TakesNames: true, Wait: &o.Wait.Value,
		Run: o.acquireKey,
	}
}

func (o *acquireOptions) acquireKey(ctx context.Context, c *cmdutil.Call) error {
	if err := o.checkAcquire(c); err != nil {
		return err
	}
	run := o.RunID.Value
	if run == "" {
		return needsRun(c)
	}
	defer c.Reader(false).HintKinds(ctx, locks.Key, false)()
	if _, err := o.avoidOuterLocks(ctx, c, run); err != nil {
		return err
	}
	stopNotices := o.notifyAtTerminal(ctx, c, run)
	got, err := o.sendKeyAcquire(ctx, c, o.KeyRequest(c.Args[0]))
	stopNotices()
	if err != nil {
		return advice.MayBeHeld(err, []string{"key", "release", "--run-id", run}, c.Args[0])
	}
	advice.SayPrevious(c.Out, got.Key, got.Grant)
	return c.Out.Print(got, keyAcquiredTable(got))
}

// checkAcquire is Check, and also checks that the flags name exactly one lifetime.
func (o *acquireOptions) checkAcquire(c *cmdutil.Call) error {
	switch {
	case o.Session.IsSet && o.TTL.IsSet:
		return exit.Usagef("%s: choose --session or --ttl, not both", c.Name)
	case o.Persistent && (o.Session.IsSet || o.TTL.IsSet):
		return exit.Usagef("%s: a --persistent lock has no lease: leave out --session and --ttl, or --persistent",
			c.Name)
	case !o.Persistent && o.Session.Value == "" && o.TTL.Value == 0:
		return exit.Usagef("%s: how long may the lock outlive your script? Add --ttl DURATION or the --session that "+
			"you "+
			"renew, or --persistent to hold it until it is released", c.Name)
	}
	return o.Check(c)
}

// needsRun refuses an acquire without a run. LOCKD_RUN_ID is no default: child processes
// inherit it, and two that have the same run exclude each other only if each has a session.
func needsRun(c *cmdutil.Call) error {
	return exit.Usagef("%s: which run takes it? Set --run-id to an ID that is different in each execution of your "+
		"script", c.Name)
}

// avoidOuterLocks returns the names that the run can ask for: all arguments, or the rest of a pool.
// It returns an error if an outer run holds what the run needs.
func (o *acquireOptions) avoidOuterLocks(ctx context.Context, c *cmdutil.Call, run string) ([]api.LockWant, error) {
	wants := locks.Wants(c.Args, o.Strength())
	// The run may ask again for what it holds. Only a job would wait for the "lockctl run" around it (rule 32).
	waitsForOwnJob := c.Env.IsJobOf(run) && o.Wait.Value > 0 && !o.isForPerson
	mayReenter := slices.Contains(c.Env.OuterRuns(), run) && !waitsForOwnJob
	if mayReenter || o.Conditions() != nil {
		return wants, nil
	}
	if err := advice.CheckNoGroup(ctx, c.Cluster, c.Args, request.Count(o.Any)); err != nil {
		return nil, err
	}
	found, err := c.Env.OuterLocks(ctx, c.Cluster, o.Kind, wants, request.Count(o.Limit))
	if err != nil || len(found) == 0 {
		return wants, err
	}
	if rest := lockenv.RestOfPool(c.Args, request.Count(o.Any), found); rest != nil {
		return locks.Wants(rest, o.Strength()), nil
	}
	if o.isForPerson {
		return nil, found[0].Refusal("To have it stay held when that run ends, add --run-id " +
			render.Pasteable(found[0].Run))
	}
	return nil, found[0].Refusal("Let that run lock all that the script needs, and leave this command out")
}

// sendAcquire sends ask, nested in the run that this process runs under.
func (o *acquireOptions) sendAcquire(
	ctx context.Context, c *cmdutil.Call, ask api.LockAcquire, isNewRun bool,
) (got *api.LockAcquired, err error) {
	ask.OuterRunID = c.Env.OuterRun(ask.RunID)
	q := &acquisition{Call: c, options: o, run: ask.RunID, session: ask.Session, isNewRun: isNewRun}
	err = q.send(ctx, func(ctx context.Context) (granted []api.Name, err error) {
		got, err = c.Cluster.LockAcquire(ctx, ask)
		if err != nil {
			return nil, err
		}
		for _, l := range got.Locks {
			granted = append(granted, api.Name{Ref: l.Ref})
		}
		return granted, nil
	})
	if err != nil {
		return got, err
	}
	for _, l := range got.Locks {
		if l.Labels != nil {
			advice.SayIfNearlyExcluded(c.Out, l.Ref, *l.Labels, ask.Where)
		}
	}
	return got, nil
}

// sendKeyAcquire is sendAcquire for a key.
func (o *acquireOptions) sendKeyAcquire(
	ctx context.Context, c *cmdutil.Call, ask api.KeyAcquire,
) (got *api.KeyAcquired, err error) {
	ask.OuterRunID = c.Env.OuterRun(ask.RunID)
	q := &acquisition{Call: c, options: o, run: ask.RunID, session: ask.Session}
	err = q.send(ctx, func(ctx context.Context) (granted []api.Name, err error) {
		got, err = c.Cluster.KeyAcquire(ctx, ask)
		return []api.Name{{Key: ask.Key}}, err
	})
	return got, err
}

// notifyAtTerminal tells a person what run waits for, until stop is called. Scripts wait in silence.
func (o *acquireOptions) notifyAtTerminal(ctx context.Context, c *cmdutil.Call, run string) (stop func()) {
	if o.Wait.Value == 0 || c.Out.ErrScreen.Width == 0 {
		return func() {}
	}
	return why.Notify(ctx, c.Out.Say, func(ctx context.Context) (text, situation string) {
		own, err := c.Cluster.RunGet(ctx, run, client.Most(render.MaxShown))
		if err != nil {
			return "", ""
		}
		waiting := locks.RequestIn(ctx, c.Cluster, own, o.Session.Value)
		if waiting == nil {
			return "", ""
		}
		return why.QueueNotice(ctx, c.Cluster, own, waiting, render.Name(render.Requested(waiting, ", ")), "")
	})
}

func printAcquired(c *cmdutil.Call, got *api.LockAcquired) error {
	for _, l := range got.Locks {
		advice.SayPrevious(c.Out, l.Ref, l.Grant)
		if l.Mode == api.Shared && l.Scope == api.Tree && l.Limit == 0 && got.Session == "" {
			c.Out.Say("%s", advice.SharedTreeLock(l.Ref))
		}
	}
	return c.Out.Print(got, locksAcquiredTable(got))
}

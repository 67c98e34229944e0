package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
	"lockd/internal/joblease"
)

// acquire waits for the lock. Without --wait it fails early if the cluster does not answer:
// the wait itself has no end.
func (x *execution) acquire(ctx context.Context) (*client.Guard, error) {
	if err := x.reachCluster(ctx); err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	outer := x.Env.OuterRun(x.RunID)
	x.isNested = outer != ""
	options := append(slices.Concat(x.NameOptions, x.JobOptions), client.OwnSession(), client.NestedIn(outer))
	if !x.waitUntil.IsZero() {
		wait := max(time.Until(x.waitUntil), 0)
		options = append(options, client.Wait(wait))
		var cancel context.CancelFunc
		ctx, cancel = x.WithTimeout(ctx, wait)
		defer cancel()
	}
	stopNotices := why.Notify(ctx, x.sayWaiting, x.notice)
	guard, err := x.lockNames(joblease.Mark(ctx), options)
	stopNotices()
	refused, ok := errors.AsType[*client.Error](err)
	switch {
	case ok && exit.OfRefusal(refused.Problem.Code) == exit.Occupied:
		text := advice.RefusalText(advice.Occupied(ctx, x.cluster, err))
		return nil, x.notGranted(ctx, &refused.Problem, text)
	case errors.Is(err, client.ErrInvalidRequest) && ok:
		return nil, exit.Usagef("%s", advice.RefusalText(err))
	case errors.Is(err, client.ErrDeadlock) && ok:
		return nil, exit.With(exit.Failed, errors.New(advice.DeadlockOfJob(&refused.Problem, x.wanted())))
	case ok && exit.Code(ctx, err) == exit.Refused: // 1 could be CMD's exit code
		if !errors.Is(err, client.ErrSessionNotFound) { // its advice is for scripts that open their own session
			err = errors.New(advice.RefusalText(err))
		}
		return nil, exit.With(exit.Failed, err)
	case errors.As(context.Cause(ctx), new(exit.Interrupted)):
		return nil, context.Cause(ctx) // the end of the session withdraws the request
	case errors.Is(err, client.ErrLeaseExpired), errors.Is(err, joblease.ErrPaused): // only --latest gives up
		because, remedy := x.whyLost(err)
		return nil, exit.With(exit.Code(ctx, err),
			fmt.Errorf("%s did not run, because its place in the queue was lost: %s%s", x.Command[0], because, remedy))
	}
	return guard, err
}

// reachCluster waits for a leader.
func (x *execution) reachCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(x.waitUntil), 0)+x.Timeout)
	defer cancel()
	// Unlike the question for the leader, this one takes the stream that the lock will use.
	_, err := x.cluster.RunGet(ctx, "probe", client.Most(1))
	return err
}

func (x *execution) lockNames(ctx context.Context, options []client.Option) (*client.Guard, error) {
	if x.Kind == locks.Key {
		return x.cluster.AcquireKey(ctx, x.Names[0], options...)
	}
	refs := make([]client.Ref, len(x.Names))
	for i, name := range x.Names {
		refs[i].Ref = name
	}
	return x.cluster.LockAll(ctx, refs, options...)
}

// isQuiet reports whether a job that waits or is skipped must print nothing. With -E 0, cron would send a mail
// from each machine that came second. A person at a terminal must learn that nothing has run.
func (x *execution) isQuiet() bool {
	return x.ExitCodeIfOccupied == exit.OK && !x.isVerbose()
}

func (x *execution) isVerbose() bool { return x.Verbose || x.Out.ErrScreen.Width > 0 }

func (x *execution) sayWaiting(format string, args ...any) {
	if !x.isQuiet() {
		x.Out.Say(format, args...)
	}
}

func (x *execution) wanted() string { return render.Name(render.Wanted(x.Names, x.AnyOf, ", ")) }

// notice says why the lock is not granted yet. The situation is the same as long as
// only time has passed.
func (x *execution) notice(ctx context.Context) (text, situation string) {
	names := x.wanted()
	own, err := x.cluster.RunGet(ctx, x.RunID, client.Most(render.MaxShown))
	if err != nil {
		return fmt.Sprintf("waiting for %s: %s does not answer at the moment", names, x.peer()), "no answer"
	}
	r := locks.RequestOf(own, isOfThisProcess)
	if r == nil {
		return "", "" // granted just now, or not in the queue yet
	}
	if r.Where != nil {
		names = render.Name(render.Requested(r, ""))
	}
	note := ""
	if x.WaitForever && x.Timeout != DefaultTimeout {
		note = ". --timeout does not limit this: --wait does"
	}
	return why.QueueNotice(ctx, x.cluster, own, r, names, note)
}

// isOfThisProcess recognises the request by its client, because the session is not known before the grant.
func isOfThisProcess(r api.RunRequest) bool {
	host, _ := os.Hostname() // the client then sends none either
	return r.Client.PID == uint32(os.Getpid()) && r.Client.Host == host
}

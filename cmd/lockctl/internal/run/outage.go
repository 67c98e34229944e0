package run

import (
	"context"
	"errors"
	"time"

	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/joblease"
)

// report releases the lock with the outcome f. Closing the session would overtake a late release and drop that
// outcome, so the release gets the time of the closing instead.
func (x *execution) report(ctx context.Context, f *failure) error {
	release := func(ctx context.Context) error { return x.guard.Fail(ctx, f.cause()) }
	err := x.persist(ctx, release)
	if x.mustExpire || !isCutShort(err) {
		return err
	}
	ctx, cancel := forCleanup(ctx, DefaultTimeout, maxCleanupTime)
	defer cancel()
	err = release(ctx)
	x.mustExpire = isCutShort(err)
	return err
}

func isCutShort(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}

// persist calls release, which must return when its context is done or the lease has ended. It waits out an
// outage, unless ctx is done or the user has chosen a timeout.
func (x *execution) persist(ctx context.Context, release func(context.Context) error) error {
	end := time.Now().Add(maxReleaseTime)
	usual, cancel := forCleanup(ctx, max(x.Timeout, DefaultTimeout), maxReleaseTime)
	defer cancel()
	if x.HasOwnTimeout || ctx.Err() != nil {
		return release(usual)
	}
	releasing, stop := context.WithDeadline(context.WithoutCancel(usual), end)
	defer stop()
	released := make(chan error, 1)
	go func() { released <- release(releasing) }()
	select {
	case err := <-released:
		return err
	case <-usual.Done():
	}
	if left := min(x.guard.Lease(), time.Until(end)); ctx.Err() == nil && left > 0 {
		x.Out.Say("%s does not respond, so lockctl keeps trying to release the lock, for up to %v",
			x.peer(), (left + time.Second - 1).Truncate(time.Second))
		x.mustExpire = true
	}
	defer context.AfterFunc(ctx, stop)()
	err := <-released
	x.mustExpire = x.mustExpire && err != nil
	return err
}

// sayUnreleased explains a release that has failed with err.
func (x *execution) sayUnreleased(err error, hasSucceeded bool) {
	x.isUnreleased = true
	text := "the lock could not be released and stays until its lease ends: "
	switch {
	case errors.Is(err, joblease.ErrPaused):
		text = "the lock could not be released within --ttl " + ttlText(x.TTL) +
			", because this process was paused or got no processor time"
	case errors.Is(err, client.ErrLeaseExpired):
		text = "the lock could not be released, because " + x.peer() + " did not respond within --ttl " +
			ttlText(x.TTL) + x.routeHint()
	case isCutShort(err):
		text += x.peer() + " has not responded" + x.routeHint()
	default:
		text += render.ErrorText(err)
	}
	if hasSucceeded {
		text += "\n" + x.Command[0] + " has succeeded, but possibly no success is recorded, so the job may run again"
	}
	x.Out.Say("%s", text)
}

package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/joblease"
	"lockd/internal/patience"
)

// A Keeper renews a session for another process.
type Keeper struct {
	Cluster *client.Client
	Out     *render.Printer
	// Env may name the session's references and their tokens.
	Env     lockenv.Env
	Session string
	Owner   *os.Process
	// AfterOwner is called when Owner has ended, before the session is closed. It may be nil.
	AfterOwner func()
}

// Keep renews the session until its owner has ended, and closes it then. first is the answer to a keepalive
// that was sent at sent. After the loss of one lock, Keep still renews the others, and fails at the end.
func (k *Keeper) Keep(ctx context.Context, first *api.SessionKept, sent time.Time) error {
	ttl, isOverdue := time.Duration(first.TTLMS)*time.Millisecond, false
	var lost uint64
	pause, timeout := min(joblease.RenewEvery(ttl), maxKeepalivePause), min(ttl/3, maxKeepalivePause)
	look := time.NewTicker(min(pause/4, time.Second))
	defer look.Stop()
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	// The keepalives continue during the close, or the session would expire while the disks are stalled.
	closed := make(chan error, 1)
	watcher.Go(func() {
		if AwaitEnd(ctx, k.Owner) {
			closed <- k.closeSession(ctx, ttl)
		}
	})
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case err := <-closed:
			if err == nil && lost > 0 {
				return exit.With(exit.Lost, fmt.Errorf("session %s had lost a lock before it was closed", k.Session))
			}
			return err
		case <-look.C:
		}
		now := time.Now()
		if elapsed(sent, now) < pause {
			continue
		}
		attempt, cancel := context.WithTimeout(joblease.Mark(ctx), max(timeout, time.Second))
		lostNow, err := k.renew(attempt)
		cancel()
		switch isLate := elapsed(sent, time.Now()) >= ttl; {
		case err == nil:
			if lostNow > lost {
				k.Out.Say("%v", advice.LostLock(k.Session))
			}
			sent, lost, isOverdue = now, lostNow, false
		case HasEnded(k.Owner): // the outcome of the close counts
		case errors.Is(err, client.ErrSessionNotFound) && !isLate:
			return k.ExplainEnd(ctx)
		case errors.Is(err, client.ErrSessionNotFound):
			return exit.With(exit.Lost, fmt.Errorf("session %s has expired: its locks are lost", k.Session))
		case isLate && !isOverdue && ctx.Err() == nil:
			k.Out.Say("session %s was not renewed for its --ttl of %v, so its locks may be lost: %v",
				k.Session, ttl, err)
			isOverdue = true
		}
	}
}

// renew returns how many locks the session has lost. It is renewed even if the cluster reports that as a refusal.
func (k *Keeper) renew(ctx context.Context) (lost uint64, err error) {
	kept, err := k.Cluster.SessionKeepalive(ctx, k.Session)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Problem.Lost > 0 {
		return refusal.Problem.Lost, nil
	}
	if err != nil {
		return 0, err
	}
	return kept.Lost, nil
}

// ExplainEnd returns nil if a session that cannot have expired yet has ended with the release of its last lock.
func (k *Keeper) ExplainEnd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	if k.Env.Get(lockenv.Session) != k.Session { // nothing says which locks it had
		k.Out.Say("session %s has ended, and holds no locks any more", k.Session)
		return nil
	}
	if err := k.Env.CheckNotLost(ctx, k.Cluster); err != nil {
		return fmt.Errorf("session %s has ended, and %w", k.Session, err)
	}
	return nil
}

// closeSession closes the session. It repeats a command whose outcome is unknown, because a
// session ends only once.
func (k *Keeper) closeSession(ctx context.Context, ttl time.Duration) error {
	if k.AfterOwner != nil {
		k.AfterOwner()
	}
	ctx, cancel := patience.WithTimeout(ctx, max(ttl, DefaultTimeout), DefaultTimeout, max(ttl, maxReleaseTime))
	defer cancel()
	for {
		closed, err := k.Cluster.SessionClose(ctx, k.Session)
		switch {
		case err == nil && closed.Released > 0:
			const because = `the script exited without "lockctl lock release --success"`
			k.Out.Say("%s", advice.NoSuccess("session "+k.Session, because))
			return nil
		case err == nil, errors.Is(err, client.ErrSessionNotFound):
			return nil
		case ctx.Err() != nil, !errors.Is(err, client.ErrOutcomeUnknown):
			return fmt.Errorf("session %s could not be closed, so its locks stay until it expires: %w", k.Session, err)
		}
	}
}

// elapsed returns the time between two readings of time.Now. It asks both clocks, because the
// monotonic one stops while the machine is suspended, and the wall clock can be set back.
func elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// AwaitEnd waits until p has ended. It returns false if ctx is done first.
func AwaitEnd(ctx context.Context, p *os.Process) bool {
	for ctx.Err() == nil {
		if HasEnded(p) {
			return true
		}
		err := p.WithHandle(func(pidfd uintptr) { // HasEnded reads the result
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(pidfd), Events: unix.POLLIN}}, int(ownerCheck.Milliseconds()))
		})
		if err != nil {
			time.Sleep(ownerCheck)
		}
	}
	return false
}

// HasEnded does not take another process with the same pid for p, where the system has
// pidfds (Linux 5.4). A zombie has ended, too.
func HasEnded(p *os.Process) bool {
	ended := false
	err := p.WithHandle(func(pidfd uintptr) {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(pidfd), Events: unix.POLLIN}}, 0)
		ended = err == nil && n > 0
	})
	if err != nil {
		return errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone)
	}
	return ended
}

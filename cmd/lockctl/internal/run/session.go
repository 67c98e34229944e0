package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/internal/patience"
)

// KeepSession renews the session until its owner has ended, and closes it then.
// sent is when the last successful keepalive was sent.
func KeepSession(ctx context.Context, cluster *client.Client, session string, owner *os.Process, sent time.Time, ttl time.Duration) error {
	pause := min(ttl/3, maxKeepalivePause)
	look := time.NewTicker(min(ttl/10, time.Second))
	defer look.Stop()
	var closed chan error // nil while the owner runs
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case err := <-closed:
			return err
		case <-look.C:
		}
		if closed == nil && HasEnded(owner) {
			// The keepalives go on, or the session would expire while the disks stand still.
			closed = make(chan error, 1)
			go func() { closed <- closeKeptSession(ctx, cluster, session, ttl) }()
		}
		now := time.Now()
		if elapsed(sent, now) < pause {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, max(pause, time.Second))
		_, err := cluster.SessionKeepalive(attempt, session)
		cancel()
		switch {
		case err == nil:
			sent = now
		case closed != nil: // its outcome counts
		case errors.Is(err, client.ErrSessionNotFound) && elapsed(sent, now) < ttl:
			return nil // it cannot have expired yet, so it ended with the release of its last lock
		case errors.Is(err, client.ErrSessionNotFound):
			return exit.With(exit.Lost, fmt.Errorf("session %s has expired: its locks are lost", session))
		}
	}
}

// closeKeptSession closes the session. It repeats a command whose outcome is unknown, because a
// session ends only once.
func closeKeptSession(ctx context.Context, cluster *client.Client, session string, ttl time.Duration) error {
	ctx, cancel := patience.WithTimeout(ctx, max(ttl, DefaultTimeout), DefaultTimeout, max(ttl, maxReleaseTime))
	defer cancel()
	for {
		_, err := cluster.SessionClose(ctx, session)
		switch {
		case err == nil, errors.Is(err, client.ErrSessionNotFound):
			return nil
		case ctx.Err() != nil, !errors.Is(err, client.ErrOutcomeUnknown):
			return fmt.Errorf("session %s could not be closed, so its locks stay until it expires: %w", session, err)
		}
	}
}

// elapsed returns the time between two readings of time.Now. It asks both clocks, because the
// monotonic one stops while the machine is suspended, and the wall clock can be set back.
func elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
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

package run

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A failure is what the cluster is told of a CMD that has not succeeded. It names the program without its
// arguments, which may be secret.
type failure struct {
	text string
	// counts says that --keep-on does not rule out keeping the lock.
	counts bool
	// cancelled says that CMD was stopped from outside, which is not the fault of the resource (rule 29).
	cancelled bool
}

func (f *failure) Error() string { return f.text }

// Is tells Guard.Fail of a cancellation.
func (f *failure) Is(target error) bool { return f.cancelled && target == context.Canceled }

// failure returns the failure for lockctl's exit code, or nil for 0. A lost lock counts, as an expiry does.
func (x *execution) failure(code int, what string) *failure {
	if code == exit.OK {
		return nil
	}
	counts := len(x.KeepOn) == 0 || slices.Contains(x.KeepOn, code) || x.guard.Err() != nil
	return &failure{text: x.program() + " " + what, counts: counts}
}

// keptCancellation returns the failure of a cancelled CMD that has exited with 0, or nil if that keeps no lock.
// --keep-on sees the exit code of the signal. A signal of zero stands for TERM.
func (x *execution) keptCancellation(signal syscall.Signal) *failure {
	f := x.failure(exit.Signal+int(cmp.Or(signal, syscall.SIGTERM)), "was cancelled")
	if x.KeepOnFailure == 0 || !f.counts {
		return nil
	}
	f.cancelled = true
	return f
}

// cause returns the argument of Guard.Fail. f may be nil.
func (f *failure) cause() error {
	if f == nil {
		return nil
	}
	cause := client.WithFailureText(f, f.Error())
	if f.counts {
		return cause
	}
	return client.WithoutKeeping(cause)
}

// previousFailure returns the value of LOCKD_PREVIOUS_FAILURE.
func (x *execution) previousFailure() string {
	if p := x.guard.PreviousFailure(); p != nil {
		return p.Failure
	}
	if p := x.guard.Previous(); p != nil {
		return string(p.End)
	}
	return ""
}

// release returns false if the lock had been lost before. f is nil unless CMD has failed.
func (x *execution) release(ctx context.Context, f *failure) bool {
	names, _ := x.grants()
	wasHeld := x.guard.Err() == nil
	err := x.report(ctx, f)
	hasExpiredSince := wasHeld && errors.Is(err, client.ErrLeaseExpired)
	switch {
	case errors.Is(err, client.ErrLost) && !hasExpiredSince:
		x.status.lost(err)
		x.sayLoss(x.Command[0]+" has ended, but the lock had already been lost", err, "")
		return false
	case err != nil:
		x.mustExpire = x.mustExpire || x.KeepOnFailure > 0 && f != nil && f.counts
		x.sayUnreleased(err, f == nil)
	case x.KeepOnFailure > 0 && f != nil && f.counts:
		x.status.Kept = true
		kept := advice.Kept(ctx, x.cluster, x.RunID, names)
		x.Out.Say("%s, so %s is kept for %v%s", f.text, render.Name(strings.Join(names, ", ")),
			max(x.KeepOnFailure, kept.Lasts),
			cmp.Or(kept.Steps, ". See: "+render.Command("why "+x.Kind.Flag(), names[0])))
	case f == nil:
		x.status.released()
		x.sayAfterHotfix(ctx, names)
	default:
		again := advice.Kept(ctx, x.cluster, x.RunID, names) // CMD may have been a retry
		x.status.Kept = again.IsFailure
		if again.IsFailure {
			x.Out.Say("%s stays kept after its earlier failure%s", render.Name(strings.Join(names, ", ")), again.Steps)
		} else {
			x.status.released()
		}
	}
	return true
}

// sayAfterHotfix spares ordinary jobs the reads of advice.AfterHotfix. A nested job may have inherited --through.
func (x *execution) sayAfterHotfix(ctx context.Context, names []string) {
	if x.Kind == locks.Key || !x.IsHotfix && len(x.Env.OuterRuns()) == 0 {
		return
	}
	for _, note := range advice.AfterHotfix(ctx, x.cluster, names) {
		x.Out.Say("%s", note)
	}
}

// abandon gives up the lock of a CMD that has neither failed nor succeeded, by closing the session.
func (x *execution) abandon(ctx context.Context) {
	if err := x.persist(ctx, x.cluster.Close); err != nil {
		x.sayUnreleased(err, false)
		return
	}
	x.status.released()
}

// giveUp tells the cluster that the job has stopped after a loss. The next holder of a broken name waits for that, and
// the run may still hold other names.
func (x *execution) giveUp(ctx context.Context) {
	ctx, cancel := forCleanup(ctx, DefaultTimeout, maxCleanupTime)
	defer cancel()
	err := x.guard.Fail(ctx, x.failure(exit.Lost, "was ended, because its lock was lost").cause())
	x.mustExpire = x.KeepOnFailure > 0 && !errors.Is(err, client.ErrLost)
}

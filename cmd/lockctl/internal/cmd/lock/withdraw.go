package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/chans"
)

// withdrawInterval is how often an interrupted acquire looks for its request, which may still be on its way.
const withdrawInterval = 100 * time.Millisecond

var errReaderGone = exit.With(exit.Signal+int(syscall.SIGHUP),
	errors.New("the request was cancelled, because the caller of lockctl no longer reads its output"))

// An acquisition is one acquire of "hold", "lock acquire" or "key acquire". Its request and its holds outlive lockctl
// (rule 9), so lockctl must take them back after a signal.
type acquisition struct {
	*cmdutil.Call
	options      *acquireOptions
	run, session string
	// isNewRun says that the run holds nothing else.
	isNewRun bool
	// heldBefore has the run's earlier holds, which must stay. It is nil if they are unknown.
	heldBefore *api.RunState
}

// send calls acquire, which returns the granted names. If it is interrupted, it returns the cause if nothing of the
// acquire is left, and else client.ErrOutcomeUnknown.
func (q *acquisition) send(ctx context.Context, acquire func(context.Context) ([]api.Name, error)) error {
	// The call outlasts a signal, because only its response tells whether the request was granted first.
	call, cancel := q.WithTimeout(context.WithoutCancel(ctx), q.options.Wait.Value)
	defer cancel()
	if err := q.readEarlierHolds(ctx); err != nil {
		return err
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	reader, interrupted, stopWatching := supervise.WatchReader(q.Untimed, errReaderGone, q.awaitedOutput())
	defer stopWatching()
	withdrawn := make(chan struct{})
	stop := context.AfterFunc(interrupted, func() {
		defer close(withdrawn)
		q.withdrawDuring(call)
		cancel()
	})
	granted, err := acquire(call)
	cancel()
	if isWithdrawing := !stop(); isWithdrawing {
		<-withdrawn
	}
	cause := cmp.Or(context.Cause(interrupted), reader.Check())
	if cause == nil {
		return err
	}
	isLeft := errors.Is(err, client.ErrOutcomeUnknown)
	if err == nil {
		isLeft = !q.giveBack(ctx, granted)
	}
	if isLeft {
		return fmt.Errorf("%s: %w", cause.Error(), client.ErrOutcomeUnknown)
	}
	return cause
}

// awaitedOutput returns stdout if a script waits there for its lock, and else nil. A CI runner may signal only the
// shell. "hold" is for people, and does not depend on its caller.
func (q *acquisition) awaitedOutput() *os.File {
	if q.options.Wait.Value == 0 || q.options.isForPerson {
		return nil
	}
	output, _ := q.Out.Stdout.(*os.File)
	return output
}

// readEarlierHolds sets heldBefore. A try is too short to be worth that read.
func (q *acquisition) readEarlierHolds(ctx context.Context) (err error) {
	switch {
	case q.isNewRun:
		q.heldBefore = new(api.RunState)
	case q.options.Wait.Value > 0:
		q.heldBefore, err = q.Cluster.RunGet(ctx, q.run, client.Most(math.MaxInt))
	}
	return err
}

// withdrawDuring takes the run's request out of the queue until call is done, or for --timeout.
func (q *acquisition) withdrawDuring(call context.Context) {
	ctx, cancel := q.WithTimeout(call, 0)
	defer cancel()
	for {
		if q.options.Wait.Value > 0 {
			_ = q.withdraw(ctx) // the response to the call shows what has happened
		}
		if !chans.Sleep(ctx, withdrawInterval) {
			return
		}
	}
}

func (q *acquisition) withdraw(ctx context.Context) error {
	state, err := q.Cluster.RunGet(ctx, q.run, client.Most(1))
	if err != nil {
		return err
	}
	waiting := locks.RequestIn(ctx, q.Cluster, state, q.session)
	if waiting == nil {
		return nil
	}
	if waiting.Key != "" {
		return q.releaseKey(ctx, waiting.Key)
	}
	ask := api.LockRelease{RunID: q.run, Session: q.session, Withdraw: true}
	for _, want := range waiting.Refs {
		ask.Refs = append(ask.Refs, api.LockGive{Ref: want.Ref})
	}
	_, err = q.Cluster.LockRelease(ctx, ask)
	return err
}

// giveBack releases the granted names that the run did not hold before, and reports whether they are free.
func (q *acquisition) giveBack(ctx context.Context, granted []api.Name) bool {
	if q.heldBefore == nil {
		return false
	}
	ctx, cancel := q.WithTimeout(context.WithoutCancel(ctx), 0)
	defer cancel()
	ask := api.LockRelease{RunID: q.run, Session: q.session, Failed: unfinished}
	var err error
	for _, name := range granted {
		switch {
		case q.isEarlierHold(ctx, name):
		case name.Key != "":
			err = q.releaseKey(ctx, name.Key)
		default:
			ask.Refs = append(ask.Refs, api.LockGive{Ref: name.Ref})
		}
	}
	if len(ask.Refs) > 0 {
		_, err = q.Cluster.LockRelease(ctx, ask)
	}
	return err == nil || errors.Is(err, client.ErrNotHeld)
}

// isEarlierHold reports whether the run has held name since before the acquire. A duplicate gets a hold of its own,
// after the earlier one has ended (rule 32).
func (q *acquisition) isEarlierHold(ctx context.Context, name api.Name) bool {
	i := slices.IndexFunc(q.heldBefore.Holds, func(h api.NamedHold) bool {
		return h.Key == name.Key && h.Ref == name.Ref
	})
	if i < 0 {
		return false
	}
	kind, text := locks.Split(name)
	ending, hasEnded := kind.Ending(ctx, q.Cluster, text, q.heldBefore.Holds[i].Token)
	return !hasEnded || ending.End == api.WasReplaced
}

// releaseKey withdraws the request for key, or releases it if it has just been granted.
func (q *acquisition) releaseKey(ctx context.Context, key string) error {
	ask := api.KeyRelease{Key: key, RunID: q.run, Session: q.session, Failed: unfinished}
	_, err := q.Cluster.KeyRelease(ctx, ask)
	return err
}

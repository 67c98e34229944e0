package scenario

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"sync"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/testenv"
)

// A block is what the function of WithLock can act on.
type block struct {
	t      *testing.T
	ctx    context.Context
	cancel func()
	guard  *client.Guard
	// own is the client of the block.
	own, other *client.Client
}

func (b block) loseLock() error {
	_, err := b.other.LockBreak(b.t.Context(), api.LockBreak{Ref: "a", Token: b.guard.Token(), Reason: "test"})
	<-b.ctx.Done()
	return err
}

// closeAndWork works for longer than the TTL after the close.
func (b block) closeAndWork(result error) error {
	check(b.t, b.own.Close(b.t.Context()))
	<-b.ctx.Done()
	time.Sleep(2 * time.Minute)
	if _, err := b.other.TryLock(b.t.Context(), "a"); !errors.Is(err, client.ErrOccupied) {
		b.t.Errorf("while the block works, a rival gets %v", err)
	}
	return result
}

const (
	keptUnclaimed = "succeeded false, failures 1, kept: released without a claim of success"
	keptBroken    = "succeeded false, failures 0, kept: it was broken"
)

var errWork = client.WithFailureText(errors.New("dump -pSECRET"), "disk full")

// errNilPointer panics in Error and in Unwrap.
var errNilPointer error = (*fs.PathError)(nil)

var blockOutcomes = map[string]struct {
	work    func(block) error
	returns error
	panics  any
	record  string
}{
	"nil":   {func(block) error { return nil }, nil, nil, "succeeded true, failures 0"},
	"error": {func(block) error { return errWork }, errWork, nil, "succeeded false, failures 1, kept: disk full"},
	"panic": {func(block) error { panic(7) }, nil, 7, "succeeded false, failures 1, kept: panic: int"},
	"lost":  {block.loseLock, client.ErrLost, nil, keptBroken},
	"closed": {func(b block) error { return b.closeAndWork(nil) },
		client.ErrClosed, nil, keptUnclaimed},
	"closed with an error": {func(b block) error { return b.closeAndWork(errWork) }, errWork, nil,
		"succeeded false, failures 0, kept: disk full"},
	"nil pointer": {func(block) error { return errNilPointer }, errNilPointer, nil,
		"succeeded false, failures 1, kept: *fs.PathError"},
	"Goexit": {func(block) error { runtime.Goexit(); return nil }, nil, nil,
		"succeeded false, failures 1, kept: the goroutine exited before the work was done"},
	"cancelled":       {func(b block) error { b.cancel(); return nil }, nil, nil, keptUnclaimed},
	"released inside": {func(b block) error { return b.guard.Release(b.t.Context()) }, nil, nil, keptUnclaimed},
	"claimed after a cancellation": {func(b block) error { b.cancel(); return b.guard.Succeed(b.t.Context()) },
		nil, nil, "succeeded true, failures 0"},
	"cancelled with an error": {func(b block) error { b.cancel(); return b.ctx.Err() }, context.Canceled, nil,
		"succeeded false, failures 0, kept: error"},
}

func TestWithLockRecordsWhatItsFunctionDid(t *testing.T) { testOutcomes(t, "WithLock") }

func TestCampaignRecordsWhatItsFunctionDid(t *testing.T) { testOutcomes(t, "Campaign") }

func testOutcomes(t *testing.T, way string) {
	for name, want := range blockOutcomes {
		if way == "Campaign" && name == "lost" {
			continue // it campaigns again
		}
		if way == "Campaign" && name == "cancelled with an error" {
			want.record = keptUnclaimed
		}
		if way == "Campaign" && name == "closed with an error" {
			want.returns = client.ErrClosed
		}
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				own, _ := w.client("A")
				other, _ := w.client("B")
				_, err := other.ResourceSet(t.Context(), "a", nil)
				check(t, err)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var panicked any
				var calling sync.WaitGroup
				calling.Go(func() {
					defer func() { panicked = recover() }()
					err = waysToWork[way](own, ctx, "a", func(ctx context.Context, guard *client.Guard) error {
						return want.work(block{t, ctx, cancel, guard, own, other})
					}, client.KeepOnFailure(time.Hour), client.TTL(5*time.Second))
				})
				calling.Wait()
				if !errors.Is(err, want.returns) || panicked != want.panics {
					t.Errorf("%s returned %v, and panicked with %v", way, err, panicked)
				}
				if got := recordOf(t, other); got != want.record {
					t.Errorf("got %q, want %q", got, want.record)
				}
			})
		})
	}
}

func TestOnlyAMissingClaimThatCausesAFailureIsWarnedOf(t *testing.T) {
	hourly := []client.Option{client.MinHold(time.Hour), client.UntilSuccess()}
	keep := []client.Option{client.KeepOnFailure(time.Hour)}
	for name, c := range map[string]struct {
		options []client.Option
		// takes is how long the work takes. The context has a deadline of a minute.
		takes       time.Duration
		result      error
		wantWarning bool
	}{
		"in time":                 {hourly, time.Second, nil, false},
		"late":                    {nil, 2 * time.Minute, nil, false},
		"late with UntilSuccess":  {hourly, 2 * time.Minute, nil, true},
		"late with KeepOnFailure": {keep, 2 * time.Minute, nil, true},
		"failed":                  {keep, 2 * time.Minute, errWork, false},
	} {
		for way, run := range waysToWork {
			t.Run(name+"/"+way, func(t *testing.T) {
				testenv.Bubble(t, func(t *testing.T) {
					w := newWorld(t)
					defer w.close()
					own, _ := w.client("A")
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					err := run(own, ctx, "a", func(context.Context, *client.Guard) error {
						time.Sleep(c.takes)
						return c.result
					}, c.options...)
					if got := w.hasLogged("Guard.Succeed"); got != c.wantWarning || err != c.result {
						t.Errorf("returned %v, and warned: %v", err, got)
					}
				})
			})
		}
	}
}

func TestALateInnerBlockIsNotWarnedOfASuccessThatTheOuterOneRecords(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		own, _ := w.client("A")
		check(t, own.WithLock(t.Context(), "a", func(ctx context.Context, outer *client.Guard) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return own.WithLock(ctx, "a", workUntilDone, client.WithRun(outer.Run()))
		}, client.WithRun("job"), client.KeepOnFailure(time.Hour)))
		if w.hasLogged("Guard.Succeed") {
			t.Error(w.log)
		}
	})
}

type work = func(context.Context, *client.Guard) error

var waysToWork = map[string]func(*client.Client, context.Context, string, work, ...client.Option) error{
	"WithLock": (*client.Client).WithLock,
	"Campaign": (*client.Client).Campaign,
}

func recordOf(t *testing.T, c *client.Client) string {
	list, err := c.ResourceList(t.Context(), "a", nil)
	check(t, err)
	r := list.Resources[0]
	record := fmt.Sprintf("succeeded %v, failures %d", !r.SucceededAt.IsZero(), r.Failures)
	for _, h := range r.Holders {
		record += ", kept: " + h.Failure
	}
	return record
}

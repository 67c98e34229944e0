package batcher

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/env"
	"lockd/gate"
)

func isAcquire(cmd *gate.Command) bool {
	_, ok := cmd.Op.(*gate.Acquire)
	return ok
}

// commandOf returns an acquire if text begins with that word, else a release.
func commandOf(text string) *gate.Command {
	if strings.HasPrefix(text, "acquire") {
		return &gate.Command{Op: &gate.Acquire{}}
	}
	return &gate.Command{Op: &gate.Release{}}
}

func testBatcher() (*Batcher, chan struct{}) {
	stop := make(chan struct{})
	return New(time.Now, isAcquire, stop), stop
}

func TestBatchesAreBounded(t *testing.T) {
	b, _ := testBatcher()
	put := func(many, size int) {
		for range many {
			b.Put(&Proposal{Encoded: make([]byte, size), Done: func(int, Result) {}})
		}
	}
	put(MaxCommands+1, 1)
	if got := len(b.take()); got != MaxCommands {
		t.Errorf("batch of %d small commands", got)
	}
	if got := len(b.take()); got != 1 {
		t.Errorf("then %d", got)
	}
	put(3, MaxBytes/2)
	if got := len(b.take()); got != 2 {
		t.Errorf("batch of %d large commands", got)
	}
	b.take()
	put(2, MaxBytes+1)
	if got := len(b.take()); got != 1 {
		t.Errorf("batch of %d commands that are larger than a batch", got)
	}
	b.take()
	if b.take() != nil || b.queue.bytes != 0 {
		t.Errorf("%d bytes are left of nothing", b.queue.bytes)
	}
}

// A client that fills the queue with acquires must not keep others from their releases.
func TestAFullQueueTakesReleasesLonger(t *testing.T) {
	b, stop := testBatcher()
	put := func(command string) (err error) {
		b.Put(&Proposal{Command: commandOf(command), Encoded: []byte(command),
			Done: func(_ int, a Result) { err = a.Err }})
		return err
	}
	fill := func(command string) (taken int) {
		for put(command) == nil {
			taken++
		}
		wantError(t, put(command), env.ErrOverloaded)
		return taken
	}
	for _, size := range []int{0, 1 << 10} {
		rest := strings.Repeat("x", size)
		acquires, releases := fill("acquire"+rest), fill("release"+rest)
		if releases < acquires/4 || b.queue.commands > MaxQueuedCommands || b.queue.bytes > MaxQueuedBytes {
			t.Errorf("%d acquires and %d releases fill the queue with %d bytes", acquires, releases, b.queue.bytes)
		}
		for b.take() != nil {
		}
	}
	close(stop)
	b.Close()
	wantError(t, put("release"), env.ErrShuttingDown)
	wantError(t, put("acquire"), env.ErrShuttingDown)
}

// Of commands that arrive together, those that have room are queued in their order.
func TestOnlyCommandsWithoutRoomAreRefused(t *testing.T) {
	b, _ := testBatcher()
	var batch []*Proposal
	refused := 0
	for i := range MaxQueuedCommands {
		command := "acquire"
		if i%2 == 1 {
			command = "release"
		}
		batch = append(batch, &Proposal{Command: commandOf(command), Encoded: []byte(command),
			Nth: i, Done: func(_ int, a Result) {
				wantError(t, a.Err, env.ErrOverloaded)
				refused++
			}})
	}
	b.Put(batch...)
	var queued []*Proposal
	for ; b.queue.commands > 0; b.queue.pop() {
		queued = append(queued, b.queue.first())
	}
	if len(queued)+refused != len(batch) || refused != (MaxQueuedCommands-env.Unreserved(MaxQueuedCommands))/2 {
		t.Errorf("%d queued, %d refused", len(queued), refused)
	}
	if !slices.IsSortedFunc(queued, func(a, b *Proposal) int { return a.Nth - b.Nth }) {
		t.Error("the order has changed")
	}
}

func TestAbandonedProposalIsNotSent(t *testing.T) {
	b, _ := testBatcher()
	p := &Proposal{Done: func(int, Result) { t.Error("an abandoned proposal was answered") }}
	b.Put(p)
	if a, abandoned := p.Abandon(nil); !abandoned || !errors.Is(a.Err, env.ErrNotApplied) {
		t.Errorf("abandoned %t, error %v", abandoned, a.Err)
	}
	if batch := b.take(); len(batch) != 0 {
		t.Errorf("a batch of %d", len(batch))
	}
	p.Finish(Result{Err: env.ErrNotApplied})
}

// slowBatcher returns a batcher, the loop of a leader that takes round for each batch, and the sizes
// of the batches that were sent.
func slowBatcher(round time.Duration) (b *Batcher, stop chan struct{}, run func(), sizes func() []int) {
	var mu sync.Mutex
	var sent []int
	b, stop = testBatcher()
	run = func() {
		for window := NewWindow(true); b.Await(); {
			for batch, _ := b.Next(window, nil); batch != nil; batch, _ = b.Next(window, nil) {
				mu.Lock()
				sent = append(sent, len(batch.Proposals))
				mu.Unlock()
				go func(batch *Batch) {
					time.Sleep(round)
					batch.Fail(env.ErrNotApplied)
				}(batch)
			}
		}
	}
	return b, stop, run, func() []int {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(sent)
	}
}

// callers ask again and again, each so long after its answer.
func callers(t *testing.T, b *Batcher, count, times int, pause time.Duration) {
	t.Helper()
	var asking sync.WaitGroup
	for i := range count {
		asking.Go(func() {
			time.Sleep(time.Duration(i) * 10 * time.Microsecond)
			for range times {
				answered := make(chan struct{})
				p := &Proposal{Encoded: []byte("c"), Done: func(int, Result) { close(answered) }}
				b.Put(p)
				<-answered
				time.Sleep(pause)
			}
		})
	}
	asking.Wait()
}

func TestCallersThatRepeatAtOnceShareABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, stop, run, sizes := slowBatcher(2 * time.Millisecond)
		var running sync.WaitGroup
		running.Go(run)
		callers(t, b, 40, 30, 500*time.Microsecond)
		close(stop)
		running.Wait()
		sent := sizes()
		if late := sent[len(sent)/2 : len(sent)*3/4]; slices.Min(late) < 35 {
			t.Errorf("batches of %d for 40 callers", late)
		}
	})
}

func TestABatchWaitsOnceForMissingCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, stop, run, _ := slowBatcher(2 * time.Millisecond)
		var running sync.WaitGroup
		running.Go(run)
		b.mu.Lock()
		b.callers, b.lastTook = 10, time.Hour
		b.mu.Unlock()
		for _, want := range []time.Duration{2*time.Millisecond + maxCommitDelay, 2 * time.Millisecond, 2 * time.Millisecond} {
			began := time.Now()
			callers(t, b, 1, 1, 0)
			if took := time.Since(began); took != want {
				t.Errorf("a lone caller waited %v, want %v", took, want)
			}
		}
		close(stop)
		running.Wait()
	})
}

func TestWhenABatchWaitsForCallers(t *testing.T) {
	for name, c := range map[string]struct {
		callers, inFlight, queued, size int
		waits                           bool
	}{
		"too few callers":           {minLeaderCallers - 1, 0, 1, 1, false},
		"enough callers":            {minLeaderCallers, 0, 1, 1, true},
		"too few are missing":       {64, 64 - minLeaderCallers + 1, 1, 1, false},
		"enough are missing":        {64, 64 - minLeaderCallers, 1, 1, true},
		"most are back":             {64, 0, 56, 1, false},
		"many are not back":         {64, 0, 55, 1, true},
		"most of the others back":   {64, 32, 28, 1, false},
		"a full batch by size":      {1000, 0, 2, MaxBytes / 2, false},
		"a full batch by number":    {3 * MaxCommands, 0, MaxCommands, 1, false},
		"an almost full batch":      {3 * MaxCommands, 0, MaxCommands - 1, 1, true},
		"an empty queue":            {64, 0, 0, 1, false},
		"no callers before":         {0, 0, 5, 1, false},
		"more callers than before":  {10, 0, 20, 1, false},
		"all callers are in flight": {10, 20, 1, 1, false},
	} {
		b, _ := testBatcher()
		for range c.queued {
			b.Put(&Proposal{Encoded: make([]byte, c.size)})
		}
		b.callers, b.inFlight, b.lastTook = c.callers, c.inFlight, time.Hour
		if got := b.startDelay(minLeaderCallers) > 0; got != c.waits {
			t.Errorf("%s: waits %t", name, got)
		}
	}
}

// A follower's batches share a log entry, so that they are answered together.
func TestCallersAreCountedAcrossBatchesThatEndTogether(t *testing.T) {
	b, _ := testBatcher()
	b.inFlight = 30
	b.batchEnded(20, maxCommitDelay)
	b.batchEnded(10, maxCommitDelay)
	b.Put(new(Proposal))
	if b.startDelay(25) == 0 {
		t.Errorf("of 30 callers only %d are missing", b.callers)
	}
}

func TestABatchWaitsNoLongerThanTheLastOneTook(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		100 * time.Microsecond: 100 * time.Microsecond, maxCommitDelay: maxCommitDelay, time.Second: maxCommitDelay,
	} {
		synctest.Test(t, func(t *testing.T) {
			b, _ := testBatcher()
			b.inFlight = 10
			b.batchEnded(10, took)
			b.Put(new(Proposal))
			began := time.Now()
			if !b.awaitCallers(minLeaderCallers, nil) {
				t.Error("the batch does not go")
			}
			if waited := time.Since(began); waited != want {
				t.Errorf("after a batch that took %v it waited %v", took, waited)
			}
		})
	}
}

func TestAChangeOfLeaderEndsTheWaitForCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, stop := testBatcher()
		b.lastTook = time.Minute
		began := time.Now()
		for range 2 {
			b.callers = 64
			b.Put(new(Proposal))
			var leader env.Notifier
			rerouted := leader.Changed()
			go leader.Notify()
			if b.awaitCallers(minLeaderCallers, rerouted) {
				t.Error("the batch goes to a leader that is lost")
			}
		}
		close(stop)
		if b.awaitCallers(minLeaderCallers, nil) {
			t.Error("the batch goes while the node stops")
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("it went on for %v", waited)
		}
	})
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}

func TestAbandonedProposalCancelsItsReservation(t *testing.T) {
	p := &Proposal{Done: func(int, Result) { t.Error("an abandoned proposal was answered") }}
	p.markSent()
	if a, abandoned := p.Abandon(nil); !abandoned || !errors.Is(a.Err, env.ErrOutcomeUnknown) {
		t.Errorf("abandoned %t, error %v", abandoned, a.Err)
	}
	r := NewRegistry()
	r.Reserve(3)
	p.Finish(Result{Result: &gate.Result{Code: gate.Queued, Request: 3}, Waits: r})
	r.Trigger(3, Result{Result: &gate.Result{}})
	if r.Len() != 0 {
		t.Error("the reservation is still there")
	}
}

package workload

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/bench/system"
)

// The timing of the fake service, in virtual time.
const (
	callTime     = time.Millisecond
	electionTime = 300 * time.Millisecond
	lateness     = 40 * time.Millisecond
	restartTime  = 1500 * time.Millisecond
	// Every snapshotEvery, a snapshot is written, which takes snapshotTaken. Calls in that time take
	// snapshotDelay longer.
	snapshotEvery = 30 * time.Second
	snapshotTaken = 500 * time.Millisecond
	snapshotDelay = 5 * time.Millisecond
)

// faults are promises that the fake service breaks.
type faults struct {
	// sharesLocks grants locks that are held, repeatsTokens grants the same token twice, losesHolds
	// loses holds when a node is killed, expiresEarly ends sessions before their TTL, and dropsSessions
	// ends sessions that are renewed.
	sharesLocks, repeatsTokens, losesHolds, expiresEarly, dropsSessions bool
}

// fake is a lock service in memory.
type fake struct {
	faults

	mu     sync.Mutex
	fence  uint64
	holds  map[string]system.Hold
	queue  map[string][]chan system.Hold
	leader int
	// back is when the new leader is ready.
	back time.Time
}

func newFake(with faults) *fake {
	return &fake{faults: with, holds: make(map[string]system.Hold), queue: make(map[string][]chan system.Hold)}
}

func (f *fake) Nodes() []system.Node { return []system.Node{node{}, node{}, node{}} }

func (f *fake) Leader(context.Context) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.leader, nil
}

func (f *fake) Kill(int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leader, f.back = (f.leader+1)%3, time.Now().Add(electionTime)
	if f.losesHolds {
		maps.DeleteFunc(f.holds, func(lock string, _ system.Hold) bool { return strings.Contains(lock, "kept") })
	}
	return nil
}

func (f *fake) Restart(context.Context, int) error {
	time.Sleep(restartTime)
	return nil
}

func (f *fake) Close() error { return nil }

// Snapshots are written at fixed times of the virtual clock.
func (f *fake) Snapshots(int) (begun int, writing bool, err error) {
	now := time.Duration(time.Now().UnixNano()) + snapshotEvery/3 // virtual time begins with a whole minute
	return int(now / snapshotEvery), now%snapshotEvery < snapshotTaken, nil
}

func (f *fake) Dial(_ context.Context, options system.ClientOptions) (system.Client, error) {
	return &fakeClient{fake: f, ClientOptions: options}, nil
}

func (f *fake) OpenSessions(_ context.Context, nodes []int, n int, _, every time.Duration) (system.Sessions, error) {
	if slices.Contains(nodes, f.leader) {
		return nil, errors.New("the leader is no follower")
	}
	return &fakeSessions{fake: f, n: n, every: every, begun: time.Now()}, nil
}

// grant makes the lock the owner's; mu must be held.
func (f *fake) grant(lock, owner string) system.Hold {
	if !f.repeatsTokens || f.fence == 0 {
		f.fence++
	}
	hold := system.Hold{Lock: lock, Owner: owner, Fence: f.fence}
	f.holds[lock] = hold
	return hold
}

// free grants the lock to the next waiting client. The caller holds mu.
func (f *fake) free(lock string) {
	delete(f.holds, lock)
	if queue := f.queue[lock]; len(queue) > 0 {
		f.queue[lock] = queue[1:]
		queue[0] <- f.grant(lock, "next")
	}
}

type node struct{}

func (node) CPU() (time.Duration, error) { return 0, nil }
func (node) Resident() (int64, error)    { return 1 << 20, nil }

type fakeClient struct {
	system.ClientOptions
	*fake
	held []string
}

// call takes the time of a call, and waits for a leader.
func (c *fakeClient) call() {
	time.Sleep(callTime)
	if _, writing, _ := c.Snapshots(0); writing {
		time.Sleep(snapshotDelay)
	}
	c.mu.Lock()
	back := c.back
	c.mu.Unlock()
	time.Sleep(time.Until(back))
}

func (c *fakeClient) TryLock(_ context.Context, lock string) (system.Hold, error) {
	c.call()
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, held := c.holds[lock]; held && !c.sharesLocks {
		return system.Hold{}, system.ErrOccupied
	}
	c.held = append(c.held, lock)
	return c.grant(lock, c.Name), nil
}

func (c *fakeClient) Lock(ctx context.Context, lock string) (system.Hold, error) {
	hold, err := c.TryLock(ctx, lock)
	if !errors.Is(err, system.ErrOccupied) {
		return hold, err
	}
	mine := make(chan system.Hold, 1)
	c.mu.Lock()
	c.queue[lock] = append(c.queue[lock], mine)
	c.mu.Unlock()
	select {
	case hold = <-mine:
		return hold, nil
	case <-ctx.Done():
		return system.Hold{}, ctx.Err()
	}
}

func (c *fakeClient) Unlock(_ context.Context, hold system.Hold) error {
	c.call()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds[hold.Lock] != hold && !c.sharesLocks {
		return system.ErrNotHeld
	}
	c.free(hold.Lock)
	return nil
}

func (c *fakeClient) Query(_ context.Context, lock string, _ bool) (system.Hold, error) {
	c.call()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.holds[lock], nil
}

func (c *fakeClient) Retries() system.Retries { return system.Retries{Refused: 1} }

func (c *fakeClient) Abandon() time.Time {
	left := c.TTL + lateness
	if c.expiresEarly {
		left = c.TTL / 2
	}
	renewed := time.Now()
	time.AfterFunc(left, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, lock := range c.held {
			c.free(lock)
		}
	})
	return renewed
}

func (c *fakeClient) Close(context.Context) error { return nil }

type fakeSessions struct {
	*fake
	n     int
	every time.Duration
	begun time.Time
}

// Renewals lets each renewal but the first take a millisecond.
func (c *fakeSessions) Renewals() int {
	passed := time.Since(c.begun)
	if passed >= 2*c.every {
		passed -= time.Millisecond
	}
	return int(passed/c.every) * c.n
}

func (c *fakeSessions) Lost() (int, error) {
	if c.dropsSessions {
		return 1, nil
	}
	return 0, nil
}

func (c *fakeSessions) Close(context.Context) error { return nil }

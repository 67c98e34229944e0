package readindex

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

var (
	// ErrLeadershipLost: the term ended before its leadership was confirmed.
	ErrLeadershipLost = errors.New("leadership lost")
	// ErrOverloaded: too many calls wait already.
	ErrOverloaded = errors.New("too many reads are waiting for a confirmation")
)

// Config is what a Confirmer needs. All fields are required.
type Config struct {
	Self raft.ServerID
	// Voters returns the voters of the latest configuration.
	Voters func() []raft.ServerID
	Clock  func() time.Time
	// Heartbeat has the leader send a message to every voter soon. It may block.
	Heartbeat func()
	// Lost is closed when the term ends.
	Lost <-chan struct{}
}

// Confirmer confirms this node's leadership in one term.
//
// A voter that accepts an AppendEntries had not voted in a later term when that
// message was sent. So when a quorum of voters, this node included, accepted
// messages sent at or after time t, no later leader committed anything before t.
// Writes confirm reads for free; an idle leader sends heartbeats for them.
type Confirmer struct {
	config Config

	mu sync.Mutex
	// accepted is when the latest message was sent that each voter accepted.
	accepted map[raft.ServerID]time.Time
	// waiting is in the order of the times at which the calls began.
	waiting []waitingCall
	// requested is when heartbeats were last requested.
	requested time.Time
	request   chan struct{}
}

// waitingCall is a call of Confirm that waits.
type waitingCall struct {
	began     time.Time
	confirmed chan struct{}
}

// New returns the Confirmer of a term that begins now. Run must be running for
// Confirm to return on an idle leader.
func New(config Config) *Confirmer {
	return &Confirmer{config: config, accepted: make(map[raft.ServerID]time.Time), request: make(chan struct{}, 1)}
}

// Run requests heartbeats when they are needed, until the term ends.
func (c *Confirmer) Run() {
	for {
		select {
		case <-c.request:
			c.config.Heartbeat()
		case <-c.config.Lost:
			return
		}
	}
}

// Accepted records that voter accepted an AppendEntries of this term that was sent
// at sent. The caller must know that this node was still in the term when the
// answer arrived.
func (c *Confirmer) Accepted(voter raft.ServerID, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !sent.After(c.accepted[voter]) {
		return
	}
	c.accepted[voter] = sent
	if len(c.waiting) == 0 {
		return
	}
	until := c.confirmedUntil(c.config.Clock())
	confirmed := 0
	for ; confirmed < len(c.waiting) && !c.waiting[confirmed].began.After(until); confirmed++ {
		close(c.waiting[confirmed].confirmed)
	}
	c.waiting = slices.Delete(c.waiting, 0, confirmed)
	if len(c.waiting) > 0 {
		c.requestHeartbeat(until)
	}
}

// Confirm returns nil once it is certain that this node still led when Confirm was
// called. Otherwise it returns ErrLeadershipLost, the context's error, or ErrOverloaded if it
// would have to wait and mostWaiting calls do already.
func (c *Confirmer) Confirm(ctx context.Context, mostWaiting int) error {
	confirmed, err := c.wait(mostWaiting)
	if err != nil || confirmed == nil {
		return err
	}
	select {
	case <-confirmed:
		return nil
	case <-c.config.Lost:
		return ErrLeadershipLost
	case <-ctx.Done():
		return ctx.Err()
	}
}

// wait returns a channel that is closed upon confirmation, or nil if this node is a
// quorum by itself.
func (c *Confirmer) wait(mostWaiting int) (<-chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.config.Clock()
	until := c.confirmedUntil(now)
	if !until.Before(now) {
		return nil, nil
	}
	if len(c.waiting) >= mostWaiting {
		return nil, ErrOverloaded
	}
	confirmed := make(chan struct{})
	c.waiting = append(c.waiting, waitingCall{began: now, confirmed: confirmed})
	c.requestHeartbeat(until)
	return confirmed, nil
}

// requestHeartbeat requests heartbeats, unless the last ones requested are still
// unanswered; c.mu is held.
func (c *Confirmer) requestHeartbeat(until time.Time) {
	if c.requested.After(until) {
		return
	}
	c.requested = c.config.Clock()
	chans.TrySend(c.request, struct{}{})
}

// ConfirmedUntil returns the latest time at which this node certainly led; zero if
// that is not known yet.
func (c *Confirmer) ConfirmedUntil() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.confirmedUntil(c.config.Clock())
}

// confirmedUntil returns the latest time that a quorum of voters has reached. This
// node, if it is a voter, has reached now. c.mu is held.
func (c *Confirmer) confirmedUntil(now time.Time) time.Time {
	voters := c.config.Voters()
	times := make([]time.Time, 0, 16)
	for _, id := range voters {
		if id == c.config.Self {
			times = append(times, now)
		} else {
			times = append(times, c.accepted[id])
		}
	}
	if len(times) == 0 {
		return time.Time{}
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times[len(voters)/2]
}

package rpc

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

const (
	// askAllWait is how long AskAll waits for the other members, and askAllRoundTrips how many round
	// trips to the farthest member it waits besides.
	askAllWait       = 300 * time.Millisecond
	askAllRoundTrips = 2
)

// A Link carries requests between nodes. cluster.Link states the contract.
type Link interface {
	Send(member string, kind byte, payload []byte, answer func([]byte, bool, error)) (cancel func(), err error)
}

// Leaders says who leads. *replica.Replica implements it, and states the contract.
type Leaders interface {
	Contact() election.State
	LeaderChanged() <-chan struct{}
}

// Client sends requests to other members. Any goroutine may call its methods.
type Client struct {
	Link
	env     *env.Env
	leaders Leaders

	mu sync.Mutex
	// roundTrips contains the last ones to each member, the newest first.
	roundTrips map[raft.ServerID][3]time.Duration
}

// NewClient returns a Client.
func NewClient(e *env.Env, link Link, leaders Leaders) *Client {
	return &Client{Link: link, env: e, leaders: leaders, roundTrips: make(map[raft.ServerID][3]time.Duration)}
}

type response struct {
	from    raft.ServerID
	payload []byte
	err     error
}

// Call sends one request to a member and returns its response. The error wraps ErrNotApplied or
// ErrOutcomeUnknown. Call gives up as soon as another member leads, unless it asks for the status.
func (c *Client) Call(ctx context.Context, member raft.ServerID, kind byte, payload []byte) ([]byte, error) {
	responses := make(chan response, 1)
	term := c.leaders.Contact().Term
	cancel, err := c.Send(string(member), kind, payload, func(payload []byte, _ bool, err error) {
		chans.TrySend(responses, response{member, payload, err})
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", env.ErrNotApplied, err)
	}
	defer cancel()
	for {
		changed := c.leaders.LeaderChanged()
		if s := c.leaders.Contact(); kind != KindStatus && s.Term > term && !s.IsCandidate && s.Member != member {
			return nil, fmt.Errorf("%w: %w", env.ErrOutcomeUnknown, env.ErrSuperseded)
		}
		select {
		case r := <-responses:
			if r.err != nil {
				return nil, fmt.Errorf("%w: connection to %s: %w", env.ErrOutcomeUnknown, member, r.err)
			}
			return r.payload, nil
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", env.ErrOutcomeUnknown, ctx.Err())
		}
	}
}

// AskAll sends a request that needs no work to all other servers, and returns the responses that arrive
// within a few hundred milliseconds. It measures the round trips, also those of later responses.
func (c *Client) AskAll(ctx context.Context, servers []raft.Server, kind byte, payload []byte,
) map[raft.ServerID][]byte {
	responses, asked, farthest := make(chan response, len(servers)), 0, time.Duration(0)
	for _, server := range servers {
		if server.ID != c.env.ID && c.env.Spawn(func() { responses <- c.measure(server.ID, kind, payload) }) {
			asked, farthest = asked+1, max(farthest, c.RoundTrip(server.ID))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askAllWait+askAllRoundTrips*farthest)
	defer cancel()
	payloads := make(map[raft.ServerID][]byte)
	for range asked {
		select {
		case r := <-responses:
			if r.err == nil {
				payloads[r.from] = r.payload
			}
		case <-ctx.Done():
			return payloads
		}
	}
	return payloads
}

// measure makes one call, and records its round trip.
func (c *Client) measure(member raft.ServerID, kind byte, payload []byte) response {
	ctx, cancel := context.WithTimeout(c.env.Running, c.env.Timing.Heartbeat)
	defer cancel()
	began := time.Now()
	payload, err := c.Call(ctx, member, kind, payload)
	if took := time.Since(began); err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		last, known := c.roundTrips[member]
		if !known {
			last = [3]time.Duration{took, took}
		}
		c.roundTrips[member] = [3]time.Duration{took, last[0], last[1]}
	}
	return response{member, payload, err}
}

// RoundTrip returns the shortest of the last round trips, because a busy node or a new connection adds
// to some. It is zero if there was none.
func (c *Client) RoundTrip(member raft.ServerID) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.roundTrips[member]
	return slices.Min(last[:])
}

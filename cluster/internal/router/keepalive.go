package router

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

const (
	// MaxQueuedKeepaliveIDs bounds the sessions whose keepalives wait on a follower.
	MaxQueuedKeepaliveIDs = 262_144
	// KeepaliveDelay is how long a follower collects keepalives for one message.
	KeepaliveDelay = 10 * time.Millisecond
)

// Keepalive has the leader renew the sessions, and returns one lease for each. The errors are those of
// Retry.
func (r *Router) Keepalive(ctx context.Context, ids []leader.Renewal) (leases []leader.Lease, err error) {
	if len(ids) > MaxKeepaliveIDs {
		return nil, fmt.Errorf("%w: %d sessions in one keepalive, at most %d",
			env.ErrOverloaded, len(ids), MaxKeepaliveIDs)
	}
	alone := false // another caller's session may be the one whose expiry is undecided
	err = r.Retry(ctx, r.LeaderDeadline, func(ctx context.Context, to Leader) (err error) {
		if to.Self != nil || alone {
			leases, err = keepalive.AskOnce(ctx, r, to, ids)
			return cmp.Or(err, checkLeases(ids, leases))
		}
		leases, err = r.keepalives.send(ctx, to.Peer, ids)
		alone = errors.Is(err, env.ErrExpiring)
		return err
	})
	if err != nil {
		return nil, err
	}
	return leases, nil
}

func checkLeases(ids []leader.Renewal, leases []leader.Lease) error {
	if len(leases) != len(ids) {
		return fmt.Errorf("%w: %d leases for %d sessions", env.ErrOutcomeUnknown, len(leases), len(ids))
	}
	return nil
}

// keepaliveCollector sends a follower's keepalives to the leader. It collects them for
// KeepaliveDelay, because each message makes the leader confirm its leadership.
type keepaliveCollector struct {
	env   *env.Env
	peers *rpc.Client

	mu sync.Mutex
	// next is the message that takes more sessions; nil if there is none.
	next *keepaliveMessage
	// ids is the number of sessions whose response has not come.
	ids int
}

type keepaliveMessage struct {
	peer raft.ServerID
	ids  []leader.Renewal
	// answered is closed once leases or err is set.
	answered chan struct{}
	leases   []leader.Lease
	err      error
}

// send has the leader renew the sessions, once.
func (s *keepaliveCollector) send(ctx context.Context, peer raft.ServerID, ids []leader.Renewal,
) ([]leader.Lease, error) {
	m, first, err := s.add(peer, ids)
	if err != nil {
		return nil, err
	}
	if !chans.Await(ctx, m.answered) {
		return nil, ctx.Err()
	}
	if m.err != nil {
		return nil, m.err
	}
	return m.leases[first : first+len(ids)], nil
}

// add adds the ids to the next message, in which they begin at first.
func (s *keepaliveCollector) add(peer raft.ServerID, ids []leader.Renewal) (m *keepaliveMessage, first int,
	err error,
) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ids+len(ids) > MaxQueuedKeepaliveIDs {
		return nil, 0, env.ErrOverloaded
	}
	m = s.next
	if m == nil || m.peer != peer || len(m.ids)+len(ids) > MaxKeepaliveIDs {
		m = &keepaliveMessage{peer: peer, answered: make(chan struct{})}
		if !s.env.Spawn(func() { s.deliver(m) }) {
			return nil, 0, env.ErrShuttingDown
		}
		s.next = m
	}
	first = len(m.ids)
	m.ids = append(m.ids, ids...)
	s.ids += len(ids)
	return m, first, nil
}

func (s *keepaliveCollector) deliver(m *keepaliveMessage) {
	chans.Sleep(s.env.Running, KeepaliveDelay)
	s.mu.Lock()
	if s.next == m {
		s.next = nil
	}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), s.env.Timing.LeaderWait)
	defer cancel()
	if m.leases, m.err = keepalive.Call(ctx, s.peers, m.peer, m.ids); m.err == nil {
		m.err = checkLeases(m.ids, m.leases)
	}
	close(m.answered)
	s.mu.Lock()
	s.ids -= len(m.ids)
	s.mu.Unlock()
}

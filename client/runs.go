package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// This file chooses the session of a call. The sessions of guards have no client id, so the cluster keeps them apart
// like those of two processes (rule 32). Two calls of one run therefore get the same session only if the context of
// one shows that it works under the guard of the other.

// acquireInSession makes one attempt of r.
func (c *Client) acquireInSession(ctx context.Context, r *lockRequest, wait time.Duration) (*Guard, error) {
	outer, err := c.outerGuard(ctx, r)
	r.reenters = outer != nil && r.mayUse(outer.s)
	switch {
	case err != nil:
		return nil, err
	case outer == nil:
		return c.acquireApart(ctx, r, wait)
	case !r.reenters:
		return c.acquireApartFromGuard(ctx, r, wait)
	}
	if isAdmitted := outer.admit(); !isAdmitted {
		return nil, errNotSent
	}
	return outer.s.acquire(ctx, r, wait)
}

// acquireApart acquires in a session that no other call of the run uses: the shared one if it can, because opening a
// session costs a request.
func (c *Client) acquireApart(ctx context.Context, r *lockRequest, wait time.Duration) (*Guard, error) {
	key := sessionKey{ttl: r.ttl}
	if r.needsOwnSession() {
		key.call = new(byte)
	}
	for {
		s, err := c.session(ctx, key, r.reserve)
		if err != nil {
			c.forgetOwnSession(key)
			return nil, err
		}
		if isFirst := s.enter(r.run); isFirst {
			return s.acquire(ctx, r, wait)
		}
		key.call = new(byte)
	}
}

// acquireApartFromGuard is for a call under a guard whose session it cannot use. It tries before it waits, because it
// could otherwise wait for that guard for ever.
func (c *Client) acquireApartFromGuard(ctx context.Context, r *lockRequest, wait time.Duration) (*Guard, error) {
	guard, err := c.acquireApart(ctx, r, 0)
	refused, isRefused := errors.AsType[*Error](err)
	switch {
	case isRefused && refused.Problem.SameRun:
		return nil, fmt.Errorf("a call with Where, OwnSession or another TTL cannot re-enter a guard's lock: %w", err)
	case wait > 0 && errors.Is(err, ErrOccupied):
		return c.acquireApart(ctx, r, wait)
	}
	return guard, err
}

// needsOwnSession includes Where, because the client does not know which names an abandoned selector may have got. It
// can release them only by closing the session.
func (r *lockRequest) needsOwnSession() bool { return r.ownSession || r.where != nil }

// mayUse reports whether the options of r permit the session of a guard.
func (r *lockRequest) mayUse(s *session) bool {
	return !r.needsOwnSession() && (!r.hasTTL || r.ttl == s.key.ttl)
}

// guardKey is the key under which a context has the innermost guard of a client and a run.
type guardKey struct {
	c   *Client
	run string
}

// guardContext adds a guard to a context. Unlike context.WithValue, it costs no allocation.
type guardContext struct {
	context.Context
	g *guardState
}

func (ctx *guardContext) Value(key any) any {
	if key == (guardKey{ctx.g.s.c, ctx.g.run}) {
		return ctx.g
	}
	return ctx.Context.Value(key)
}

// outerGuard returns the live guard of ctx under which r works, or nil. Such guards may be in different sessions, so it
// prefers one that r could clash with. It fails if ctx has only lost guards: until their release, they may still hold
// what r would wait for.
func (c *Client) outerGuard(ctx context.Context, r *lockRequest) (*guardState, error) {
	if r.ownRun {
		return nil, nil
	}
	var innermost *guardState
	var lost error
	for {
		g, found := ctx.Value(guardKey{c, r.run}).(*guardState)
		switch {
		case !found && innermost != nil:
			return innermost, nil
		case !found:
			return nil, lost
		case g.cause() == nil && g.isOnPathOf(r):
			return g, nil
		case g.cause() == nil:
			innermost = cmp.Or(innermost, g)
		case !g.isReleased():
			lost = ended(g.ctx)
		}
		ctx = g.values.Context
	}
}

// isOnPathOf reports whether g holds a name of r, or one above or below it.
func (g *guardState) isOnPathOf(r *lockRequest) bool {
	for _, n := range r.holdNames() {
		for _, h := range g.holds {
			asked, held := n.name+"/", h.name.name+"/"
			if g.isKey == r.isKey && (strings.HasPrefix(asked, held) || strings.HasPrefix(held, asked)) {
				return true
			}
		}
	}
	return false
}

func (g *guardState) isReleased() bool {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	return g.firstRelease != 0
}

// admit makes a call a user of the session of g, unless g has ended meanwhile.
func (g *guardState) admit() bool {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.s.users[g.run]++
	return true
}

// enter makes a call a user of s, unless its run has one there.
func (s *session) enter(run string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users[run] > 0 {
		return false
	}
	s.users[run] = 1
	return true
}

// leave undoes enter or admit. The last user of an own session closes it in the background. Until that is done, Close
// closes it, too.
func (s *session) leave(run string) {
	s.mu.Lock()
	s.users[run]--
	isLast := s.users[run] == 0
	if isLast {
		delete(s.users, run)
	}
	s.mu.Unlock()
	if !isLast || !s.isOwn() {
		return
	}
	s.c.background.Go(func() {
		if s.ctx.Err() == nil {
			_ = s.close(s.c.ctx) // otherwise it expires
			s.end(errIdle)
		}
		s.c.forgetOwnSession(s.key)
	})
}

func (c *Client) forgetOwnSession(key sessionKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key.call != nil && c.ctx.Err() == nil {
		delete(c.sessions, key)
	}
}

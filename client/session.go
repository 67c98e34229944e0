package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/chans"
	"lockd/internal/joblease"
	"lockd/internal/patience"
)

// sessionKey says which calls share a session. A shared session serves the calls with one TTL. An own session serves
// one call, and those that re-enter its guard.
type sessionKey struct {
	ttl  time.Duration
	call *byte
}

// sessionSlot holds the current session with one key.
type sessionSlot struct {
	// opening (capacity 1) is held while a session is being opened.
	// Unlike a mutex it lets a caller stop waiting.
	opening chan struct{}
	// session is written under Client.mu too.
	session *session
}

// session is a lease of the client in the cluster, with the guards that depend on it.
// The client keeps it alive. It ends for good when a keepalive does not succeed in
// time, when the cluster has ended it, when it is idle, or when the client is closed.
type session struct {
	c           *Client
	id          string
	key         sessionKey
	ttl, margin time.Duration
	// pace is what all times derive from, except the length of the lease: the TTL, but maxPace at most. For lockctl,
	// it is the TTL.
	pace time.Duration
	// isJob says that lockctl has opened the session.
	isJob  bool
	seqs   seqs
	window window
	// opening is what the acquires send to open a session that is only reserved. It is nil once the session is
	// known to be open.
	opening atomic.Pointer[api.SessionOpen]
	// closing says that a release is closing the session.
	closing     atomic.Bool
	jobHasEnded atomic.Bool
	// denial is why the cluster has refused the API token since the last renewal, or nil.
	denial atomic.Pointer[error]
	// ctx ends with the session. Its cause says why.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// reconcileDue (capacity 1) wakes reconcileLoop.
	reconcileDue chan struct{}

	mu sync.Mutex
	// leaseEnd, on the clock of the client, is when the guards end unless a later
	// keepalive succeeds. It is a margin before the lease can end in the cluster.
	leaseEnd time.Duration
	// losses is how many holds the cluster has taken from the session so far.
	losses uint64
	// doubts counts the reasons so far to compare the holds with the lock table.
	doubts uint64
	// These times are on the clock of the client. lastUsed is when an acquire last began or the last hold was
	// released, and lastAwake when the process was last seen to run.
	lastUsed, lastAwake time.Duration
	// pause is how long the process has stood still since the present lease began, and pauseEnd until when.
	pause, pauseEnd time.Duration
	guards          map[*guardState]struct{}
	holds           map[holdName]*hold
	pending         map[*pendingAcquire]struct{}
	blocks          map[holdName]acquireBlock
	stopping        map[*hold]*stoppingHold
	// unreported contains the released guards whose success or failure the cluster has not confirmed yet.
	unreported map[*guardState]struct{}
	// users counts, by run, the calls and the guards whose release is not over. Those of one run are the same work.
	users map[string]int
}

func (s *session) isOwn() bool { return s.key.call != nil }

// session returns the open session with that key, or opens one. With reserve, the first acquire may have to do
// that.
func (c *Client) session(ctx context.Context, key sessionKey, reserve bool) (*session, error) {
	c.mu.Lock()
	slot := c.sessions[key]
	if slot == nil {
		slot = &sessionSlot{opening: make(chan struct{}, 1)}
		c.sessions[key] = slot
	}
	current := slot.session
	c.mu.Unlock()
	if current != nil && current.isAlive() {
		return current, nil
	}

	select {
	case slot.opening <- struct{}{}:
		defer func() { <-slot.opening }()
	case <-ctx.Done():
		return nil, &unansweredError{cause: ended(ctx)}
	case <-c.ctx.Done():
		return nil, ErrClosed
	}
	if slot.session != nil && slot.session.isAlive() {
		return slot.session, nil
	}
	s, err := c.openSession(ctx, key.ttl, reserve)
	for errors.Is(err, ErrSessionNotFound) { // it expired before its answer arrived
		s, err = c.openSession(ctx, key.ttl, false)
	}
	if err != nil {
		return nil, fmt.Errorf("client: open a session: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	slot.session, s.key = s, key
	for _, loop := range []func(){s.keepaliveLoop, s.expiryLoop, s.reconcileLoop} {
		if !c.background.Go(loop) {
			return nil, ErrClosed
		}
	}
	return s, nil
}

// openSession opens a session. If the answer is lost it asks again, and the first
// session expires unused. If the answer is so late that a keepalive is due, openSession sends it:
// the session has no guards yet, so its lease may begin with that keepalive.
func (c *Client) openSession(ctx context.Context, ttl time.Duration, reserve bool) (*session, error) {
	open := api.SessionOpen{
		TTL: api.Duration(ttl), LockDelay: api.Duration(c.config.LockDelay), Client: c.config.self(), Reserve: reserve,
	}
	body, err := encode(open)
	if err != nil {
		return nil, err
	}
	r := &call{Request: wire.Request{Method: http.MethodPost, Path: "/v1/sessions", Body: body}, repeatable: true}
	r.Reserved = true // its connection is then there for the keepalives
	opened, err := c.awaitSession(ctx, r)
	if err != nil {
		return nil, err
	}
	s := &session{
		c: c, id: opened.ID, ttl: time.Duration(opened.TTLMS) * time.Millisecond,
		reconcileDue: make(chan struct{}, 1), window: make(window, windowSize),
		guards: make(map[*guardState]struct{}), holds: make(map[holdName]*hold),
		pending: make(map[*pendingAcquire]struct{}), blocks: make(map[holdName]acquireBlock),
		stopping: make(map[*hold]*stoppingHold), unreported: make(map[*guardState]struct{}),
		users: make(map[string]int),
	}
	s.margin, s.pace = c.config.margin(s.ttl), min(s.ttl, maxPace)
	if joblease.IsMarked(ctx) {
		s.isJob, s.pace = true, s.ttl
		joblease.ReportSession(ctx, s.id)
	}
	if opened.Reserved {
		open.Reserve = false
		s.opening.Store(&open)
		r.sent = c.now() // its TTL begins later
	} else if c.now()-r.sent >= s.pace/3 {
		renewing, stop := merge(ctx, c.ctx)
		defer stop()
		if _, r.sent, err = s.renew(renewing, func() time.Duration { return s.pace }); err != nil {
			return nil, err
		}
	}
	s.lastUsed, s.lastAwake = c.now(), c.now()
	s.renewLease(r.sent)
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s, nil
}

// command sends a command that the cluster applies exactly once, and waits until it is
// decided. body returns the request with the given seq.
func command[T any](ctx context.Context, s *session, path string, q queueing, body func(api.Once) any) (*T, error) {
	ctx, stop := s.bind(ctx)
	defer stop()
	leave, err := s.window.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	once := s.seqs.next()
	raw, err := encode(body(once))
	if err != nil {
		s.seqs.finish(once, false)
		return nil, err
	}
	r := &call{Request: wire.Request{Method: http.MethodPost, Path: path, Body: raw}, repeatable: true, inSession: true}
	r.Poll, r.overdue = min(q.wait, q.poll()), q.overdue
	r.onRepeat = func() {
		if raw, err := encode(body(once)); err == nil {
			r.Body, r.Poll = raw, min(q.wait, q.poll())
		}
	}
	// The cluster may keep too many answers for this session. Report the answers
	// that have arrived since.
	r.onOverload = func(error) { once = s.seqs.renew(once) }
	r.OnWait = leave
	response, err := s.c.doUntilDecided(ctx, r)
	s.seqs.finish(once, err == nil || isTableRefusal(err))
	if errors.Is(err, ErrSessionNotFound) {
		if s.closing.Load() && r.mayBeApplied && s.isAlive() {
			return new(T), nil // an earlier copy has closed it
		}
		s.end(ErrSessionEnded)
	}
	if err != nil {
		return nil, err
	}
	return decode[T](response)
}

// bind returns a context that also ends with the session, unless it comes from afterClose.
func (s *session) bind(ctx context.Context) (context.Context, func()) {
	if isAfterClose(ctx) {
		return ctx, func() {}
	}
	return merge(ctx, s.ctx)
}

// isTableRefusal reports whether err is a refusal by the lock table itself. A copy of
// the command would get the same answer.
func isTableRefusal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Problem.Status == http.StatusConflict || e.Problem.User != "")
}

// renewLease records that a keepalive was acknowledged. The lease counts from before
// it was sent (rule 8).
func (s *session) renewLease(sent time.Duration) {
	s.denial.Store(nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaseEnd = max(s.leaseEnd, sent+s.ttl-s.margin)
	if sent >= s.pauseEnd {
		s.pause = 0
	}
}

// leaseLeft returns how long the guards last without another keepalive.
func (s *session) leaseLeft() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leaseEnd - s.c.now()
}

// pacedLeft returns what leaseLeft would return if the TTL were s.pace.
func (s *session) pacedLeft() time.Duration {
	return s.leaseLeft() + s.margin - (s.ttl - s.pace) - s.c.config.margin(s.pace)
}

// expiryLoop ends the session when its lease is over, or when it is idle. Its ticks are a large part of what an idle
// holder costs, so they allocate nothing.
func (s *session) expiryLoop() {
	for timer := time.NewTimer(0); chans.Await(s.ctx, timer.C); {
		s.mu.Lock()
		s.noteAwake()
		left := s.leaseEnd - s.lastAwake
		s.mu.Unlock()
		if left <= 0 {
			if !s.isAlive() {
				return
			}
			left = s.lifeLeft() // a job that has ended has the margin, too
		}
		timer.Reset(min(left, s.tick()))
		if s.c.learner == nil { // otherwise the keepalives are what keeps the addresses up to date
			s.closeIfIdle(s.pace)
		}
	}
}

func (s *session) tick() time.Duration { return min(max(s.ttl/50, minLeaseTick), maxLeaseTick) }

// noteAwake records a pause if expiryLoop has missed several ticks. The caller must hold s.mu.
func (s *session) noteAwake() {
	now := s.c.now()
	if gap := now - s.lastAwake; gap > 4*s.tick() {
		s.pause, s.pauseEnd = s.pause+gap, now
	}
	s.lastAwake = now
}

// blamePause adds to the cause of a loss that the process was too late for its keepalives, if it was.
// The caller must hold s.mu.
func (s *session) blamePause(cause error) error {
	s.noteAwake()
	if !errors.Is(cause, ErrLost) || s.lastAwake < s.leaseEnd || s.pause < s.ttl/3 {
		return cause
	}
	return fmt.Errorf("%w: %w for %v (stopped, suspended or without CPU time), and the TTL is %v",
		cause, joblease.ErrPaused, s.pause.Round(time.Millisecond), s.ttl)
}

// isAlive reports whether the lease lasts. It reads the clock, and ends the session if
// the lease is over.
func (s *session) isAlive() bool {
	if s.ctx.Err() == nil && s.lifeLeft() <= 0 {
		var cause error = ErrLeaseExpired
		if denial := s.denial.Load(); denial != nil {
			cause = fmt.Errorf("%w: %v", cause, *denial) // a loss must not look like a refused call
		}
		s.end(cause)
	}
	return s.ctx.Err() == nil
}

// end ends the session. The contexts of all guards are done before s.ctx is, so that
// no guard looks valid in a session that has ended. Only the first cause counts.
func (s *session) end(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	cause = s.blamePause(cause)
	for g := range s.guards {
		g.cancel(cause)
	}
	s.cancel(cause)
	if len(s.guards) > 0 && errors.Is(cause, ErrLost) {
		s.c.warn(joblease.LogSessionLost, "session", s.id, "guards", len(s.guards), "cause", cause)
	}
}

// close closes the session in the cluster, which releases all its locks. It gives up after s.pace, unless a node is
// still working on the command.
//
// Closing records no outcome, so close first reports those that the cluster lacks. If that fails, it leaves the session
// to expire, which keeps a lock with KeepOnFailure.
func (s *session) close(ctx context.Context) error {
	ctx, cancel := patience.WithTimeout(ctx, s.pace, requestTimeout, s.pace+wire.CommandTimeout)
	defer cancel()
	if err := s.reportOutcomes(ctx); err != nil {
		return err
	}
	return s.sendClose(ctx)
}

func (s *session) sendClose(ctx context.Context) error {
	_, err := s.c.doAfterClose(ctx, &call{
		Request: wire.Request{Method: http.MethodDelete, Path: sessionPath(s.id)}, repeatable: true,
	})
	if errors.Is(err, ErrSessionNotFound) {
		return nil
	}
	return err
}

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockd/api"
)

// Guard represents a lock that was acquired. Its owner must release it. The client keeps
// the lock until then: if a guard is garbage collected first, the client only logs an
// error, because the owner may still be at work.
//
// All methods may be called from any goroutine.
type Guard struct {
	state   *guardState
	cleanup runtime.Cleanup
}

// guardState is what a Guard refers to. The session refers to it, and not to the Guard,
// so that a forgotten Guard is garbage collected.
type guardState struct {
	s     *session
	run   string
	isKey bool
	holds []*hold
	// slots and labels have those of each name that was granted some. They never change.
	slots  map[string]int
	labels map[string]api.Labels
	// needs has the mode and scope that the guard relies on, for each of holds. session.mu guards it.
	needs           []strength
	previous        *api.Previous
	previousFailure *api.PreviousFailure
	ctx             context.Context
	cancel          context.CancelCauseFunc
	// values is the parent of ctx.
	values guardContext

	// isDelivered says that Lock has returned the guard.
	isDelivered atomic.Bool
	// firstRelease is what the first release has reported, or zero before it. session.mu guards it.
	firstRelease reportKind
	// released is closed when the release is over. Its error is then in err.
	released chan struct{}
	err      error
}

// strength says how much a guard or a hold excludes.
type strength struct{ exclusive, tree bool }

// covers reports whether s is at least as strong as need.
func (s strength) covers(need strength) bool {
	return (s.exclusive || !need.exclusive) && (s.tree || !need.tree)
}

// weakened returns the strength after a downgrade to mode and scope.
func (s strength) weakened(mode api.Mode, scope api.Scope) strength {
	if mode == "" && scope == "" {
		mode = api.Shared
	}
	return strength{exclusive: s.exclusive && mode != api.Shared, tree: s.tree && scope != api.Node}
}

// need returns what the request has asked of a grant. The hold is stronger if the run has asked
// for more before.
func (r *lockRequest) need(grant api.LockGrant) strength {
	var asked strength
	found := false
	for _, ref := range r.refs {
		if ref.Ref == grant.Ref {
			// If the run holds the name exclusively, that alone keeps the limit.
			exclusive := r.limit <= 1 && ref.Mode != api.Shared || r.limit > 1 && grant.Mode != api.Shared
			asked = strength{asked.exclusive || exclusive, asked.tree || ref.Scope == api.Tree}
			found = true
		}
	}
	if !found { // a key, or the cluster spells the name differently
		return strength{grant.Mode != api.Shared, grant.Scope == api.Tree}
	}
	return asked
}

// newGuard returns the guard of granted names. The caller must hold s.mu, and the session
// must not have ended.
func (s *session) newGuard(ctx context.Context, r *lockRequest, granted []api.LockGrant) *Guard {
	g := &guardState{s: s, run: r.run, isKey: r.isKey, released: make(chan struct{})}
	g.values = guardContext{context.WithoutCancel(ctx), g}
	g.ctx, g.cancel = context.WithCancelCause(&g.values)
	for _, grant := range granted {
		h := s.hold(holdName{run: r.run, isKey: r.isKey, name: grant.Ref})
		if h.guards > 0 && !r.isKey && grant.Mode == api.Exclusive {
			s.noteUpgrade(h)
		}
		h.guards++
		h.needsOutcome = h.needsOutcome || r.attributes.UntilSuccess || r.attributes.KeepOnFailure > 0
		h.token = max(h.token, grant.Token)
		g.holds, g.needs = append(g.holds, h), append(g.needs, r.need(grant))
		if grant.Slot != nil {
			if g.slots == nil {
				g.slots = make(map[string]int, len(granted))
			}
			g.slots[grant.Ref] = int(*grant.Slot)
		}
		if grant.Labels != nil {
			if g.labels == nil {
				g.labels = make(map[string]api.Labels)
			}
			g.labels[grant.Ref] = *grant.Labels
		}
		g.previous = cmp.Or(g.previous, grant.Previous)
		g.previousFailure = cmp.Or(g.previousFailure, grant.PreviousFailure)
	}
	s.guards[g] = struct{}{}
	guard := &Guard{state: g}
	guard.cleanup = runtime.AddCleanup(guard, (*guardState).logForgotten, g)
	return guard
}

// noteUpgrade records that h is exclusive, and so has no slot any more. A downgrade must then end the
// guards that were granted one. The caller must hold s.mu.
func (s *session) noteUpgrade(h *hold) {
	for g := range s.guards {
		if _, hasSlot := g.slots[h.name.name]; hasSlot && slices.Contains(g.holds, h) {
			g.needs[slices.Index(g.holds, h)].exclusive = true
		}
	}
}

func (g *guardState) logForgotten() {
	g.s.c.config.Logger.Error("lockd: a guard was garbage collected and not released; its lock stays held",
		"names", g.names(), "run", g.run, "session", g.s.id)
}

func (g *guardState) names() string {
	var names []string
	for _, h := range g.holds {
		names = append(names, h.name.name)
	}
	return strings.Join(names, ", ")
}

// Run returns the id of the run that holds the lock.
func (g *Guard) Run() string { return g.state.run }

// Token returns the fencing token. Each grant has a larger token than all earlier ones in
// the cluster. Store it in the resource that the lock protects before your first read, and pass
// it with each write. The resource must refuse a token that is lower than one it has seen. For
// several names, Token returns the highest.
func (g *Guard) Token() uint64 {
	var highest uint64
	for _, token := range g.Tokens() {
		highest = max(highest, token)
	}
	return highest
}

// Tokens returns the fencing token of each name, in its canonical form.
func (g *Guard) Tokens() map[string]uint64 {
	g.state.s.mu.Lock()
	defer g.state.s.mu.Unlock()
	tokens := make(map[string]uint64, len(g.state.holds))
	for _, h := range g.state.holds {
		tokens[h.name.name] = h.token
	}
	return tokens
}

// Refs returns the references that the guard holds, sorted and in canonical form. With Any, these are
// the ones that the cluster has chosen. It returns nil for a key.
func (g *Guard) Refs() []string {
	if g.state.isKey {
		return nil
	}
	return slices.Sorted(maps.Keys(g.Tokens()))
}

// Slot returns a number from 0 to below the Limit that no other holder of the name has. It is 0 without
// a limit. For several references, Slot returns the slot of the first of Refs.
func (g *Guard) Slot() int { return g.state.slots[slices.Min(slices.Collect(maps.Keys(g.Tokens())))] }

// Slots returns the slot of each name, in its canonical form. It is 0 for a name without a limit.
func (g *Guard) Slots() map[string]int {
	slots := make(map[string]int, len(g.state.holds))
	for name := range g.Tokens() {
		slots[name] = g.state.slots[name]
	}
	return slots
}

// Previous says who held the lock last, if that hold expired or was broken. What the lock
// protects may then be in a bad state. Otherwise Previous returns nil.
func (g *Guard) Previous() *api.Previous { return g.state.previous }

// Context returns a context for the work under the lock. It is done, with the reason as its
// cause, when the lock is released or lost. If the lease cannot be kept, it is done a margin
// (see Config.Margin) before the cluster can grant the lock to another run.
//
// The context has the values of the one that Lock was called with, but does not end with it.
// A call with this context and WithRun(g.Run()) re-enters the lock.
func (g *Guard) Context() context.Context { return g.state.ctx }

// Err returns nil until Context is done. Afterwards it returns the cause of Context:
// ErrReleased, ErrClosed or an error that wraps ErrLost. Err reads the clock, so it is right
// even if the process was stopped and has just continued.
func (g *Guard) Err() error { return g.state.cause() }

func (g *guardState) cause() error {
	g.s.isAlive()
	return context.Cause(g.ctx)
}

// Left returns how long Err stays nil if no further keepalive succeeds. It is zero if the
// lock is lost.
func (g *Guard) Left() time.Duration {
	if g.Err() != nil {
		return 0
	}
	return g.state.s.leaseLeft()
}

// Lease returns how long the cluster will keep the lock from others if no further keepalive
// succeeds: Left and the margin. It counts on after the lease was lost, and below zero when
// others may have the lock. It says nothing about a lock that was broken, or whose
// session the cluster has ended.
func (g *Guard) Lease() time.Duration { return g.state.s.leaseLeft() + g.state.s.margin }

// Release releases the lock and ends Context. It returns nil if the lock was held until now,
// and an error that wraps ErrLost if it was not. Release a lost guard, too, when the work has
// stopped: after a break, the next holder waits for that, for 10 s at most.
//
// Release claims no success (rule 29), so it is safe to defer. It records neither a success nor a failure. With
// UntilSuccess or KeepOnFailure, it records a failure and logs a warning. Call Succeed when the work is done.
//
// The first of Release, Succeed, Fail and Abandon decides. Later calls wait for the result of that release.
//
// If ctx is done first, Release returns its error. If the cluster has been out of reach for 15 s and the lease still
// lasts, it returns ErrUnavailable. In both cases the client continues to release the lock in the background.
func (g *Guard) Release(ctx context.Context) error {
	return g.release(ctx, report{kind: reportUnclaimed})
}

func (g *Guard) release(ctx context.Context, r report) error {
	g.cleanup.Stop()
	defer runtime.KeepAlive(g)
	s := g.state.s
	if finish := g.state.beginRelease(context.WithoutCancel(ctx), r); finish != nil {
		if ctx.Done() == nil && s.pace == s.ttl { // this call waits to the end, so it needs no goroutine
			finish()
		} else {
			go finish()
		}
	}
	return g.state.awaitRelease(ctx)
}

// awaitRelease waits for the result of the release. During an outage it waits no longer than with a TTL of
// session.pace, but for requestTimeout at least.
func (g *guardState) awaitRelease(ctx context.Context) error {
	select {
	case <-g.released:
		return g.err
	default:
	}
	var check <-chan time.Time
	if g.s.pace < g.s.ttl {
		check = time.After(requestTimeout)
	}
	for {
		select {
		case <-g.released:
			return g.err
		case <-ctx.Done():
			return fmt.Errorf("client: release %s: continues in the background: %w", g.names(), ended(ctx))
		case <-check:
			left := g.s.pacedLeft()
			if left <= 0 {
				return fmt.Errorf("client: release %s: continues in the background: %w", g.names(), ErrUnavailable)
			}
			check = time.After(left)
		}
	}
}

// beginRelease cancels the guard. The caller must call finish, which releases the lock in the cluster. finish is nil
// if another release has begun, or if the client is closed: Close then reports the outcome. ctx must never be done.
func (g *guardState) beginRelease(ctx context.Context, r report) (finish func()) {
	s := g.s
	s.isAlive()
	s.mu.Lock()
	if g.firstRelease != 0 {
		s.mu.Unlock()
		return nil
	}
	g.firstRelease, g.err = r.kind, context.Cause(g.ctx)
	isOpen := s.c.background.Add()
	if !isOpen {
		g.err = cmp.Or(g.err, error(ErrClosed))
	}
	outcome, lacksClaim := g.outcome(r)
	g.cancel(ErrReleased)
	unused, stopped := g.leaveHolds(outcome)
	if outcome != unfinished {
		s.unreported[g] = struct{}{}
	}
	s.mu.Unlock()
	if lacksClaim {
		defer s.c.config.Logger.Warn(logUnclaimed, "names", g.names(), "run", g.run)
	}
	if !isOpen {
		close(g.released)
		return nil
	}
	return func() {
		defer s.c.background.Done()
		defer close(g.released)
		err := s.release(ctx, unused)
		if err != nil && g.err == nil {
			g.err = fmt.Errorf("client: release %s: %w", g.names(), err)
		}
		if isCutShort := err != nil && s.ctx.Err() != nil; !isCutShort {
			s.markReported(g)
		}
		for _, lost := range stopped {
			s.letGo(lost)
		}
		s.leave(g.run)
	}
}

// leaveHolds takes the guard out of its session and its holds. It returns the holds that the caller must release, and
// the lost ones that it must let go of. The caller must hold session.mu.
func (g *guardState) leaveHolds(outcome workOutcome) (unused []*hold, stopped []*stoppingHold) {
	s := g.s
	delete(s.guards, g)
	s.jobHasEnded.Store(s.isOwn() && len(s.guards) == 0 && s.isJob)
	for _, h := range g.holds {
		h.guards--
		h.outcome = outcome
		unused = append(unused, s.takeUnused(h)...)
		if lost := s.stopping[h]; lost != nil && h.guards == 0 {
			stopped = append(stopped, lost)
		}
	}
	return unused, stopped
}

// Downgrade weakens the lock to the given mode and scope. An empty value keeps the present
// one. The tokens stay the same. Waiting runs may get in at once. Other guards of the hold
// that have asked for more end with ErrTaken first. A re-entry that has not returned
// yet takes effect after the downgrade.
//
// It fails with ErrInvalidRequest if the lock would become stronger, and with ErrTaken if it
// is no longer held. After an error of ctx the lock may or may not be weaker.
func (g *Guard) Downgrade(ctx context.Context, mode api.Mode, scope api.Scope) error {
	if err := g.Err(); err != nil {
		return err
	}
	if g.state.isKey {
		return fmt.Errorf("client: downgrade %s: %w: a key has only one mode", g.state.names(), ErrInvalidRequest)
	}
	s := g.state.s
	for _, h := range g.state.holds {
		s.mu.Lock()
		g.state.weaken(h, mode, scope)
		known := h.snapshot()
		s.beginDowngrade(h.name)
		s.mu.Unlock()
		_, err := command[struct{}](ctx, s, "/v1/locks/downgrade", queueing{}, func(once api.Once) any {
			return api.LockDowngrade{
				Ref: h.name.name, RunID: h.name.run, Token: known.token, Mode: mode, Scope: scope, Session: s.id, Once: once,
			}
		})
		s.unblockAcquires(h.name)
		if errors.Is(err, ErrNotHeld) {
			if !known.uncertain { // otherwise it may be held with another token
				s.revoke(known)
			}
			err = errors.Join(ErrTaken, err)
		}
		if err != nil {
			return fmt.Errorf("client: downgrade %s: %w", h.name.name, err)
		}
	}
	return nil
}

// weaken prepares the downgrade of h: it ends the other guards that need more. The caller must hold session.mu.
func (g *guardState) weaken(h *hold, mode api.Mode, scope api.Scope) {
	for other := range g.s.guards {
		i := slices.Index(other.holds, h)
		if i < 0 {
			continue
		}
		if left := other.needs[i].weakened(mode, scope); other == g {
			g.needs[i] = left
		} else if left != other.needs[i] {
			other.cancel(ErrTaken)
		}
	}
}

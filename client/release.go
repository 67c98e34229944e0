package client

import (
	"context"
	"errors"
	"math"
	"slices"

	"lockd/api"
)

// release releases holds of one run and one kind that takeUnused has returned. It
// waits for the answer or for the end of the session. It returns ErrTaken if the
// cluster had taken one of them.
func (s *session) release(ctx context.Context, holds []*hold) error {
	if len(holds) == 0 {
		return nil
	}
	err := s.giveBack(ctx, holds)
	s.mu.Lock()
	for _, h := range holds {
		if s.holds[h.name] == h {
			delete(s.holds, h.name)
		}
	}
	if len(s.holds) == 0 {
		s.lastUsed = s.c.now()
	}
	s.mu.Unlock()
	for _, h := range holds {
		s.unblockAcquires(h.name)
	}
	return err
}

// giveBack sends the releases of holds, and changes nothing in s.holds.
func (s *session) giveBack(ctx context.Context, holds []*hold) error {
	own := s.withoutHeldElsewhere(ctx, holds)
	if len(own) == 0 {
		return nil
	}
	s.awaitStopped(own)
	err := s.sendRelease(ctx, own, commonOutcome(own))
	if errors.Is(err, ErrNotHeld) {
		err = s.releaseRemaining(ctx, own, err)
	}
	return err
}

// withoutHeldElsewhere withdraws the abandoned requests for references that were not seen granted,
// and leaves out those that this session does not hold then. The run may have a persistent or a kept
// hold, which a release without a token would end. If the cluster does not tell, it returns all holds.
func (s *session) withoutHeldElsewhere(ctx context.Context, holds []*hold) []*hold {
	mayBeElsewhere := func(h *hold) bool { return h.token == 0 && !h.ownRun && !h.name.isKey }
	if !slices.ContainsFunc(holds, mayBeElsewhere) {
		return holds
	}
	for _, h := range holds {
		if mayBeElsewhere(h) && s.withdraw(ctx, h.name) != nil {
			return holds
		}
	}
	ctx, stop := s.bind(ctx)
	defer stop()
	state, err := s.c.RunGet(ctx, holds[0].name.run, Most(math.MaxInt))
	if err != nil || state.Hidden {
		return holds
	}
	return slices.DeleteFunc(slices.Clone(holds), func(h *hold) bool {
		return mayBeElsewhere(h) && s.findHold(h.name, state) == nil
	})
}

// commonOutcome returns what one release can report for all holds. They differ if an abandoned acquire has outlasted
// the guard of one of its names.
func commonOutcome(holds []*hold) workOutcome {
	for _, h := range holds[1:] {
		if h.outcome != holds[0].outcome {
			return unfinished
		}
	}
	return holds[0].outcome
}

// releaseRemaining is called when the cluster has released none of the holds because it
// does not have all of them.
func (s *session) releaseRemaining(ctx context.Context, holds []*hold, notHeld error) error {
	if len(holds) == 1 {
		if holds[0].token == 0 {
			return nil // it was never granted
		}
		return errors.Join(ErrTaken, notHeld)
	}
	var missing []string
	if refusal, ok := errors.AsType[*Error](notHeld); ok {
		missing = refusal.Problem.Refs
	}
	var failed error
	for i, h := range holds {
		if h.token == 0 && slices.Contains(missing, h.name.name) {
			continue // as for most references of a pool whose acquire was given up
		}
		one := holds[i : i+1]
		outcome := workOutcome{Failed: h.outcome.Failed}
		outcome.Unfinished = true // the work has lost a part of its lock
		err := s.sendRelease(ctx, one, outcome)
		if errors.Is(err, ErrNotHeld) {
			err = s.releaseRemaining(ctx, one, err)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (s *session) sendRelease(ctx context.Context, holds []*hold, outcome workOutcome) error {
	// A release names the token, so that it does not end a later hold of the same run.
	token := func(h *hold) uint64 {
		if h.uncertain {
			return 0
		}
		return h.token
	}
	first := holds[0]
	closes := s.beginClosing(holds)
	path, body := "/v1/locks/release", func(once api.Once) any {
		r := api.LockRelease{
			RunID: first.name.run, Session: s.id, Once: once,
			Success: outcome.success, Failed: outcome.Failed, Close: closes,
		}
		for _, h := range holds {
			r.Refs = append(r.Refs, api.LockGive{Ref: h.name.name, Token: token(h)})
		}
		return &r
	}
	if first.name.isKey {
		path, body = "/v1/keys/release", func(once api.Once) any {
			return &api.KeyRelease{
				Key: first.name.name, RunID: first.name.run, Token: token(first), Session: s.id, Once: once,
				Success: outcome.success, Failed: outcome.Failed, Close: closes,
			}
		}
	}
	err := s.undo(ctx, first.name.run, path, body)
	if closes && err == nil {
		s.end(errIdle)
	}
	s.closing.Store(false)
	return err
}

// undo sends a release or a withdrawal of run. The same command makes the cluster refuse the run's abandoned acquires.
func (s *session) undo(ctx context.Context, run, path string, body func(api.Once) any) error {
	abandoned := s.seqs.abandonedBy(run)
	_, err := command[struct{}](ctx, s, path, queueing{}, func(once api.Once) any {
		once.Done = append(slices.Clip(once.Done), abandoned...)
		return body(once)
	})
	isApplied := err == nil || isTableRefusal(err)
	if isApplied && len(abandoned) > 0 {
		s.seqs.forget(run, abandoned)
	}
	return err
}

// beginClosing reports whether the release of holds can close the session, too: it is an own session without
// another user, and these are all that were granted to it.
func (s *session) beginClosing(holds []*hold) bool {
	if !s.isOwn() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	isLastUser := s.users[holds[0].name.run] <= 1
	s.closing.Store(isLastUser && len(holds) == len(s.holds) && holds[0].token != 0)
	return s.closing.Load()
}

// releaseInBackground releases holds whose acquire was given up. The caller must hold s.mu.
func (s *session) releaseInBackground(holds []*hold) {
	if len(holds) == 0 {
		return
	}
	run := holds[0].name.run
	if s.isOwn() { // its close would overtake the outcome of a guard that was released meanwhile
		s.users[run]++
	}
	s.c.background.Go(func() {
		if s.isOwn() {
			defer s.leave(run)
		}
		if err := s.release(context.Background(), holds); err != nil && s.ctx.Err() == nil {
			s.c.config.Logger.Error("lockd: an abandoned lock may stay held until its session ends",
				"name", holds[0].name.name, "run", run, "session", s.id, "error", err)
		}
	})
}

// withdrawInBackground takes an abandoned upgrade out of the queue, where it would keep new readers
// out. A release would end the hold, on which guards still rely. The caller must hold s.mu.
func (s *session) withdrawInBackground(n holdName) {
	s.blockAcquires(n)
	s.c.background.Go(func() {
		defer s.unblockAcquires(n)
		if err := s.withdraw(context.Background(), n); err != nil && s.ctx.Err() == nil {
			s.c.config.Logger.Warn("lockd: an abandoned upgrade may stay queued until the lock is released",
				"name", n.name, "run", n.run, "error", err)
		}
	})
}

// withdraw takes the run's request for a reference out of the queue, if it is there.
func (s *session) withdraw(ctx context.Context, n holdName) error {
	err := s.undo(ctx, n.run, "/v1/locks/release", func(once api.Once) any {
		return api.LockRelease{Ref: n.name, RunID: n.run, Session: s.id, Withdraw: true, Once: once}
	})
	if errors.Is(err, ErrNotHeld) {
		return nil
	}
	return err
}

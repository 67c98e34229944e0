package client

import (
	"context"
	"errors"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/joblease"
)

// keepaliveLoop renews the lease each time that renewEvery has passed since the
// last acknowledged keepalive was sent.
func (s *session) keepaliveLoop() {
	for failures := 0; ; {
		pause := s.untilKeepalive()
		if failures > 0 {
			pause = min(backoff(failures), s.pace/10)
		}
		if sleep(s.ctx, pause) != nil {
			return
		}
		mayBeReserved := s.opening.Load() != nil
		kept, sent, err := s.renew(s.ctx, s.lifeLeft)
		switch isMissing := errors.Is(err, ErrSessionNotFound); {
		case isMissing && (mayBeReserved && s.isAlive() || s.closing.Load()):
			failures = 0
			s.renewLease(sent) // its TTL has not begun, or the command that is under way finds it gone
		case err == nil:
			failures = 0
			s.opening.Store(nil)
			s.renewLease(sent)
			s.reportLosses(kept.Lost)
		case isMissing:
			s.end(ErrSessionEnded)
			return
		case s.ctx.Err() == nil:
			failures++
			if errors.Is(err, ErrUnauthenticated) {
				s.denial.Store(new(err))
			}
			s.c.warn(joblease.LogKeepaliveRefused, "session", s.id, "error", err)
		}
	}
}

// untilKeepalive returns how long it is until the next keepalive is due.
func (s *session) untilKeepalive() time.Duration {
	return s.leaseLeft() + s.margin - (s.ttl - s.renewEvery())
}

// renew sends a keepalive until a node decides it. left returns how long that may still take. sent, on the client's
// clock, is when the copy left that the node has responded to.
func (s *session) renew(
	ctx context.Context, left func() time.Duration,
) (_ *api.SessionKept, sent time.Duration, _ error) {
	c, r := s.c, newKeepalive(s.id)
	r.isRenewal = true
	defer c.noteConnected()
	x := &race{
		c: c, path: r.Path, mayWarn: !hasDeadline(ctx), left: left, failed: new(unansweredError),
		minWait: max(s.ttl/30, minRaceWait), maxPause: s.renewEvery() * 3 / 4,
		send: func(ctx context.Context, line *wire.Line, sending func()) (*wire.Response, error) {
			return line.Do(ctx, r.Request, sending)
		},
		judge: func(at *node, response *wire.Response, err error) outcome { return c.judge(r, at, response, err) },
	}
	first, _ := c.nodes.pickFor(r) // nodes are also paused for refusing commands, and may well renew a session meanwhile
	won, err := x.run(ctx, first)
	if won.runner != nil {
		sent = time.Duration(won.sent.Load())
	}
	if err != nil {
		return nil, sent, err
	}
	kept, err := decode[api.SessionKept](won.response)
	if err == nil && !c.nodes.hasLearned(kept.VotersVersion) {
		c.learnSoon(won.at)
	}
	return kept, sent, err
}

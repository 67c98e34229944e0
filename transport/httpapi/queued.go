package httpapi

import (
	"context"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// unnamedWaitTTL is how long a request whose run only this node knows outlives a node that hangs.
const unnamedWaitTTL = 3 * time.Second

// limitUnnamedWait makes a wait without run_id end with this node. No other node knows its run (rule 9).
func (s *Server) limitUnnamedWait(op *operation.Operation) {
	if acquire, ok := op.Command.Op.(*gate.Acquire); ok && op.HasNewRun && acquire.Wait > 0 &&
		s.config.Node.Level() >= gate.WaitTTLLevel {
		acquire.WaitTTL = min(acquire.TTL, unnamedWaitTTL)
	}
}

// answerQueued responds to an acquire that the lock table has queued. Only a caller that polls gets 202, because
// others take any 2xx for a grant. The request stays queued even if the connection breaks (rule 9), unless no caller
// can know its run.
func (s *Server) answerQueued(x *exchange, op *operation.Operation, queued *cluster.Reply) *api.Problem {
	if op.HasNewRun && s.unnamedWaits.Add() {
		defer s.unnamedWaits.Done()
	}
	last, p := s.await(x, op, queued)
	if last != nil && last.Result.Code == gate.Acquired && !s.claim(x, op, queued.Result.Session) {
		last = queued
	}
	if last != nil && last.Result.Code != gate.Queued {
		if receipt := op.Receipt(last.Result); receipt != nil {
			// If this fails, the run's next acquire is told of the removal once more.
			_, _ = s.executor.Do(x.r.Context(), &operation.Operation{Client: op.Client, Command: receipt})
		}
		return x.send(s.executor.Result(op, last))
	}
	advice := "send the same body again, to any node"
	if op.HasNewRun && !s.closePrivateSession(x, op, queued.Result.Session) {
		advice = "it may still be queued, so send it again with the run_id " + op.Command.Op.(*gate.Acquire).Run
	}
	switch {
	case last == nil:
		return p
	case op.Polls:
		return x.send(s.executor.Result(op, s.executor.WithPresentPlace(last)))
	}
	p = api.NewProblem(api.CodeOutcomeUnknown, "the request was not granted yet, and this node cannot wait any longer: "+
		"it is stopping, or has not heard from a leader in time; "+advice)
	p.Retryable = true
	return p
}

// claim gives a late grant its full TTL, and reports whether it has that (rule 9).
func (s *Server) claim(x *exchange, op *operation.Operation, session gate.SessionID) bool {
	if op.Command.Op.(*gate.Acquire).WaitTTL == 0 {
		return true
	}
	leases, err := s.config.Node.Keepalive(x.r.Context(), op.Command.Caller, []gate.SessionID{session})
	return err == nil && leases[0].Alive
}

// closePrivateSession ends the request, and the hold if it was granted meanwhile. It reports whether that has worked.
// Otherwise the session expires.
func (s *Server) closePrivateSession(x *exchange, op *operation.Operation, session gate.SessionID) bool {
	cmd := &gate.Command{Caller: op.Command.Caller, Session: session, Op: &gate.CloseSession{}}
	_, p := s.executor.Do(context.WithoutCancel(x.r.Context()), &operation.Operation{Client: op.Client, Command: cmd})
	return p == nil
}

// await returns the final reply to a queued request, or queued if this call cannot wait any longer.
//
// It returns nil if the client is gone. A client that has closed only its own direction of an HTTP/1 connection
// counts as gone, because the server cannot tell it from one that has closed both. It returns a problem if the
// caller's API token is revoked: the request may continue with the newer token of a repeat (rule 16).
func (s *Server) await(x *exchange, op *operation.Operation, queued *cluster.Reply) (*cluster.Reply, *api.Problem) {
	s.metrics.waiting.Inc()
	defer s.metrics.waiting.Dec()
	left := op.Poll - time.Since(x.begun)
	x.limitWrite(left + writeTimeout) // HTTP/2 ends a request at its deadline, written to or not
	defer x.limitWrite(writeTimeout)
	timeout, check := time.After(left), time.Tick(checkInterval)
	leaderSeenAt := time.Now()
	for {
		usersChanged := s.config.Node.UsersChanged()
		if p := problem.CheckCaller(s.config.Node.Users(), x.who.Caller); p != nil && len(queued.Late) == 0 {
			return nil, p
		}
		select {
		case <-usersChanged:
		case late := <-queued.Late:
			if late.Err != nil {
				return queued, nil
			}
			return &late, nil
		case <-timeout:
			return queued, nil
		case <-s.draining.Done():
			return queued, nil
		case <-x.r.Context().Done():
			return nil, nil
		case <-check:
			if _, _, _, known := s.config.Node.Leader(); known {
				leaderSeenAt = time.Now()
			}
			if time.Since(leaderSeenAt) > waitGrace || !admission.WouldNoticeClose(x.r) {
				return queued, nil // a live client asks again
			}
		}
	}
}

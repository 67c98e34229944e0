package proposer

import (
	"context"
	"fmt"
	"sync"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/leader"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/gate"
)

// servedBatch is a batch of another node's commands on the leader.
type servedBatch struct {
	ctx   context.Context
	reply func(payload []byte, last bool)
	// leader is nil unless this node leads, in that term.
	leader *leader.Term
	term   uint64

	mu      sync.Mutex
	results []batcher.Result
	// unfinished counts the commands without a result, waiting the queued requests without their final one.
	unfinished, waiting int
	// stopWatching stops the watch over ctx.
	stopWatching func() bool
}

// Serve puts the commands of another node into this node's queue, if it leads. A command that is not a
// valid one of a client is refused alone: in the log, it would crash every node that applies it. The
// parameters are those of cluster.Node.Serve for rpc.KindProposeTagged.
func (p *Proposer) Serve(ctx context.Context, payload []byte, reply func([]byte, bool)) {
	var commands [][]byte
	d := rpc.NewDecoder(payload)
	first := router.AttemptCodec.Decode(d)
	for d.More() && len(commands) <= batcher.MaxCommands {
		commands = append(commands, d.Bytes())
	}
	if d.Err != nil || len(commands) == 0 || len(commands) > batcher.MaxCommands {
		reply([]byte{rpc.StatusFailed}, true)
		return
	}
	s := &servedBatch{ctx: ctx, reply: reply, results: make([]batcher.Result, len(commands)), unfinished: len(commands)}
	t := p.router.Leader().Self
	if t != nil {
		s.leader, s.term = t, t.Number()
	}
	proposals, valid := make([]batcher.Proposal, len(commands)), make([]*batcher.Proposal, 0, len(commands))
	done := s.record
	for i, encoded := range commands {
		next := &proposals[i]
		next.Encoded, next.Forwarded, next.Nth, next.Done = encoded, true, i, done
		next.Term, next.Tag = first.Term, first.Tag
		next.Tag.Number += uint64(i)
		err := env.ErrNotApplied
		if t != nil {
			next.Command, err = p.decode(encoded)
		}
		if err != nil {
			next.Finish(batcher.Result{Err: err})
		} else {
			valid = append(valid, next)
		}
	}
	if len(valid) > 0 {
		p.queue.Put(valid...)
	}
}

// decode decodes a command that another node sent for one of its clients. The error wraps ErrInvalid.
func (p *Proposer) decode(encoded []byte) (*gate.Command, error) {
	cmd, err := fsm.DecodeCommand(encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", env.ErrInvalid, err)
	}
	return cmd, p.replica.Validate(cmd)
}

// record records the result of the i-th command. After the last result it sends the first frame.
func (s *servedBatch) record(i int, a batcher.Result) {
	s.mu.Lock()
	s.results[i] = a
	s.unfinished--
	complete := s.unfinished == 0
	if a.IsQueued() {
		s.waiting++
	}
	if complete {
		s.reply(appendFirst(nil, s.term, s.results), s.waiting == 0)
	}
	s.mu.Unlock()
	if complete {
		s.register()
	}
}

// register has the late frames sent as the results come, while the other node is there.
func (s *servedBatch) register() {
	var registered []*batcher.Registration
	var sessions []gate.SessionID
	for _, a := range s.results {
		if a.IsQueued() {
			request := a.Result.Request
			r := a.Waits.NewRegistration(request, func(late batcher.Result) { s.late(request, late) })
			r.Register()
			registered, sessions = append(registered, r), append(sessions, a.Result.Session)
		}
	}
	s.results = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting > 0 {
		s.stopWatching = context.AfterFunc(s.ctx, func() {
			for i, r := range registered {
				r.Unregister()
				s.leader.Abandon(sessions[i])
			}
		})
	}
}

func (s *servedBatch) late(request uint64, late batcher.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	s.reply(appendLate(nil, request, late), s.waiting == 0)
	if s.waiting == 0 && s.stopWatching != nil {
		s.stopWatching()
	}
}

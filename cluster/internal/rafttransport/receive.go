package rafttransport

import (
	"context"
	"io"
	"slices"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// Consumer returns the messages for raft's main loop.
func (t *Transport) Consumer() <-chan raft.RPC { return t.consumer }

// listen never waits for raft or for the disk. Raft sees no message that could crash it.
func (t *Transport) listen() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			if err := t.check(rpc.Command); err != nil {
				rpc.Respond(nil, err)
				t.env.Logger.Error("refused a message from another node", "error", err)
			} else if response := t.answerAtOnce(rpc.Command); response != nil {
				rpc.Respond(response, nil)
			} else {
				t.receiving.Go(func() { t.handle(ctx, rpc) })
			}
		case <-t.closed:
			return
		}
	}
}

// answerAtOnce takes note of a message, and returns its response if raft is not needed for that.
func (t *Transport) answerAtOnce(message any) (response any) {
	switch r := message.(type) {
	case *raft.AppendEntriesRequest:
		t.see(r.Term)
		t.config.Heard(r.Term, r.LeaderCommitIndex, t.env.Clock())
		fromLeader := r.Term >= t.term() && t.config.Detector.Heard(raft.ServerID(r.ID), r.Term)
		// The response confirms reads and keepalives. DESIGN.md says why these conditions make that safe.
		if fromLeader && IsHeartbeat(r) && r.Term == t.term() && r.Term >= t.seen.Load() {
			// If raft is busy, it has contact with the leader anyway.
			chans.TrySend(t.consumer, raft.RPC{Command: r, RespChan: make(chan raft.RPCResponse, 1)})
			return &raft.AppendEntriesResponse{
				RPCHeader: t.Header(), Term: r.Term, LastLog: t.raft.LastIndex(), Success: true,
			}
		}
	case *raft.InstallSnapshotRequest:
		t.see(r.Term)
	case *raft.RequestVoteRequest:
		t.see(r.Term)
	case *raft.RequestPreVoteRequest:
		t.config.Detector.Asked(raft.ServerID(r.ID), r.Term)
		if t.config.Detector.State().Opposes(raft.ServerID(r.ID), r.Term) || t.raft.State() == raft.Leader {
			return &raft.RequestPreVoteResponse{RPCHeader: t.Header(), Term: t.term()}
		}
	}
	return nil
}

// see records that a message of term has arrived. Only listen calls it.
func (t *Transport) see(term uint64) {
	if term > t.seen.Load() {
		t.seen.Store(term)
	}
}

// handle has raft answer a message. The response leaves when the term and the vote are on disk. If that
// takes too long for the sender's timeout, the response is errBusy. Raft may handle the message all the
// same, and finds the work done when it comes again. A snapshot cannot come again, so its sender waits.
func (t *Transport) handle(ctx context.Context, rpc raft.RPC) {
	if rpc.Reader == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, t.env.Timing.Heartbeat*2/5)
		defer cancel()
	}
	seen := t.seen.Load()
	message := t.afterSnapshot(withinMatch(t.withKnownCandidate(t.withoutLostLeader(rpc.Command))))
	r, isNeedless := t.skipSnapshot(ctx, rpc)
	if !isNeedless {
		r = t.Deliver(ctx, raft.RPC{Command: message, Reader: rpc.Reader})
	}
	// The response to TimeoutNow promises nothing, and would wait for the vote that it causes.
	if _, isTimeoutNow := rpc.Command.(*raft.TimeoutNowRequest); r.Error == nil && !isTimeoutNow {
		t.noteResponse(rpc.Command, r.Response, seen)
		saved := t.config.Votes.Saved()
		select {
		case <-saved.Done():
			r.Error = saved.Wait()
		case <-ctx.Done():
			r.Error = errBusy
		}
	}
	if r.Error != nil {
		r.Response = nil
	}
	rpc.Respond(r.Response, r.Error)
}

// skipSnapshot answers a snapshot whose last entry this node has already, and reports whether it has done
// so. The leader may send one after a lost response. Raft would install it and delete the
// whole log, with entries that this node has acknowledged.
func (t *Transport) skipSnapshot(ctx context.Context, rpc raft.RPC) (r raft.RPCResponse, skipped bool) {
	sent, ok := rpc.Command.(*raft.InstallSnapshotRequest)
	// After the ping, raft's last index includes entries that it was still writing.
	if !ok || t.Ping(ctx) != nil || sent.LastLogIndex > t.raft.LastIndex() {
		return r, false
	}
	r = t.Deliver(ctx, raft.RPC{Command: t.afterSnapshot(&raft.AppendEntriesRequest{
		RPCHeader: sent.RPCHeader, Term: sent.Term,
		PrevLogEntry: sent.LastLogIndex, PrevLogTerm: sent.LastLogTerm, LeaderCommitIndex: sent.LastLogIndex,
	})})
	if r.Error != nil || !r.Response.(*raft.AppendEntriesResponse).Success {
		return r, false
	}
	_, r.Error = io.Copy(io.Discard, rpc.Reader)
	r.Response = &raft.InstallSnapshotResponse{RPCHeader: t.Header(), Term: sent.Term, Success: true}
	return r, true
}

// noteResponse records what raft has made of a message, and may withdraw a pre-vote. seen is what
// t.seen was before.
func (t *Transport) noteResponse(message, response any, seen uint64) {
	switch r := message.(type) {
	case *raft.AppendEntriesRequest:
		if !response.(*raft.AppendEntriesResponse).Success {
			return
		}
		t.seen.CompareAndSwap(seen, r.Term) // raft has ignored the later term, if there was one
		if end := r.PrevLogEntry + uint64(len(r.Entries)); end > 0 {
			lacks := r.LeaderCommitIndex - min(r.LeaderCommitIndex, end)
			if lacks <= maxSentEntries && len(r.Entries) < maxSentEntries && bytesOf(r.Entries) < maxSentBytes {
				lacks = 0
			}
			now := Following{Term: r.Term, At: time.Now(), Written: time.Now(), End: end, Lacks: lacks}
			if last := t.following.Load(); last != nil && last.Term == now.Term && last.End == end {
				now.Written = last.Written
			}
			t.following.Store(&now)
		}
	case *raft.RequestVoteRequest:
		if response.(*raft.RequestVoteResponse).Granted {
			t.config.Detector.Electing(raft.ServerID(r.ID), r.Term)
		}
	case *raft.RequestPreVoteRequest:
		answer := response.(*raft.RequestPreVoteResponse)
		answer.Granted = answer.Granted && t.campaigner.MayGrant(raft.ServerID(r.ID))
	}
}

// Deliver hands a message to raft's main loop and returns the response, or errBusy when ctx ends.
func (t *Transport) Deliver(ctx context.Context, rpc raft.RPC) raft.RPCResponse {
	responses := make(chan raft.RPCResponse, 1)
	rpc.RespChan = responses
	select {
	case t.consumer <- rpc:
	case <-ctx.Done():
		return raft.RPCResponse{Error: errBusy}
	}
	select {
	case r := <-responses:
		return r
	case <-ctx.Done():
		return raft.RPCResponse{Error: errBusy}
	}
}

// Ping returns nil when raft's main loop has finished what it was doing. It has no effect on raft,
// which ignores a message of term 0, unless raft has no term yet.
func (t *Transport) Ping(ctx context.Context) error {
	if t.term() == 0 {
		return nil
	}
	return t.Deliver(ctx, raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: t.Header()}}).Error
}

// withinMatch limits the commit index of an AppendEntries to the entries that the message shows to be
// the leader's. Raft would commit up to the end of this node's log, which may have entries of a former
// leader. A message that is repeated after errBusy can have such a commit index.
func withinMatch(message any) any {
	r, ok := message.(*raft.AppendEntriesRequest)
	if !ok || r.LeaderCommitIndex <= r.PrevLogEntry+uint64(len(r.Entries)) {
		return message
	}
	limited := *r
	limited.LeaderCommitIndex = r.PrevLogEntry + uint64(len(r.Entries))
	return &limited
}

// afterSnapshot removes the applied entries from an AppendEntries whose previous entry is only in this
// node's snapshot, and spares raft the comparison with that entry. Applied entries are committed, so
// every leader has the same. Raft would refuse the message, and be sent a snapshot again and again.
func (t *Transport) afterSnapshot(message any) any {
	r, ok := message.(*raft.AppendEntriesRequest)
	if !ok || r.PrevLogEntry == 0 {
		return message
	}
	applied := t.config.Applied()
	if r.PrevLogEntry > applied || t.config.Entries.GetLog(r.PrevLogEntry, new(raft.Log)) == nil {
		return message
	}
	rest := *r
	rest.PrevLogEntry, rest.PrevLogTerm = 0, 0
	rest.Entries = r.Entries[min(applied-r.PrevLogEntry, uint64(len(r.Entries))):]
	return &rest
}

// withoutLostLeader makes raft consider a candidate although raft still counts on a leader that the
// detector has given up or doubts. Other messages are returned as they are.
func (t *Transport) withoutLostLeader(message any) any {
	leader, id := t.raft.LeaderWithID()
	if leader == "" || id == t.env.ID {
		return message
	}
	switch r := message.(type) {
	case *raft.RequestVoteRequest:
		if !t.config.Detector.State().Trusts() {
			changed := *r
			changed.LeadershipTransfer = true
			return &changed
		}
	case *raft.RequestPreVoteRequest: // answerAtOnce has asked the detector
		changed := *r
		changed.Addr = []byte(leader) // raft only compares it with its leader's
		return &changed
	}
	return message
}

// withKnownCandidate makes raft consider a candidate that is no voter in this node's configuration.
// Raft refuses those, so a node that has missed a change of members could block every election.
// A node must vote without consulting its configuration (Raft dissertation, §4.1).
//
// Raft uses the id in a request for that check alone. It records the vote under the address, which
// stays the candidate's. Other messages are returned as they are.
func (t *Transport) withKnownCandidate(message any) any {
	switch r := message.(type) {
	case *raft.RequestVoteRequest:
		known := *r
		known.ID = t.standIn(r.ID)
		return &known
	case *raft.RequestPreVoteRequest:
		known := *r
		known.ID = t.standIn(r.ID)
		return &known
	}
	return message
}

// standIn returns the id of any voter if raft would refuse the candidate's, and else that.
func (t *Transport) standIn(candidate []byte) []byte {
	voters := Voters(t.raft)
	if len(voters) == 0 || slices.Contains(voters, raft.ServerID(candidate)) {
		return candidate
	}
	return []byte(voters[0])
}

package cluster

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/votestore"
	"lockd/cluster/parallelwrite"
	"lockd/cluster/quiesce"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// errBusy answers a message that this node cannot handle yet, usually because of its disk. The sender
// repeats the message. Raft's transport carries only the text of an error.
var errBusy = errors.New("busy: the message is not handled yet")

func isBusy(err error) bool { return err != nil && err.Error() == errBusy.Error() }

// transport is raft's transport. It stands between raft and the network so that a slow disk does not
// look like a failure to raft. This file has what the node sends, and receive.go what arrives. The
// transport offers no pipelining, in which a follower may get stuck.
type transport struct {
	raft.Transport
	prevote raft.WithPreVote
	self    raft.ServerID
	timing  Timing
	log     *parallelwrite.Log
	// entries is log behind its cache.
	entries  raft.LogStore
	votes    *votestore.Store
	pacer    *quiesce.Pacer
	detector *election.Detector
	now      func() time.Time
	level    func() uint32
	// applied returns the last entry that the table contains.
	applied func() uint64
	// check returns an error if raft must not see a message of another node.
	check func(message any) error
	// isSilent reports whether the node hangs, and must not seem healthy to others.
	isSilent func() bool
	logger   hclog.Logger
	// accepted and heard must not block.
	accepted func(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time)
	heard    func(term, commit uint64, now time.Time)
	// running ends when the node begins to stop.
	running context.Context

	// raft and campaigner are set before ready is closed.
	raft       *raft.Raft
	campaigner *election.Campaigner
	ready      chan struct{}

	// ahead has, by follower, the position up to which fill has sent it the log.
	ahead sync.Map
	// took has, by follower, the time.Duration that the last entries took.
	took sync.Map
	// seen is the latest term of a message that raft may not have handled yet.
	seen atomic.Uint64
	// following is the last part of the log that this node has accepted, nil before the first.
	following atomic.Pointer[following]

	consumer  chan raft.RPC
	closed    chan struct{}
	receiving sync.WaitGroup
}

// position is an index in the log of the leader of term.
type position struct{ term, index uint64 }

func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && r.LeaderCommitIndex == 0 && len(r.Entries) == 0
}

// AppendEntries implements raft.Transport. It returns once the follower has handled the entries,
// however long its disk takes, or when the follower has failed and answers again.
func (t *transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	t.log.Lead(args.Term)
	t.pacer.Wait(id, args)
	if isHeartbeat(args) {
		return t.send(id, args, resp)
	}
	end := position{args.Term, args.PrevLogEntry + uint64(len(args.Entries))}
	if known, _ := t.ahead.Load(id); known != nil && len(args.Entries) > 0 {
		if has := known.(position); has.term == end.term && has.index >= end.index {
			*resp = raft.AppendEntriesResponse{Term: args.Term, LastLog: has.index, Success: true}
			return nil
		}
	}
	request, began := t.fill(args), time.Now()
	err := t.send(id, request, resp)
	for isBusy(err) && t.pauseWhileLeading(id, args.Term, 0) {
		// The follower takes a message for proof that its table was current when the message arrived.
		// Only a follower that has withinMatch answers errBusy.
		if commit := t.raft.CommitIndex(); t.votes.Term() == args.Term {
			request.LeaderCommitIndex = commit
		}
		err = t.send(id, request, resp)
	}
	t.pacer.Done(id, args, err == nil && resp.Success)
	if err == nil && len(args.Entries) > 0 {
		t.took.Store(id, min(time.Since(began), t.timing.Answer))
	}
	if err != nil {
		t.awaitFollower(id, args.RPCHeader, args.Term)
	} else if resp.Success && len(request.Entries) > len(args.Entries) {
		t.ahead.Store(id, position{args.Term, args.PrevLogEntry + uint64(len(request.Entries))})
	}
	return err
}

// appendTime returns how long a follower took for the last entries, Timing.Answer at most.
func (t *transport) appendTime(id raft.ServerID) time.Duration {
	stored, _ := t.took.Load(id)
	took, _ := stored.(time.Duration)
	return took
}

// send sends one AppendEntries. It takes the time before it sends. An answer counts only if this
// node has not begun a later term meanwhile. Entries that are not on this node's disk are not
// reported as committed.
func (t *transport) send(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.isSilent() {
		return errors.New("this node hangs")
	}
	// Shutdown waits for the entries in progress. If they cannot be committed, the lease must run out.
	if t.running.Err() != nil && len(args.Entries) == 0 {
		return ErrShuttingDown
	}
	request := *args
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.log.Durable())
	sent := t.now()
	if err := t.Transport.AppendEntries(id, raft.ServerAddress(id), &request, resp); err != nil {
		return err
	}
	if resp.Success && resp.Term == args.Term && t.votes.Term() == args.Term {
		t.accepted(args, id, sent)
	}
	return nil
}

// fill returns a copy of args, with further entries if raft has stopped at its limit. A follower writes
// one message with one fsync, so a slow one could otherwise never keep up with a fast leader.
func (t *transport) fill(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	request := *args
	if len(args.Entries) < maxAppendEntries {
		return &request
	}
	entries, size := slices.Clone(args.Entries), bytesOf(args.Entries)
	for size < maxSentBytes && uint64(len(entries)) < t.mostEntries() {
		next := new(raft.Log)
		if t.entries.GetLog(args.PrevLogEntry+uint64(len(entries))+1, next) != nil {
			break
		}
		entries, size = append(entries, next), size+len(next.Data)
	}
	if t.votes.Term() == args.Term { // otherwise they may be entries of another leader
		request.Entries = entries
	}
	return &request
}

// isFull reports whether a message has as many entries as fit, so that more are probably waiting.
func (t *transport) isFull(r *raft.AppendEntriesRequest) bool {
	return uint64(len(r.Entries)) >= t.mostEntries() || bytesOf(r.Entries) >= maxSentBytes
}

func bytesOf(entries []*raft.Log) (size int) {
	for _, entry := range entries {
		size += len(entry.Data)
	}
	return size
}

// mostEntries returns how many entries one message may have.
func (t *transport) mostEntries() uint64 {
	if t.level() < tagsLevel {
		return maxAppendEntries
	}
	return maxSentEntries
}

// awaitFollower returns when a follower that has failed answers a heartbeat. Raft doubles its pause
// with each failure, up to 10 s, and would sleep through the follower's return.
func (t *transport) awaitFollower(id raft.ServerID, header raft.RPCHeader, term uint64) {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
	for pause := time.Duration(0); t.pauseWhileLeading(id, term, pause); pause = t.timing.Heartbeat / 10 {
		if t.send(id, heartbeat, new(raft.AppendEntriesResponse)) == nil {
			return
		}
	}
}

func (t *transport) pause(long time.Duration) {
	select {
	case <-time.After(long):
	case <-t.running.Done():
	}
}

// pauseWhileLeading waits, and then reports whether this node still leads in term and id is a member.
func (t *transport) pauseWhileLeading(id raft.ServerID, term uint64, pause time.Duration) bool {
	<-t.ready
	t.pause(pause)
	isMember := slices.ContainsFunc(t.raft.GetConfiguration().Configuration().Servers,
		func(s raft.Server) bool { return s.ID == id })
	return isMember && t.running.Err() == nil && t.votes.Term() == term && t.raft.State() == raft.Leader
}

// InstallSnapshot implements raft.Transport. After a failure it returns when the follower answers again.
func (t *transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	var response raft.InstallSnapshotResponse
	sent := make(chan error, 1)
	// A follower may take minutes, and raft's shutdown waits for this call. The goroutine ends with the inner
	// transport.
	go func() { sent <- t.Transport.InstallSnapshot(id, addr, args, &response, data) }()
	select {
	case err := <-sent:
		if *resp = response; err != nil {
			t.awaitFollower(id, args.RPCHeader, args.Term)
		}
		return err
	case <-t.running.Done():
		return ErrShuttingDown
	}
}

// RequestVote implements raft.Transport. This node writes its own vote while the voter writes its.
// Raft has counted the own vote already, so it gets no other before that is on disk.
func (t *transport) RequestVote(id raft.ServerID, addr raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse,
) error {
	<-t.ready
	answered := t.campaigner.Asking(args.Term)
	// Raft asks some voters before it votes for itself. Its next turn comes after that.
	if err := t.ping(t.running); err != nil {
		answered(false)
		return err
	}
	t.votes.Saved()
	for {
		err := t.Transport.RequestVote(id, addr, args, resp)
		if err == nil {
			defer answered(!resp.Granted)
			return t.votes.Saved().Wait()
		}
		if !isBusy(err) { // the campaign does not wait for this voter, but may last for another one
			answered(false)
			t.pause(t.timing.Heartbeat / 10)
		}
		if t.running.Err() != nil || !t.campaigner.IsStanding(args.Term) {
			answered(false)
			return err
		}
	}
}

// RequestPreVote implements raft.WithPreVote. The campaigner asks the voters in raft's place.
func (t *transport) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse,
) error {
	<-t.ready
	*resp = raft.RequestPreVoteResponse{Term: args.Term, Granted: t.campaigner.AwaitPoll(t.running, args)}
	return nil
}

// AppendEntriesPipeline returns an error, so that raft uses AppendEntries alone.
func (t *transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// SetHeartbeatHandler does nothing. Raft's handler changes raft's state beside its main loop, which can
// make logs diverge (hashicorp/raft#695).
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

// header returns the header of a message from this node.
func (t *transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.self), Addr: []byte(t.self)}
}

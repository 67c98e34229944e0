package rafttransport

import (
	"errors"
	"io"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// errBusy answers a message that this node cannot handle yet, usually because of its disk. The sender
// repeats the message. Raft's transport carries only the text of an error.
var errBusy = errors.New("busy: the message is not handled yet")

func isBusy(err error) bool { return err != nil && err.Error() == errBusy.Error() }

// IsHeartbeat reports whether a message says nothing about the log.
func IsHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && r.LeaderCommitIndex == 0 && len(r.Entries) == 0
}

// AppendEntries implements raft.Transport. It returns once the follower has handled the entries,
// however long its disk takes, or when the follower has failed and answers again.
func (t *Transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	t.config.Log.Lead(args.Term)
	t.config.Pacer.Wait(id, args)
	if IsHeartbeat(args) {
		return t.send(id, args, args, resp)
	}
	<-t.ready
	t.fill(args)
	began := time.Now()
	err := t.send(id, args, args, resp)
	for isBusy(err) && t.pauseWhileLeading(id, args.Term, 0) {
		err = t.sendAgain(id, args, resp)
	}
	t.config.Pacer.Done(id, args, err == nil && resp.Success)
	if err != nil {
		t.awaitFollower(id, args.RPCHeader, args.Term)
	} else if len(args.Entries) > 0 {
		t.took.Store(id, min(time.Since(began), t.env.Timing.Answer))
	}
	return err
}

// sendAgain finds out what has become of a message that the follower was too busy to answer. It asks for the
// last entry, and repeats the entries only if that is missing: raft would read each from its log again.
func (t *Transport) sendAgain(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	// The follower takes a message for proof that its table was current when the message arrived.
	// Only a follower that has withinMatch answers errBusy.
	again := *args
	if commit := t.raft.CommitIndex(); t.term() == args.Term {
		again.LeaderCommitIndex = commit
	}
	if n := len(args.Entries); n > 0 {
		question := again
		question.PrevLogEntry, question.PrevLogTerm, question.Entries = args.Entries[n-1].Index, args.Entries[n-1].Term, nil
		if err := t.send(id, args, &question, resp); err != nil || resp.Success {
			return err
		}
	}
	return t.send(id, args, &again, resp)
}

// AppendTime returns how long a follower took for the last entries, Timing.Answer at most.
func (t *Transport) AppendTime(id raft.ServerID) time.Duration {
	stored, _ := t.took.Load(id)
	took, _ := stored.(time.Duration)
	return took
}

// send sends one message on behalf of args. It takes the time before it sends. An answer counts only if this
// node has not begun a later term meanwhile. Entries that are not on this node's disk are not
// reported as committed.
func (t *Transport) send(id raft.ServerID, args, message *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	// Shutdown waits for the entries in progress. If they cannot be committed, the lease must run out.
	if t.env.Running.Err() != nil && len(args.Entries) == 0 {
		return env.ErrShuttingDown
	}
	request := *message
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.config.Log.Durable())
	sent := t.env.Clock()
	if err := t.Transport.AppendEntries(id, raft.ServerAddress(id), &request, resp); err != nil {
		return err
	}
	if resp.Success && resp.Term == args.Term && t.term() == args.Term {
		t.config.Accepted(args, id, sent)
	}
	return nil
}

// fill adds the entries to raft's own request that have not fitted. Raft reads from the request how far the
// follower has come. A follower writes one message with one fsync, so with raft's 1024 entries at most a slow
// one could never keep up with a fast leader.
func (t *Transport) fill(args *raft.AppendEntriesRequest) {
	if len(args.Entries) == 0 {
		return
	}
	entries, size, last := args.Entries, bytesOf(args.Entries), t.raft.LastIndex()
	for size < maxSentBytes && len(entries) < maxSentEntries && entries[len(entries)-1].Index < last {
		next := new(raft.Log)
		if t.config.Entries.GetLog(entries[len(entries)-1].Index+1, next) != nil {
			break
		}
		entries, size = append(entries, next), size+len(next.Data)
	}
	if t.term() == args.Term { // otherwise they may be entries of another leader
		args.Entries = entries
	}
}

func bytesOf(entries []*raft.Log) (size int) {
	for _, entry := range entries {
		size += len(entry.Data)
	}
	return size
}

// awaitFollower returns when a follower that has failed answers a heartbeat. Raft doubles its pause
// with each failure, up to 10 s, and would sleep through the follower's return.
func (t *Transport) awaitFollower(id raft.ServerID, header raft.RPCHeader, term uint64) {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
	for pause := time.Duration(0); t.pauseWhileLeading(id, term, pause); pause = t.env.Timing.Heartbeat / 10 {
		if t.send(id, heartbeat, heartbeat, new(raft.AppendEntriesResponse)) == nil {
			return
		}
	}
}

// pauseWhileLeading waits, and then reports whether this node still leads in term and id is a member.
func (t *Transport) pauseWhileLeading(id raft.ServerID, term uint64, pause time.Duration) bool {
	<-t.ready
	chans.Sleep(t.env.Running, pause)
	isMember := slices.ContainsFunc(t.raft.GetConfiguration().Configuration().Servers,
		func(s raft.Server) bool { return s.ID == id })
	return isMember && t.env.Running.Err() == nil && t.term() == term && t.raft.State() == raft.Leader
}

// InstallSnapshot implements raft.Transport. After a failure it returns when the follower answers again.
func (t *Transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, args *raft.InstallSnapshotRequest,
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
	case <-t.env.Running.Done():
		return env.ErrShuttingDown
	}
}

// RequestVote implements raft.Transport. This node writes its own vote while the voter writes its.
// Raft has counted the own vote already, so it gets no other before that is on disk.
func (t *Transport) RequestVote(id raft.ServerID, addr raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse,
) error {
	<-t.ready
	answered := t.campaigner.Asking(id, args.Term)
	// Raft asks some voters before it votes for itself. Its next turn comes after that.
	if err := t.Ping(t.env.Running); err != nil {
		answered(false)
		return err
	}
	t.config.Votes.Saved()
	for {
		err := t.Transport.RequestVote(id, addr, args, resp)
		if err == nil {
			defer answered(!resp.Granted)
			if resp.Granted {
				t.keepVoter(id, args)
			}
			return t.config.Votes.Saved().Wait()
		}
		if !isBusy(err) { // the campaign does not wait for this voter, but may last for another one
			answered(false)
			chans.Sleep(t.env.Running, t.env.Timing.Heartbeat/10)
		}
		if t.env.Running.Err() != nil || !t.campaigner.IsStanding(args.Term) {
			answered(false)
			return err
		}
	}
}

// keepVoter repeats a granted request while a slow disk writes this node's own vote, so that the voter does
// not give up the election. A disk that takes longer than it used to may hang, and keeps nobody waiting.
func (t *Transport) keepVoter(id raft.ServerID, args *raft.RequestVoteRequest) {
	until := time.Now().Add(min(env.MostSyncs*t.config.Disk.Figures().Sync, t.env.Timing.Answer))
	for saved := t.config.Votes.Saved(); time.Until(until) > t.env.Timing.Heartbeat/2; {
		select {
		case <-saved.Done():
			return
		case <-time.After(t.env.Timing.Heartbeat / 2):
			_ = t.Transport.RequestVote(id, raft.ServerAddress(id), args, new(raft.RequestVoteResponse))
		}
	}
}

// RequestPreVote implements raft.WithPreVote. The campaigner asks the voters in raft's place.
func (t *Transport) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse,
) error {
	<-t.ready
	*resp = raft.RequestPreVoteResponse{Term: args.Term, Granted: t.campaigner.AwaitPoll(t.env.Running, args)}
	return nil
}

// AppendEntriesPipeline returns an error, so that raft uses AppendEntries alone.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// SetHeartbeatHandler does nothing. Raft's handler changes raft's state beside its main loop, which can
// make logs diverge (hashicorp/raft#695).
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// Header returns the header of a message from this node.
func (t *Transport) Header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.env.ID), Addr: []byte(t.env.ID)}
}

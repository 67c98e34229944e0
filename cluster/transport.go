package cluster

import (
	"slices"
	"sync"
	"time"

	"lockd/cluster/parallelwrite"
	"lockd/cluster/quiesce"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// transport is raft's transport. It reports each AppendEntries that a member accepted,
// and each that arrives here. Raft sees no message that could end it. The transport offers
// no pipelining, in which a follower may get stuck. Heartbeats go through raft's main loop
// like all other messages: a node whose main loop hangs must not seem healthy.
type transport struct {
	raft.Transport
	prevote raft.WithPreVote
	log     *parallelwrite.Log
	pacer   *quiesce.Pacer
	now     func() time.Time
	// check returns an error if raft must not see a message of another node.
	check func(message any) error
	// voters returns the voters in raft's latest configuration.
	voters func() []raft.ServerID
	logger hclog.Logger
	// accepted and heard must not block.
	accepted func(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time)
	heard    func(term, commit uint64, now time.Time)

	consumer chan raft.RPC
	stop     chan struct{}
	listener sync.WaitGroup
}

// open begins to pass on the messages of the other nodes. Raft must be running.
func (t *transport) open() { t.listener.Go(t.listen) }

// close ends the goroutine that listens; the inner transport stays open.
func (t *transport) close() {
	close(t.stop)
	t.listener.Wait()
}

// Consumer returns the messages of the other nodes.
func (t *transport) Consumer() <-chan raft.RPC { return t.consumer }

func (t *transport) listen() {
	var logged time.Time
	for {
		select {
		case rpc := <-t.Transport.Consumer():
			if err := t.check(rpc.Command); err != nil {
				rpc.Respond(nil, err)
				if now := t.now(); now.Sub(logged) >= refusalsLogged {
					t.logger.Error("refused a message of another node", "error", err)
					logged = now
				}
				continue
			}
			if entries, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
				t.heard(entries.Term, entries.LeaderCommitIndex, t.now())
			}
			rpc.Command = t.withKnownCandidate(rpc.Command)
			select {
			case t.consumer <- rpc:
			case <-t.stop:
				return
			}
		case <-t.stop:
			return
		}
	}
}

// withKnownCandidate makes raft consider a candidate that is no voter in this node's configuration.
// Raft refuses those, so a node that has missed a change of members could block every election.
// A node must vote without consulting its configuration (Raft dissertation, §4.1).
//
// Raft uses the id in a request for that check alone. It records the vote under the address, which
// stays the candidate's. Other messages are returned as they are.
func (t *transport) withKnownCandidate(message any) any {
	switch r := message.(type) {
	case *raft.RequestVoteRequest:
		if voter, needed := t.standIn(r.ID); needed {
			known := *r
			known.ID = voter
			return &known
		}
	case *raft.RequestPreVoteRequest:
		if voter, needed := t.standIn(r.ID); needed {
			known := *r
			known.ID = voter
			return &known
		}
	}
	return message
}

// standIn returns the id of any voter if raft would refuse the candidate's.
func (t *transport) standIn(candidate []byte) (voter []byte, needed bool) {
	voters := t.voters()
	if len(voters) == 0 || slices.Contains(voters, raft.ServerID(candidate)) {
		return nil, false
	}
	return []byte(voters[0]), true
}

// AppendEntries takes the time before it sends. An answer counts only if this node has
// not begun a later term meanwhile. Entries that are not on this node's disk are not
// reported as committed.
func (t *transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.log.Lead(args.Term)
	t.pacer.Wait(id, args)
	request := *args
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.log.Durable())
	sent := t.now()
	err := t.Transport.AppendEntries(id, addr, &request, resp)
	t.pacer.Done(id, args, err == nil && resp.Success)
	if err != nil {
		return err
	}
	if resp.Success && resp.Term == args.Term && t.log.Leads(args.Term) {
		t.accepted(args, id, sent)
	}
	return nil
}

// RequestPreVote implements raft.WithPreVote.
func (t *transport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.prevote.RequestPreVote(id, addr, args, resp)
}

// AppendEntriesPipeline returns an error, so that raft uses AppendEntries alone.
func (t *transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// SetHeartbeatHandler does nothing.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

package cluster

import (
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
	check  func(message any) error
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

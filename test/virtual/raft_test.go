package virtual

import (
	"bytes"
	"io"
	"time"

	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// raftTransport is raft's transport for one process.
type raftTransport struct {
	port     *port
	consumer chan raft.RPC
}

func newRaftTransport(p *port) *raftTransport {
	return &raftTransport{port: p, consumer: make(chan raft.RPC)}
}

func (t *raftTransport) Consumer() <-chan raft.RPC                 { return t.consumer }
func (t *raftTransport) LocalAddr() raft.ServerAddress             { return raft.ServerAddress(t.port.id) }
func (t *raftTransport) SetHeartbeatHandler(func(raft.RPC))        {}
func (t *raftTransport) DecodePeer(addr []byte) raft.ServerAddress { return raft.ServerAddress(addr) }
func (t *raftTransport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte {
	return []byte(addr)
}

func (t *raftTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t *raftTransport) AppendEntries(_ raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	sent := *args
	return call(t, to, &sent, nil, resp)
}

func (t *raftTransport) RequestVote(_ raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	sent := *args
	return call(t, to, &sent, nil, resp)
}

func (t *raftTransport) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	sent := *args
	return call(t, to, &sent, nil, resp)
}

func (t *raftTransport) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	sent := *args
	return call(t, to, &sent, nil, resp)
}

func (t *raftTransport) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, from io.Reader) error {
	content, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	sent := *args
	return call(t, to, &sent, bytes.NewReader(content), resp)
}

// call sends one message and returns its answer. A message that takes longer than the
// sender waits still arrives.
func call[R any](t *raftTransport, to raft.ServerAddress, command any, reader io.Reader, resp *R) error {
	w := t.port.network
	limit := w.scale * rpcLimit
	over := make(chan struct{})
	timer := time.AfterFunc(limit, func() { close(over) })
	defer timer.Stop()
	answers := make(chan raft.RPCResponse, 1)
	delay, lost := w.nextDelay()
	if delay < limit {
		time.Sleep(delay)
		if !lost && !t.hand(string(to), raft.RPC{Command: command, Reader: reader, RespChan: answers}, over) {
			return errRefused
		}
	} else if !lost {
		time.AfterFunc(delay, func() {
			t.hand(string(to), raft.RPC{Command: command, Reader: reader, RespChan: answers}, t.port.dead)
		})
	}
	var answer raft.RPCResponse
	select {
	case answer = <-answers:
	case <-over:
		return errSilence
	case <-t.port.dead:
		return errSilence
	}
	if delay, lost = w.nextDelay(); lost || w.isCut(memberid.Name(string(to)), t.port.name) {
		delay = limit
	}
	delay += w.answerDelay(memberid.Name(string(to)), t.port.name)
	select {
	case <-over:
		return errSilence
	case <-t.port.dead:
		return errSilence
	case <-time.After(delay):
	}
	if answer.Error != nil {
		return answer.Error
	}
	*resp = *answer.Response.(*R)
	return nil
}

// block keeps raft's main loop busy: it sends a message of an old term and does not
// take the answer.
func (t *raftTransport) block(long time.Duration) {
	answer := make(chan raft.RPCResponse)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.port.id)}
	old := &raft.AppendEntriesRequest{RPCHeader: header}
	over := time.After(long)
	select {
	case t.consumer <- raft.RPC{Command: old, RespChan: answer}:
	case <-t.port.dead:
		return
	}
	select {
	case <-over:
	case <-t.port.dead:
	}
	select {
	case <-answer:
	case <-time.After(shutdownLimit):
	}
}

// hand delivers the message to the other node. It returns false if that node is down.
func (t *raftTransport) hand(to string, rpc raft.RPC, over <-chan struct{}) bool {
	if t.port.isDead() || t.port.network.isCut(t.port.name, memberid.Name(to)) {
		return true
	}
	other := t.port.network.member(to)
	if other == nil {
		return false
	}
	other.recordReceived(rpc.Command)
	select {
	case other.raft.consumer <- rpc:
	case <-over:
	case <-other.dead:
	case <-t.port.dead:
	}
	return true
}

// recordReceived records a message that the node is about to get.
func (p *port) recordReceived(command any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inbox[p.received%len(p.inbox)] = command
	p.received++
}

// invalidateInbox invalidates the messages that a dead node has not handled. Its store
// hangs on every vote after a failed write, and then the bubble could never end. The write
// races with the dead node's reads on purpose: that node can neither send nor store any more.
//
//go:norace
func (p *port) invalidateInbox() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, command := range p.inbox {
		switch c := command.(type) {
		case *raft.AppendEntriesRequest:
			c.Term = 0
		case *raft.RequestVoteRequest:
			c.Term = 0
		case *raft.InstallSnapshotRequest:
			c.Term = 0
		}
	}
}

package virtual

import (
	"bytes"
	"io"
	"strings"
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

func (t *raftTransport) Consumer() <-chan raft.RPC          { return t.consumer }
func (t *raftTransport) LocalAddr() raft.ServerAddress      { return raft.ServerAddress(t.port.id) }
func (t *raftTransport) SetHeartbeatHandler(func(raft.RPC)) {}
func (t *raftTransport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte {
	return []byte(addr)
}

func (t *raftTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t *raftTransport) AppendEntries(_ raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.port.network.elections.observe(t.port.name, args.Term)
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
	over, stop := closeAfter(limit)
	defer stop()
	answers := make(chan raft.RPCResponse, 1)
	delay, lost := w.nextDelay()
	switch command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		lost = lost || w.isMuted(t.port.name)
	}
	delay += w.pauseLeft(t.port.name, memberid.Name(string(to)))
	if later, isDoubled := w.nextCopy(); isDoubled && reader == nil {
		time.AfterFunc(delay+later, func() {
			t.hand(string(to), raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)}, t.port.dead)
		})
	}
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
	other := w.member(string(to))
	if reader != nil && other != nil && !lost && delay < limit {
		answer = t.awaitInstall(other, answers)
		if answer.Response == nil && answer.Error == nil {
			return errSilence
		}
		answers <- answer
		over, stop = closeAfter(limit)
		defer stop()
	}
	select {
	case answer = <-answers:
	case <-over:
		return errSilence
	case <-t.port.dead:
		return errSilence
	}
	// What is left of a crashed process goes on, with a disk that forgets. Its answers must not count.
	if delay, lost = w.nextDelay(); lost || other == nil || other.isDead() ||
		w.isCut(memberid.Name(string(to)), t.port.name) {
		delay = limit
	}
	delay += w.answerDelay(memberid.Name(string(to)), t.port.name) + w.pauseLeft(t.port.name, memberid.Name(string(to)))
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

func closeAfter(d time.Duration) (over chan struct{}, stop func() bool) {
	over = make(chan struct{})
	return over, time.AfterFunc(d, func() { close(over) }).Stop
}

// awaitInstall waits for the answer to a snapshot while the receiver lives and is in reach. Otherwise
// it returns no answer.
func (t *raftTransport) awaitInstall(other *port, answers <-chan raft.RPCResponse) raft.RPCResponse {
	w := t.port.network
	for began := time.Now(); time.Since(began) < snapshotLimit; {
		wasCut := w.isCut(t.port.name, other.name) || w.isCut(other.name, t.port.name) || w.isWalled(other.name)
		select {
		case answer := <-answers:
			return answer
		case <-time.After(w.scale * silenceNoticed):
		}
		if wasCut || other.isDead() || t.port.isDead() {
			break
		}
	}
	return raft.RPCResponse{}
}

// blockAddress begins an address that takes DecodePeer as long as the rest says.
const blockAddress = "block for "

func (t *raftTransport) DecodePeer(addr []byte) raft.ServerAddress {
	if text, blocks := strings.CutPrefix(string(addr), blockAddress); blocks {
		long, _ := time.ParseDuration(text)
		select {
		case <-time.After(long):
		case <-t.port.dead:
		}
	}
	return raft.ServerAddress(addr)
}

// block keeps raft's main loop busy, which decodes the address of a candidate even in an old term.
func (t *raftTransport) block(long time.Duration) {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.port.id),
		Addr: []byte(blockAddress + long.String())}
	select {
	case t.consumer <- raft.RPC{Command: &raft.RequestVoteRequest{RPCHeader: header},
		RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.port.dead:
	}
}

// hand delivers the message to the other node. It returns false if that node is down.
func (t *raftTransport) hand(to string, rpc raft.RPC, over <-chan struct{}) bool {
	if w, name := t.port.network, memberid.Name(to); t.port.isDead() || w.isCut(t.port.name, name) || w.isWalled(name) {
		return true
	}
	other := t.port.network.member(to)
	if other == nil {
		return false
	}
	select {
	case other.raft.consumer <- rpc:
	case <-over:
	case <-other.dead:
	case <-t.port.dead:
	}
	return true
}

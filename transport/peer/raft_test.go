package peer

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/internal/limiter"

	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

var _ raft.WithClose = (*raft.NetworkTransport)(nil)

// answerRPCs answers each RPC of the node until the test ends. The returned function
// counts them.
func answerRPCs(t testing.TB, p *Peer, response any) (count func() int) {
	t.Helper()
	var n atomic.Int64
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case rpc := <-p.RaftTransport().Consumer():
				n.Add(1)
				rpc.Respond(response, nil)
			case <-stop:
				return
			}
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
	return func() int { return int(n.Load()) }
}

// appendEntries sends one batch of entries and expects success in the term.
func appendEntries(t testing.TB, from, to *Peer, term uint64) {
	t.Helper()
	var response raft.AppendEntriesResponse
	err := from.RaftTransport().AppendEntries("n2", raft.ServerAddress(at(from, to.Addr())), &raft.AppendEntriesRequest{
		Term: term, Entries: []*raft.Log{{Index: 1, Term: term, Data: []byte("entry")}},
	}, &response)
	if err != nil {
		t.Fatal(err)
	}
	if !response.Success || response.Term != term {
		t.Fatalf("got %+v", response)
	}
}

func TestAppendEntriesGoesThere(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	answered := make(chan *raft.AppendEntriesRequest, 1)
	go func() {
		rpc := <-to.RaftTransport().Consumer()
		rpc.Respond(&raft.AppendEntriesResponse{Term: 7, Success: true}, nil)
		answered <- rpc.Command.(*raft.AppendEntriesRequest)
	}()
	appendEntries(t, from, to, 7)
	request := receive(t, answered, "the request")
	if len(request.Entries) != 1 || string(request.Entries[0].Data) != "entry" {
		t.Fatalf("got %+v", request)
	}
}

func TestTransportDoesNotPipeline(t *testing.T) {
	p := listen(t, nil)
	_, err := p.RaftTransport().AppendEntriesPipeline("n2", "127.0.0.1:1")
	if !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Fatalf("got %v", err)
	}
}

func TestRaftKnowsMembersByTheirIDs(t *testing.T) {
	p := listen(t, nil)
	if got := p.RaftTransport().LocalAddr(); string(got) != p.config.ID {
		t.Fatalf("got %q", got)
	}
}

func TestSnapshotArrivesWhole(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	snapshot := bytes.Repeat([]byte("0123456789abcdef"), 1<<18)
	arrived := make(chan []byte, 1)
	go func() {
		rpc := <-to.RaftTransport().Consumer()
		b, err := io.ReadAll(rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{Success: err == nil}, err)
		arrived <- b
	}()
	var response raft.InstallSnapshotResponse
	err := from.RaftTransport().InstallSnapshot("n2", raft.ServerAddress(at(from, to.Addr())),
		&raft.InstallSnapshotRequest{Size: int64(len(snapshot))}, &response, bytes.NewReader(snapshot))
	if err != nil || !response.Success {
		t.Fatalf("got %+v, %v", response, err)
	}
	if !bytes.Equal(receive(t, arrived, "the snapshot"), snapshot) {
		t.Fatal("the snapshot differs")
	}
}

// Raft reads a snapshot on its main goroutine, so a stalled snapshot would block it.
func TestSnapshotThatStallsIsGivenUp(t *testing.T) {
	to := listen(t, func(c *Config) { c.RPCTimeout = 100 * time.Millisecond })
	from := listen(t, nil)
	stall, first := make(chan struct{}), make(chan struct{})
	sent := make(chan error, 1)
	go func() {
		source := io.MultiReader(bytes.NewReader(make([]byte, 1<<20)), waitingReader{stall})
		sent <- from.RaftTransport().InstallSnapshot("n2", raft.ServerAddress(at(from, to.Addr())),
			&raft.InstallSnapshotRequest{Size: 2 << 20}, &raft.InstallSnapshotResponse{}, source)
	}()
	read := make(chan error, 1)
	go func() {
		rpc := <-to.RaftTransport().Consumer()
		close(first)
		n, err := io.Copy(io.Discard, rpc.Reader)
		if err == nil && n == 2<<20 {
			err = errors.New("the whole snapshot arrived")
		}
		rpc.Respond(&raft.InstallSnapshotResponse{}, err)
		read <- err
	}()
	receive(t, first, "the beginning")
	if err := receive(t, read, "the end of the stall"); !isTimeout(err) {
		t.Fatalf("got %v, want a timeout", err)
	}
	close(stall)
	if err := receive(t, sent, "the sender's error"); err == nil {
		t.Fatal("the sender believes in success")
	}
}

// Each byte comes in time, but the snapshot would block raft's main goroutine for ever.
func TestASnapshotThatTricklesIsGivenUp(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		in, out := net.Pipe()
		var trickling sync.WaitGroup
		defer trickling.Wait()
		trickling.Go(func() {
			for b := []byte{rpcInstallSnapshot}; ; b = []byte{0} {
				if _, err := out.Write(b); err != nil {
					return
				}
				time.Sleep(900 * time.Millisecond)
			}
		})
		c := &raftConn{Conn: in, timeout: time.Second, closed: func() {}}
		began := time.Now()
		_, err := io.Copy(io.Discard, c)
		if took := time.Since(began); !isTimeout(err) || took > 3*time.Second {
			t.Errorf("%v after %v", err, took)
		}
		_ = c.Close()
	})
}

// sendTo returns the accepting end of a connection on which begin and then that many zeros
// arrive.
func sendTo(t *testing.T, large *limiter.Limiter, begin []byte, zeros int) *raftConn {
	in, out := net.Pipe()
	var sending sync.WaitGroup
	sending.Go(func() {
		defer out.Close()
		_, err := out.Write(begin)
		for left := zeros; left > 0 && err == nil; left -= 1 << 16 {
			_, err = out.Write(make([]byte, min(left, 1<<16)))
		}
	})
	c := &raftConn{Conn: in, timeout: testTimeout, large: large, closed: func() {}}
	t.Cleanup(func() { _ = c.Close(); sending.Wait() })
	return c
}

func TestAMessageOfRaftIsWorthItsMemory(t *testing.T) {
	huge := "\xff\xff\xff\xff"
	for _, c := range []struct {
		name, begin string
		most        int // bytes that may reach raft's transport
	}{
		{"a large entry", "\x00\x81\xa4Data\xc6\x00\x7f\xff\x00", maxRPCBytes},
		{"two large entries", "\x00\x82\xa4Data\xc6\x00\x7f\xff\x00", maxRPCBytes},
		{"text of 4 GiB", "\x00\x81\xa4Addr\xdb" + huge, 0},
		{"4 billion entries", "\x00\x81\xa7Entries\xdd" + huge, 0},
		{"4 billion fields", "\x00\xdf" + huge, 0},
		{"many small values", "\x00" + strings.Repeat("\x91", 2*maxRPCValues), maxRPCValues},
		{"two messages", "\x00\x80\x00\x80", 0},
		{"a large description", "\x02\x81\xadConfiguration\xc6\x00\x7f\xff\x00", maxDescriptionBytes},
		{"a snapshot", "\x02\x81\xa4Size\xce" + huge, 2 * maxRPCBytes},
	} {
		n, err := io.Copy(io.Discard, sendTo(t, limiter.New(1, 1), []byte(c.begin), maxRPCBytes+1<<20))
		if int(n) > c.most || (err == nil) != (c.most > maxRPCBytes) || isTimeout(err) {
			t.Errorf("%s: %d bytes, %v", c.name, n, err)
		}
	}
}

func TestTheLargestMessageOfRaftArrives(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	answerRPCs(t, to, &raft.AppendEntriesResponse{Success: true})
	request := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ID: []byte("n1"), Addr: []byte("host:1")}, Term: math.MaxUint64, LeaderCommitIndex: math.MaxUint64,
	}
	for i := range uint64(64) {
		request.Entries = append(request.Entries, &raft.Log{
			Index: math.MaxUint64 - i, Term: math.MaxUint64, Data: make([]byte, 100<<10), Extensions: []byte("more"), AppendedAt: time.Now(),
		})
	}
	if err := from.RaftTransport().AppendEntries("n2", raft.ServerAddress(at(from, to.Addr())), request, new(raft.AppendEntriesResponse)); err != nil {
		t.Error(err)
	}
}

func TestFewLargeMessagesOfRaftArriveAtTheSameTime(t *testing.T) {
	large := limiter.New(1, 1)
	begin := []byte("\x00\x81\xa4Data\xc6\x00\x7f\xff\x00")
	first := sendTo(t, large, begin, 2*largeRPCBytes)
	if _, err := io.CopyN(io.Discard, first, largeRPCBytes+1); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, sendTo(t, large, begin, 2*largeRPCBytes)); !errors.Is(err, ErrQueueFull) {
		t.Errorf("the second: %v", err)
	}
	if _, err := io.Copy(io.Discard, sendTo(t, large, begin, largeRPCBytes/2)); err != nil {
		t.Errorf("a small one: %v", err)
	}
	_ = first.Close()
	if _, err := io.Copy(io.Discard, sendTo(t, large, begin, 2*largeRPCBytes)); err != nil {
		t.Errorf("after the first: %v", err)
	}
}

// waitingReader blocks until over is closed.
type waitingReader struct{ over chan struct{} }

func (r waitingReader) Read([]byte) (int, error) { <-r.over; return 0, io.EOF }

// Idle connections to the earlier process must not cost votes.
func TestAVoteSurvivesTheRestartOfAPeer(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	addr, id := to.Addr(), at(from, to.Addr())
	fillPool(t, from, to)
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	again := listen(t, func(config *Config) { config.Addr, config.ID = addr, id })
	answerRPCs(t, again, &raft.RequestVoteResponse{Granted: true})
	vote := new(raft.RequestVoteResponse)
	if err := from.RaftTransport().RequestVote("n2", raft.ServerAddress(id), &raft.RequestVoteRequest{}, vote); err != nil || !vote.Granted {
		t.Fatalf("got %+v, %v", vote, err)
	}
}

// fillPool makes maxRaftPool RPCs at once, so that the transport keeps as many idle
// connections.
func fillPool(t *testing.T, from, to *Peer) {
	t.Helper()
	var calls sync.WaitGroup
	for range maxRaftPool {
		calls.Go(func() { appendEntries(t, from, to, 1) })
	}
	var waiting []raft.RPC
	for range maxRaftPool {
		waiting = append(waiting, receive(t, to.RaftTransport().Consumer(), "an RPC"))
	}
	for _, rpc := range waiting {
		rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil)
	}
	calls.Wait()
}

func TestRPCsReuseOneConnection(t *testing.T) {
	from, to := listen(t, of("")), listen(t, of("")) // nodes without a cluster do not greet each other
	answerRPCs(t, to, &raft.AppendEntriesResponse{Term: 1, Success: true})
	for range 20 {
		appendEntries(t, from, to, 1)
	}
	open := func() int {
		free := maxAcceptedFrom
		for !to.accepted.TryAcquire("127.0.0.1", free) {
			free--
		}
		to.accepted.Release("127.0.0.1", free)
		return maxAcceptedFrom - free
	}
	for deadline := time.Now().Add(testTimeout); open() != 1; runtime.Gosched() { // greetings end soon
		if time.Now().After(deadline) {
			t.Fatalf("%d connections were opened for RPCs one after the other", open())
		}
	}
}

func TestCloseDoesNotWaitForRPCs(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	failed := make(chan error, 1)
	go func() {
		failed <- from.RaftTransport().AppendEntries("n2", raft.ServerAddress(at(from, to.Addr())),
			&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{})
	}()
	receive(t, to.RaftTransport().Consumer(), "the RPC") // and never answered
	began := time.Now()
	if err := to.Close(); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > to.config.RPCTimeout/2 {
		t.Fatalf("Close took %v", took)
	}
	if err := receive(t, failed, "the RPC's error"); err == nil {
		t.Fatal("an RPC nobody answered succeeded")
	}
}

func TestLinksOutliveTheRaftTransport(t *testing.T) {
	server, client := serve(t, echo, nil), listen(t, nil)
	for _, p := range []*Peer{server, client} {
		if err := p.RaftTransport().(raft.WithClose).Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := ask(t, client, server.Addr(), "status"); got != "status" {
		t.Fatalf("got %q", got)
	}
}

package peer

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/internal/clusterkey"
	"lockd/internal/limiter"
	"lockd/test/real"
	"lockd/transport/peer/addressbook"

	"github.com/hashicorp/raft"
)

// elapse waits for a time that the test is about, such as that of a slow link.
func elapse(d time.Duration) { <-time.After(d) }

func TestAMemberIsGreetedOverALongLinkWithTheDefaults(t *testing.T) {
	const roundTrip = 300 * time.Millisecond
	to := listen(t, nil)
	from := listen(t, func(c *Config) { c.ClusterID, c.DialTimeout = "", 0 })
	x := real.StartProxy(t, to.Addr())
	x.Delay(roundTrip/2, 0)
	if _, err := from.Greet(t.Context(), x.Addr()); err != nil {
		t.Error(err)
	}
}

func TestANewcomerWaitsForAMemberThatCatchesUpSlowly(t *testing.T) {
	t.Parallel()
	server := listen(t, func(c *Config) {
		c.Membership = checkingJoins{check: func(uint64) string { elapse(acceptTimeout * 5 / 4); return "" }}
	})
	token, err := clusterkey.ParseToken(keys().Invite(fakeID, time.Now().Add(time.Hour)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := RedeemToken(t.Context(), server.Addr(), token, 7, 1); err != nil {
		t.Error(err)
	}
}

func TestAnAddressFromAGreetingIsSaved(t *testing.T) {
	path := filepath.Join(t.TempDir(), "addresses")
	open := func(id string) *addressbook.Book {
		book, err := addressbook.Open(path, id, "")
		if err != nil {
			t.Fatal(err)
		}
		return book
	}
	p := listen(t, func(c *Config) { c.Book = open(c.ID) })
	address, _ := acceptLinks(t)
	announce(t, p, addressbook.Entry{ID: fakeID, Address: address, Change: 1})
	_ = p.Close()
	if got := open(p.config.ID).Address(fakeID); got != address {
		t.Errorf("the file has %q, want %s", got, address)
	}
}

func TestTheEndOfAMeetingInterruptsADial(t *testing.T) {
	a, b := twoThatMet(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	a.config.Checker.Met(b.config.ID).Conn().(*memberConn).address = silent.Addr().String()
	failed := make(chan error, 1)
	go func() {
		_, err := a.Send(b.config.ID, 1, nil, func([]byte, bool, error) {})
		failed <- err
	}()
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = b.Close()
	if err := receive(t, failed, "the end of the dial"); !errors.Is(err, ErrNotMet) {
		t.Errorf("got %v", err)
	}
}

func TestTheDeadlineOfAnRPCDependsOnTheMessage(t *testing.T) {
	for name, c := range map[string]struct {
		first       byte
		size        int
		least, most time.Duration
	}{
		"a heartbeat":     {0, 100, 2 * time.Second, 2010 * time.Millisecond},
		"4 MB of entries": {0, 4 << 20, 30 * time.Second, 35 * time.Second},
		"a snapshot":      {rpcInstallSnapshot, 100, snapshotPatience, snapshotPatience},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			conn := &dialledConn{Conn: near, timeout: DefaultConfig().RPCTimeout}
			for range 2 { // the second RPC inherits nothing
				began := time.Now()
				_ = conn.SetDeadline(began)
				_, err := conn.Write(bytes.Repeat([]byte{c.first}, c.size))
				if err == nil {
					_, err = conn.Read(make([]byte, 1))
				}
				if took := time.Since(began); !isTimeout(err) || took < c.least || took > c.most {
					t.Errorf("%s: %v after %v", name, err, took)
				}
			}
		})
	}
}

// installSnapshot sends a small snapshot and delivers the result.
func installSnapshot(from, to *Peer) <-chan error {
	sent := make(chan error, 1)
	go func() {
		sent <- from.RaftTransport().InstallSnapshot("n2", raft.ServerAddress(at(from, to.Addr())),
			&raft.InstallSnapshotRequest{Size: 1}, new(raft.InstallSnapshotResponse), bytes.NewReader([]byte{1}))
	}()
	return sent
}

func TestTheSenderOfASnapshotWaitsForALateResponse(t *testing.T) {
	from, to := listen(t, func(c *Config) { c.RPCTimeout = 20 * time.Millisecond }), listen(t, nil)
	sent := installSnapshot(from, to)
	rpc := receive(t, to.RaftTransport().Consumer(), "the snapshot")
	elapse(10 * from.config.RPCTimeout)
	rpc.Respond(&raft.InstallSnapshotResponse{Success: true}, nil)
	if err := receive(t, sent, "the response"); err != nil {
		t.Error(err)
	}
}

func TestTheSenderOfASnapshotStopsWaiting(t *testing.T) {
	for name, stop := range map[string]func(from *Peer){
		"when the meeting ends":        func(from *Peer) { from.config.Checker.Close() },
		"when its transport is closed": func(from *Peer) { _ = from.transport.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			from, to := twoThatMet(t)
			sent := installSnapshot(from, to)
			receive(t, to.RaftTransport().Consumer(), "the snapshot")
			stop(from)
			if err := receive(t, sent, "the error"); err == nil {
				t.Error("the sender believes in success")
			}
		})
	}
}

func TestAppendEntriesSurvivesClosedIdleConnections(t *testing.T) {
	for _, closer := range []string{"the sender", "the receiver"} {
		for _, size := range []int{1, 1 << 20} { // the codec itself writes the larger one
			from, to := listen(t, nil), listen(t, nil)
			fillPool(t, from, to)
			p := map[string]*Peer{"the sender": from, "the receiver": to}[closer]
			p.mu.Lock()
			for conn := range p.conns {
				_ = conn.NetConn().Close()
			}
			p.mu.Unlock()
			answerRPCs(t, to, &raft.AppendEntriesResponse{Success: true})
			request := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Data: make([]byte, size)}}}
			target := raft.ServerAddress(to.config.ID)
			err := from.RaftTransport().AppendEntries("n2", target, request, new(raft.AppendEntriesResponse))
			if err != nil {
				t.Errorf("closed by %s, %d bytes: %v", closer, size, err)
			}
		}
	}
}

func TestAMessageWith8192EntriesArrives(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	answerRPCs(t, to, &raft.AppendEntriesResponse{Success: true})
	request := new(raft.AppendEntriesRequest)
	for i := range uint64(8192) {
		request.Entries = append(request.Entries, &raft.Log{Index: i, Data: make([]byte, 100), AppendedAt: time.Now()})
	}
	target := raft.ServerAddress(at(from, to.Addr()))
	if err := from.RaftTransport().AppendEntries("n2", target, request, new(raft.AppendEntriesResponse)); err != nil {
		t.Error(err)
	}
}

func TestAMessageWithManyValuesCountsAsLarge(t *testing.T) {
	noRoom := limiter.New(0, 0)
	_, err := io.Copy(io.Discard, sendTo(t, noRoom, []byte("\x00\x81\xa7Entries\xdc\x20\x00"), 0x2000))
	if !errors.Is(err, ErrQueueFull) {
		t.Errorf("got %v", err)
	}
}

// The sender's pings wait behind the request.
func TestARequestThatArrivesSlowlyIsAnsweredWithPongs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		timeout := DefaultConfig().PingTimeout
		link := &linkConn{conn: far, timeout: timeout, wake: make(chan struct{}, 1)}
		link.ctx, link.end = context.WithCancelCause(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer near.Close()
		running.Go(func() { _ = newServerConn(link, echo).run() })
		running.Go(func() {
			for _, b := range appendFrame(nil, frame{typ: frameRequest, id: 1, payload: make([]byte, 50)}) {
				time.Sleep(300 * time.Millisecond)
				_, _ = near.Write([]byte{b})
			}
		})
		for frames := bufio.NewReader(near); ; {
			_ = near.SetReadDeadline(time.Now().Add(timeout))
			f, err := readFrame(frames, MaxAnswerBytes)
			if err != nil {
				t.Fatal(err)
			}
			if f.typ == frameFinal {
				return
			}
		}
	})
}

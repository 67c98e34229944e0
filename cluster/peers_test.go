package cluster

import (
	"bytes"
	"errors"
	"math"
	"testing"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/proposer"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// ask has the node serve one request of another node and returns the first answer.
func ask(t *testing.T, n *Node, kind byte, payload []byte) []byte {
	t.Helper()
	answers := make(chan []byte, 1)
	n.Serve(t.Context(), kind, payload, func(payload []byte, _ bool) {
		select {
		case answers <- payload:
		default:
		}
	})
	select {
	case answer := <-answers:
		return answer
	case <-time.After(10 * time.Second):
		t.Fatalf("no answer to kind %d", kind)
		return nil
	}
}

func batchOf(commands ...[]byte) (payload []byte) {
	for _, c := range commands {
		payload = rpc.AppendBytes(payload, c)
	}
	return payload
}

// These commands would end every node that applies them, again after each start.
func TestTheLeaderRefusesBadCommandsOfPeersAndTakesTheOthers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		session := openSession(t, leader, time.Minute)
		good := fsm.AppendCommand(nil, acquire("run-1", "k"))
		unsorted := &gate.Acquire{Run: "run-2", Wants: []gate.Want{
			{Name: gate.Name{Kind: gate.Reference, Text: "b"}}, {Name: gate.Name{Kind: gate.Reference, Text: "a"}},
		}}
		term := leader.replica.RaftTerm()
		attempt := router.AttemptCodec.Append(nil, router.Attempt{Term: term, Tag: batcher.Tag{Origin: 1, Number: 1}})
		answer := ask(t, leader, rpc.KindProposeTagged, append(attempt, batchOf(
			[]byte("noise"), nil, good, fsm.AppendCommand(nil, &gate.Command{Op: unsorted}),
			fsm.AppendCommand(nil, &gate.Command{Op: &gate.Expire{Term: term, Sessions: []uint64{session.Number}}}),
			fsm.AppendCommand(nil, &gate.Command{Op: &gate.StartTerm{Term: term + 1, Leader: n9}}),
		)...))
		d := rpc.NewDecoder(answer)
		if d.Byte() != 1 || d.Number() != term { // the first frame
			t.Fatalf("the answer is %x", answer)
		}
		for i := range 6 {
			a := proposer.DecodeResult(d)
			switch {
			case d.Err != nil:
				t.Fatalf("answer %d: %v", i, d.Err)
			case i == 2:
				if a.Err != nil || a.Result.Code != gate.Acquired {
					t.Errorf("the good command: %+v", a)
				}
			case !errors.Is(a.Err, ErrInvalid):
				t.Errorf("command %d: %+v", i, a)
			}
		}
		time.Sleep(time.Second)
		for _, n := range c.nodes {
			if lease, err := keepalive(t, n, session); err != nil || !lease.Alive {
				t.Errorf("%s: the session was ended by a peer: %+v, %v", n.env.ID, lease, err)
			}
		}
	})
}

func TestNoiseOfPeersEndsNoNode(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for _, kind := range []byte{
			0, rpc.KindProposeTagged, rpc.KindRead, rpc.KindKeepalive, rpc.KindStatus, rpc.KindTransfer, rpc.KindRefusal, 99,
		} {
			for _, noise := range [][]byte{nil, {0}, {0xff}, []byte("noise"), make([]byte, 1<<20)} {
				for _, n := range c.nodes {
					if answer := ask(t, n, kind, noise); len(answer) > 1<<20 {
						t.Errorf("%s answers %d bytes to %d bytes of kind %d", n.env.ID, len(answer), len(noise), kind)
					}
				}
			}
		}
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
	})
}

func TestAnInvalidCommandOfAnOwnClientIsRefused(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		_, err := c.leader().Do(t.Context(), acquire("", "k"))
		wantError(t, err, ErrInvalid)
	})
}

// intruder returns a transport that sends raft's messages to the nodes of the network.
func (w *network) intruder() raft.Transport {
	transport, _ := w.join("intruder")
	return transport
}

// configurationOf is the encoded configuration that has these members as voters.
func configurationOf(members []string) []byte {
	var c raft.Configuration
	for _, m := range members {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(m), Address: raft.ServerAddress(m)})
	}
	return raft.EncodeConfiguration(c)
}

// Raft itself would panic on most of these messages, or write what it cannot read later.
func TestRaftSeesNoMessageThatWouldEndIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		node, intruder := c.followers(leader)[0], c.network.intruder()
		term, last := leader.replica.RaftTerm(), node.parts().Raft.LastIndex()
		member := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.env.ID), Addr: []byte(leader.env.ID)}
		entry := func(e raft.Log) *raft.AppendEntriesRequest {
			e.Index, e.Term = max(e.Index, last+1), max(e.Term, term)
			return &raft.AppendEntriesRequest{RPCHeader: member, Term: term, PrevLogEntry: last, PrevLogTerm: term, Entries: []*raft.Log{&e}, LeaderCommitIndex: last + 9}
		}
		nobody := entry(raft.Log{Type: raft.LogNoop})
		nobody.ID = nil
		missing := entry(raft.Log{})
		missing.Entries[0] = nil
		for name, message := range map[string]*raft.AppendEntriesRequest{
			"no sender":       nobody,
			"no entry":        missing,
			"noise":           entry(raft.Log{Data: []byte("noise")}),
			"a gap":           entry(raft.Log{Type: raft.LogNoop, Index: last + 2}),
			"a later term":    entry(raft.Log{Type: raft.LogNoop, Term: term + 1}),
			"an unknown type": entry(raft.Log{Type: 99}),
			"a member twice":  entry(raft.Log{Type: raft.LogConfiguration, Data: configurationOf([]string{n1, n1})}),
			"no voters":       entry(raft.Log{Type: raft.LogConfiguration, Data: configurationOf(nil)}),
			"no members":      entry(raft.Log{Type: raft.LogConfiguration, Data: []byte("noise")}),
			"the last term":   {RPCHeader: member, Term: math.MaxUint64},
		} {
			if err := intruder.AppendEntries(node.env.ID, raft.ServerAddress(node.env.ID), message, new(raft.AppendEntriesResponse)); err == nil {
				t.Errorf("%s: accepted", name)
			}
		}
		vote := &raft.RequestVoteRequest{RPCHeader: member, Term: math.MaxUint64, LeadershipTransfer: true}
		if err := intruder.RequestVote(node.env.ID, raft.ServerAddress(node.env.ID), vote, new(raft.RequestVoteResponse)); err == nil {
			t.Error("a vote in the last term: accepted")
		}
		do(t, node, acquire("run-1", "other"), gate.Acquired)
		if now := node.replica.RaftTerm(); now != term {
			t.Errorf("the term changed from %d to %d", term, now)
		}
	})
}

// Raft stores a snapshot before it restores it, and keeps two.
func TestSnapshotsThatCannotBeReadDoNotDisplaceGoodOnes(t *testing.T) {
	dir, w := t.TempDir(), newNetwork()
	config := alone(t, dir)
	config.Transport, config.Link = w.join(n1)
	n, stop := startAlone(t, config)
	do(t, n, acquire("run-1", "k"), gate.Acquired)
	must(t, n.parts().Raft.Snapshot().Error())
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n1), Addr: []byte(n1)}
	intruder := w.intruder()
	for i := range uint64(3) {
		noise := []byte("noise")
		err := intruder.InstallSnapshot(n1, n1, &raft.InstallSnapshotRequest{
			RPCHeader: header, SnapshotVersion: raft.SnapshotVersionMax, Term: n.replica.RaftTerm(), Size: int64(len(noise)),
			LastLogIndex: 1000 + i, LastLogTerm: n.replica.RaftTerm(), Configuration: configurationOf(config.Voters), ConfigurationIndex: 1,
		}, new(raft.InstallSnapshotResponse), bytes.NewReader(noise))
		if err == nil {
			t.Error("noise was installed")
		}
	}
	stop()
	n, _ = startAlone(t, alone(t, dir))
	if got := holder(t, n, "k"); got != "run-1" {
		t.Errorf("after a restart, %q holds the key", got)
	}
}

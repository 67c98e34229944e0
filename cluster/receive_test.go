package cluster

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/raftstore"
	"lockd/fsm"

	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

// scripted is one real node, n1, of three voters. The test sends the messages of n2 and n3.
type scripted struct {
	t     *testing.T
	node  *Node
	disk  *slowDisk
	peers *raft.InmemTransport
}

func withScriptedPeers(t *testing.T, test func(t *testing.T, s *scripted)) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newSlowCluster(t, 3)
		peers, _ := c.network.join(n2)
		s := &scripted{t: t, node: c.start(n1), disk: c.disks[n1], peers: peers.(*memTransport).InmemTransport}
		test(t, s)
		time.Sleep(time.Minute)
		c.stop(n1)
		time.Sleep(time.Minute)
	})
}

func headerOf(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

// accepts sends an AppendEntries and reports whether the node has accepted it.
func (s *scripted) accepts(from string, request raft.AppendEntriesRequest) bool {
	var response raft.AppendEntriesResponse
	request.RPCHeader = headerOf(from)
	return s.peers.AppendEntries(n1, n1, &request, &response) == nil && response.Success
}

func (s *scripted) votesFor(candidate string, term uint64) bool {
	var response raft.RequestVoteResponse
	request := &raft.RequestVoteRequest{RPCHeader: headerOf(candidate), Term: term, LastLogIndex: 99,
		LastLogTerm: term - 1, LeadershipTransfer: true}
	return s.peers.RequestVote(n1, n1, request, &response) == nil && response.Granted
}

func (s *scripted) stored() raftstore.Vote {
	vote, err := raftstore.LoadVote(s.disk)
	must(s.t, err)
	return vote
}

// secondEntry is the entry after the one with the voters.
func secondEntry(term uint64) raft.AppendEntriesRequest {
	entry := &raft.Log{Index: 2, Term: term, Type: raft.LogCommand, Data: fsm.AppendBatch(nil, &fsm.Batch{})}
	return raft.AppendEntriesRequest{Term: term, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{entry}}
}

func TestHeartbeatsAreAnsweredWhileTheDiskStandsStillUntilALaterTermIsSeen(t *testing.T) {
	for name, later := range map[string]func(*scripted){
		"a request for votes": func(s *scripted) { s.votesFor(n3, 3) },
		"a heartbeat":         func(s *scripted) { s.accepts(n3, raft.AppendEntriesRequest{Term: 3}) },
	} {
		withScriptedPeers(t, func(t *testing.T, s *scripted) {
			heartbeat := raft.AppendEntriesRequest{Term: 2}
			s.accepts(n2, heartbeat)
			s.disk.stall(30 * time.Second)
			if s.accepts(n2, secondEntry(2)) {
				t.Error("an entry was acknowledged before it was on disk")
			}
			if !s.accepts(n2, heartbeat) || s.accepts(n3, heartbeat) ||
				s.accepts(n2, raft.AppendEntriesRequest{Term: 1}) {
				t.Error("only the heartbeat of this term's leader must be accepted")
			}
			if later(s); s.accepts(n2, heartbeat) {
				t.Errorf("a heartbeat was accepted after %s of a later term", name)
			}
		})
	}
}

func TestANodeThatHasBegunALaterTermAcceptsNoHeartbeatOfTheLast(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		heartbeat := raft.AppendEntriesRequest{Term: 2}
		s.accepts(n2, heartbeat)
		s.disk.stall(30 * time.Second)
		// As after a response from a later term: the transport has seen no message of it.
		s.node.parts().Transport.Deliver(t.Context(), raft.RPC{Command: &raft.RequestVoteRequest{RPCHeader: headerOf(n1),
			Term: 3, LeadershipTransfer: true}})
		if s.accepts(n2, heartbeat) {
			t.Error("the heartbeat was accepted")
		}
	})
}

func TestAVoteIsGrantedOnlyWhenItIsOnDisk(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		s.disk.stall(10 * time.Second)
		for !s.votesFor(n2, 2) {
		}
		if vote := s.stored(); vote.Term != 2 || vote.VoteTerm != 2 || string(vote.Candidate) != n2 {
			t.Errorf("the disk has %+v", vote)
		}
		if s.votesFor(n3, 2) {
			t.Error("a second vote was granted")
		}
	})
}

func TestACandidateLeadsOnlyWhenItsOwnVoteIsOnDisk(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		s.disk.stall(10 * time.Second)
		for rpc := range s.peers.Consumer() {
			switch r := rpc.Command.(type) {
			case *raft.RequestPreVoteRequest:
				rpc.Respond(&raft.RequestPreVoteResponse{Term: r.Term, Granted: true}, nil)
			case *raft.RequestVoteRequest:
				rpc.Respond(&raft.RequestVoteResponse{Term: r.Term, Granted: true}, nil)
			case *raft.AppendEntriesRequest:
				if vote := s.stored(); vote.VoteTerm != r.Term || r.Term != 2 {
					t.Errorf("it leads in term %d, and the disk has %+v", r.Term, vote)
				}
				return
			}
		}
	})
}

func TestAFollowerCommitsNoEntryThatItsLeaderHasNotMatched(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		s.accepts(n2, secondEntry(2))
		if !s.accepts(n3, raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 1, PrevLogTerm: 1, LeaderCommitIndex: 3}) {
			t.Fatal("the next leader is refused")
		}
		if commit := s.node.replica.CommitIndex(); commit != 1 {
			t.Errorf("entry %d is committed, and entry 2 is one of the former leader", commit)
		}
	})
}

// The node with the best log could otherwise never win, and no other could either.
func TestANodeThatPollsLearnsOfALaterTerm(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		for range 5 {
			rpc := <-s.peers.Consumer()
			if rpc.Command.(*raft.RequestPreVoteRequest).Term == 8 {
				return
			}
			rpc.Respond(&raft.RequestPreVoteResponse{Term: 7}, nil)
		}
		t.Errorf("it stays in term %d", s.node.replica.RaftTerm())
	})
}

func TestASnapshotReplacesNoLogThatHasItsLastEntry(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		second, third := secondEntry(2), secondEntry(2)
		third.PrevLogEntry, third.PrevLogTerm, third.Entries[0].Index = 2, 2, 3
		if !s.accepts(n2, second) || !s.accepts(n2, third) {
			t.Fatal("the entries are refused")
		}
		table, state := fsm.New(fsm.Config{}), new(bytes.Buffer)
		table.Apply(second.Entries[0])
		must(t, table.State().Write(state))
		var response raft.InstallSnapshotResponse
		must(t, s.peers.InstallSnapshot(n1, n1, &raft.InstallSnapshotRequest{
			RPCHeader: headerOf(n2), SnapshotVersion: raft.SnapshotVersionMax, Term: 2, LastLogIndex: 2, LastLogTerm: 2,
			Configuration:      raft.EncodeConfiguration(raft.Configuration{Servers: s.node.replica.Servers()}),
			ConfigurationIndex: 1,
			Size:               int64(state.Len()),
		}, &response, state))
		synctest.Wait()
		if last, _ := s.disk.LastIndex(); !response.Success || last != 3 || s.node.replica.Applied() != 2 {
			t.Errorf("%+v; the log ends at %d, and entry %d is applied", response, last, s.node.replica.Applied())
		}
	})
}

package virtual

import (
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster"
	"lockd/fsm/membership"

	"github.com/hashicorp/raft"
)

// The tests of this file reproduce what random seeds have found.

// inWorld runs a test with three running nodes and compares their tables at the end.
func inWorld(t *testing.T, tune func(config *cluster.Config), test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1, logs())
		w.tune = tune
		w.startAll()
		test(w)
		w.finishClients()
		w.stopAll()
	})
}

// lead transfers leadership to the node.
func (w *world) lead(name string) {
	for range 100 {
		if leader := w.leader(); leader == name {
			return
		} else if leader != "" {
			w.transfer(leader, name)
		}
		w.sleep(100 * time.Millisecond)
	}
	w.violated("%s does not come to lead", name)
}

// A follower hears the leader, but its answers are lost. So it gets the same entries
// again and again, learns that they are committed, takes a snapshot and cuts its log.
// It must keep the entry before them. Otherwise the leader, once it hears the follower,
// finds no common entry and sends a snapshot older than the follower's own.
func TestAFollowerWhoseAnswersAreLostKeepsTheEntriesThatTheLeaderNeeds(t *testing.T) {
	shortLog := func(config *cluster.Config) {
		config.TrailingLogs, config.SnapshotEntries = 16, 1<<20
		if config.ID == "n3"+founder {
			config.SnapshotEntries = 20
		}
	}
	inWorld(t, shortLog, func(w *world) {
		w.lead("n1")
		w.network.cut("n3", "n1")
		for range 60 {
			w.flood("n2", 1)
			time.Sleep(500 * time.Millisecond)
		}
		w.network.heal()
	})
}

// A node that crashes while it writes its vote must not have told the candidate. It could otherwise vote
// again after its restart.
func TestACrashDuringAVoteLeavesNoGrantBehind(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		leader := w.leader()
		voter, candidate := w.followers(leader)[0], w.followers(leader)[1]
		w.stall(voter)
		w.work.Go(func() { w.sleep(100 * time.Millisecond); w.crash(voter) })
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(w.id(candidate)),
			Addr: []byte(w.id(candidate))}
		request := &raft.RequestVoteRequest{RPCHeader: header, Term: 9, LastLogTerm: 8, LeadershipTransfer: true}
		var response raft.RequestVoteResponse
		if w.process(candidate).port.raft.RequestVote("", raft.ServerAddress(w.id(voter)), request,
			&response) == nil && response.Granted {
			t.Error("the vote was granted after the crash")
		}
		w.recover("the crash")
	})
}

// A look at the leader takes a round trip, so the pause decides how soon after the change it sees three voters.
func TestAClusterThatHasGrownFromOneVoterCanLoseItAtOnce(t *testing.T) {
	for pause := time.Millisecond; pause < 300*time.Millisecond; pause += 40 * time.Millisecond {
		inWorld(t, func(*cluster.Config) {}, func(w *world) {
			w.lead("n1")
			w.setHealthy(false)
			ids := []string{w.id("n2"), w.id("n3")}
			w.changeMembers(&membership.Remove{Names: ids}, "n1")
			for w.sleep(100*time.Millisecond) && !w.haveLeft("n1", ids) {
			}
			w.lengthenLinks()
			for _, name := range []string{"n2", "n3"} {
				w.crash(name)
				w.joinEmpty(name, "n1")
			}
			for w.sleep(pause) && !w.allVote() {
			}
			w.crash("n1")
			if w.sleep(progressTime) && w.leader() == "" {
				w.violated("the newcomers elect no leader")
			}
			w.recover("the loss")
		})
	}
}

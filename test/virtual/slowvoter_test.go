package virtual

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster"

	"github.com/hashicorp/raft"
)

// The tests of this file decide who stands for election while n2 has a slow disk.

// besideSlowVoter runs a test on three voters. The disk of n2 becomes slow as it begins.
func besideSlowVoter(t *testing.T, leader string, sync time.Duration, test func(w *world)) {
	patient := func(config *cluster.Config) { config.Timing.StuckWrite = cluster.DefaultTiming().StuckWrite }
	inWorld(t, patient, func(w *world) {
		w.awaitVoters()
		w.lead(leader)
		w.sleep(3 * time.Second)
		w.setHealthy(false)
		w.slow("n2", sync-time.Millisecond, sync)
		test(w)
		w.recover("the slow disk")
	})
}

func (w *world) serves(node string, limit time.Duration) bool {
	return w.send(node, http.MethodDelete, "/v1/runs/nobody", nil, limit).ok()
}

func (w *world) termOf(node string) uint64 {
	return w.process(node).node.Status(context.Background()).Term
}

// expect waits until something is so.
func (w *world) expect(what string, within time.Duration, isSo func() bool) {
	for began := time.Now(); !isSo() && w.sleep(50*time.Millisecond); {
		if time.Since(began) > within {
			w.violated("not within %v: %s", within, what)
		}
	}
}

// standWithoutTheLeader cuts n1 off with the longest log, and returns the term for which the candidate stands.
func (w *world) standWithoutTheLeader(candidate, voter string) uint64 {
	before := w.termOf(candidate)
	w.network.mute("n1", voter)
	w.isolate("n1")
	w.serves("n1", 2*time.Second)
	w.expect("a campaign begins", progressTime, func() bool { return w.termOf(candidate) > before })
	return w.termOf(candidate)
}

// pollInVain delivers a request for a pre-vote in a term that is long over.
func (w *world) pollInVain(from, to string) {
	id := []byte(w.id(from))
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id}
	request := &raft.RequestPreVoteRequest{RPCHeader: header, Term: 1}
	w.process(from).port.raft.hand(w.id(to), raft.RPC{Command: request, RespChan: make(chan raft.RPCResponse, 1)}, w.over)
}

// n1 refuses n3, which could still win by the vote of n2.
func TestARefusedCandidateMakesWayForOneThatNeedsNoSlowDisk(t *testing.T) {
	besideSlowVoter(t, "n1", 8*time.Second, func(w *world) {
		w.standWithoutTheLeader("n3", "n2")
		w.network.heal()
		w.expect("a command succeeds", progressTime/2, func() bool { return w.serves("n3", time.Second) })
	})
}

// n3 grants the pre-vote of n1 for the term in which it has voted for n2. Only n1 can win without n2.
func TestARefusedCandidateStandsAgainWithoutTheSlowDisk(t *testing.T) {
	besideSlowVoter(t, "n1", 8*time.Second, func(w *world) {
		w.standWithoutTheLeader("n2", "n3")
		w.sleep(2 * time.Second)
		w.network.heal()
		w.network.mute("n2", "n3")
		w.expect("a command succeeds", progressTime/2, func() bool { return w.serves("n3", time.Second) })
	})
}

func TestARefusedCandidateWinsByASlowVoteIfNobodyElseCan(t *testing.T) {
	for sync := 2 * time.Second; sync < 4*time.Second; sync += 130 * time.Millisecond {
		besideSlowVoter(t, "n1", sync, func(w *world) {
			term := w.standWithoutTheLeader("n3", "n2")
			w.network.heal()
			w.network.mute("n1", "n2")
			w.expect("a command succeeds", progressTime+progressSyncs*sync, func() bool {
				w.pollInVain("n1", "n3") // a node that nobody calls is in no hurry to stand
				return w.serves("n3", time.Second)
			})
			if now := w.termOf("n3"); now != term {
				w.violated("n3 stood in term %d, and leads in term %d", term, now)
			}
		})
	}
}

func TestALeaderThatWasElectedWithASlowDiskHandsOverAtOnce(t *testing.T) {
	besideSlowVoter(t, "n1", 1200*time.Millisecond, func(w *world) {
		w.standWithoutTheLeader("n2", "n3")
		w.expect("n2 leads", progressTime, w.process("n2").node.IsLeader)
		w.network.heal()
		w.expect("a command is fast", progressTime/2, func() bool { return w.serves("n3", 500*time.Millisecond) })
	})
}

func TestASlowLeaderServesAlthoughEachSuccessorFails(t *testing.T) {
	const sync = 800 * time.Millisecond
	besideSlowVoter(t, "n2", sync, func(w *world) {
		w.network.mute("n1", "n3")
		before := w.termOf("n2")
		for range 20 {
			w.expect("a command succeeds", progressTime+progressSyncs*sync,
				func() bool { return w.serves("n3", 3*time.Second+4*sync) })
		}
		if w.termOf("n2") == before {
			w.violated("n2 has never handed over")
		}
	})
}

// n4 and n5 reach only the leader, so every majority needs its disk.
func TestASlowLeaderStaysIfTheOthersLackAMajority(t *testing.T) {
	const sync = 800 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1, logs())
		w.founders = append(w.founders, w.addMachine(), w.addMachine())
		w.startAll()
		w.awaitVoters()
		w.lead("n2")
		w.sleep(3 * time.Second)
		w.setHealthy(false)
		for _, name := range []string{"n4", "n5"} {
			w.isolate(name)
			w.network.mend(name, "n2")
			w.network.mend("n2", name)
		}
		w.slow("n2", sync-time.Millisecond, sync)
		for term, i := w.termOf("n2"), 0; i < 20 && !w.isOver(); i++ {
			if !w.serves("n3", progressTime) || w.termOf("n2") != term {
				w.violated("n2 has not served command %d in its term", i)
			}
		}
		w.recover("the slow disk")
		w.finishClients()
		w.stopAll()
	})
}

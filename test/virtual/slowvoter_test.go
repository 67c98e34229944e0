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
	amongVoters(t, 3, leader, sync, test)
}

// amongVoters is besideSlowVoter for any number of voters.
func amongVoters(t *testing.T, voters int, leader string, sync time.Duration, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1, logs())
		w.timing.StuckWrite = cluster.DefaultTiming().StuckWrite
		for len(w.founders) < voters {
			w.founders = append(w.founders, w.addMachine())
		}
		w.startAll()
		w.awaitVoters()
		w.lead(leader)
		w.sleep(3 * time.Second)
		w.setHealthy(false)
		w.slow("n2", sync-time.Millisecond, sync)
		test(w)
		w.recover("the slow disk")
		w.finishClients()
		w.stopAll()
	})
}

func (w *world) serves(node string, limit time.Duration) bool {
	return w.send(node, http.MethodDelete, "/v1/runs/nobody", nil, limit).ok()
}

func (w *world) statusOf(node string) cluster.Status {
	return w.process(node).node.Status(context.Background())
}

func (w *world) termOf(node string) uint64 { return w.statusOf(node).Term }

// connect mends the links between node and the others, in both directions.
func (w *world) connect(node string, others ...string) {
	for _, other := range others {
		w.network.mend(node, other)
		w.network.mend(other, node)
	}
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
func (w *world) standWithoutTheLeader(candidate string, voters ...string) uint64 {
	before := w.termOf(candidate)
	w.network.mute(append(voters, "n1")...)
	w.isolate("n1")
	w.serves("n1", 2*time.Second)
	w.expect("a campaign begins", progressTime, func() bool { return w.termOf(candidate) > before })
	return w.termOf(candidate)
}

// poll delivers one request for a pre-vote, and drops the response.
func (w *world) poll(from, to string, term uint64) {
	id := []byte(w.id(from))
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id}
	request := &raft.RequestPreVoteRequest{RPCHeader: header, Term: term}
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
				w.poll("n1", "n3", 1) // a node that gets no calls is in no hurry to stand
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
	amongVoters(t, 5, "n2", 800*time.Millisecond, func(w *world) {
		for _, name := range []string{"n4", "n5"} {
			w.isolate(name)
			w.connect(name, "n2")
		}
		for term, i := w.termOf("n2"), 0; i < 20 && !w.isOver(); i++ {
			if !w.serves("n3", progressTime) || w.termOf("n2") != term {
				w.violated("n2 has not served command %d in its term", i)
			}
		}
	})
}

// n1 returns with entries that no other member has. It votes only for a successor with an entry of a later term.
func TestTheSuccessorOfANewSlowLeaderWinsItsElection(t *testing.T) {
	amongVoters(t, 5, "n1", 1200*time.Millisecond, func(w *world) {
		w.isolate("n3")
		w.slow("n1", 10*time.Millisecond, 11*time.Millisecond) // the leader chooses the fastest
		term := w.standWithoutTheLeader("n2", "n4", "n5")
		w.connect("n1", "n2", "n4", "n5")
		w.expect("n2 wins", progressTime, func() bool { return w.statusOf("n2").Role == "leader" })
		w.network.mute()
		w.expect("a command is fast", progressTime, func() bool { return w.serves("n4", 500*time.Millisecond) })
		if now := w.termOf("n4"); now != term+1 {
			w.violated("n2 stood in term %d, and %s leads in term %d", term, w.leader(), now)
		}
	})
}

// n1 has been polling for the term in which n3 has voted for n2. It learns of that term from the poll of n3.
func TestAMemberThatReturnsSkipsATermThatOthersHaveUsed(t *testing.T) {
	const sync = 800 * time.Millisecond
	for phase := time.Duration(0); phase < 2500*time.Millisecond; phase += 300 * time.Millisecond {
		besideSlowVoter(t, "n1", 8*time.Second, func(w *world) {
			w.slow("n1", sync-time.Millisecond, sync)
			term := w.standWithoutTheLeader("n2", "n3")
			w.sleep(2*time.Second + phase)
			w.connect("n1", "n3")
			w.poll("n3", "n1", term+1)
			w.network.mute("n2", "n3")
			w.expect("n1 stands for a later term", 6*time.Second, func() bool { return w.termOf("n3") > term })
		})
	}
}

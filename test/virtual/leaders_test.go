package virtual

import (
	"net/http"
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster"
)

// The tests of this file need situations that random faults seldom produce: a leader
// that was deposed and does not know it, or one that is not ready yet.

func untuned(*cluster.Config) {}

// takeKey acquires the key with a new run and reports whether it was granted.
func (w *world) takeKey(node, key string, limit time.Duration) bool {
	from, run := w.checker.begin(), w.run("taker")
	a := w.send(node, http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: run}, limit)
	if !a.ok() {
		return false
	}
	var g api.KeyAcquired
	a.into(w, &g)
	w.checker.granted(from, a.Index(), &hold{name: name{key, 1}, run: run, token: g.Token})
	return true
}

// readKey reads the key through the node and checks the answer.
func (w *world) readKey(node, key string, limit time.Duration) bool {
	a := w.send(node, http.MethodGet, "/v1/keys?key="+key, nil, limit)
	if !a.ok() {
		return false
	}
	var s api.KeyState
	a.into(w, &s)
	w.checker.read(name{key, 1}, a.sent, tokensOf(s.Holders))
	w.checker.answered(a.from, a.Index(), "GET "+key)
	return true
}

// A leader whose main loop is busy does not step down for seconds. Meanwhile the others
// elect a new leader and expire sessions.
func TestDeposedLeaderThatIsBusyAcknowledgesNoKeepalive(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		old := w.leader()
		others := w.followers(old)
		l := w.takeKeyInShortSession(old, "k")
		w.blockRaft(old, 2900*time.Millisecond)
		time.Sleep(20 * time.Millisecond)
		w.isolate(old)
		granted := make(chan struct{})
		w.work.Go(func() {
			for {
				select {
				case <-granted:
					return
				case <-time.After(100 * time.Millisecond):
				}
				a := w.send(old, http.MethodPost, "/v1/sessions/"+l.id+"/keepalive", nil, 90*time.Millisecond)
				w.checker.kept(l, a.sent, a.ok())
			}
		})
		for !w.takeKey(others[0], "k", time.Second) && !w.isOver() {
			time.Sleep(10 * time.Millisecond)
		}
		if w.leader() == old {
			t.Error("nobody was elected while the old leader was busy")
		}
		if !w.process(old).node.IsLeader() {
			t.Error("the old leader stepped down although it was busy")
		}
		w.sleep(time.Millisecond)
		if w.readKey(old, "k", 200*time.Millisecond) {
			t.Error("the old leader confirmed a read")
		}
		close(granted)
		w.network.heal()
	})
}

// takeKeyInShortSession acquires the key in a session with a TTL of a second.
func (w *world) takeKeyInShortSession(node, key string) *lease {
	l := w.openSession(node, time.Second)
	from, run := w.checker.begin(), w.run("sleeper")
	a := w.send(node, http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: key, RunID: run, Session: l.id},
		time.Second)
	var g api.KeyAcquired
	a.into(w, &g)
	w.checker.granted(from, a.Index(), &hold{name: name{key, 1}, run: run, token: g.Token, lease: l})
	return l
}

// Two answers to heartbeats of before the election arrive late. One keeps the old
// leader from stepping down; the other arrives while a read waits for confirmation.
// Neither says anything about the time when the read began.
func TestAnswersOfBeforeTheElectionConfirmNoRead(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		tried := 0
		for range 20 {
			tried += w.readBehindTheElection()
			w.recover("an election behind the leader's back")
			w.sleep(time.Second)
		}
		if tried < 3 {
			t.Errorf("only %d reads of 20 came in time", tried)
		}
	})
}

// readBehindTheElection returns 1 if it read before the old leader stepped down.
func (w *world) readBehindTheElection() int {
	old := w.leader()
	others, key := w.followers(old), w.run("k")
	w.network.delay(others[0], old, 1700*time.Millisecond)
	w.network.delay(others[1], old, 1850*time.Millisecond)
	w.blockRaft(old, 1800*time.Millisecond)
	began := time.Now()
	w.sleep(260 * time.Millisecond)
	w.isolate(old)
	for time.Since(began) < 1690*time.Millisecond {
		if w.takeKey(others[0], key, 1700*time.Millisecond-time.Since(began)) {
			w.sleep(time.Millisecond)
			w.readKey(old, key, time.Second)
			return 1
		}
		w.sleep(5 * time.Millisecond)
	}
	return 0
}

// The new leader has the entry that the old one acknowledged last, but does not know
// that it is committed. It must not serve before it does.
func TestNewLeaderShowsWhatTheOldOneAcknowledgedLast(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		for range 20 {
			old := w.leader()
			others, key := w.followers(old), w.run("k")
			for _, name := range others {
				w.disks[name].slow(func() time.Duration { return 40 * time.Millisecond })
			}
			if !w.takeKey(old, key, time.Second) {
				w.violated("no grant in calm times")
			}
			w.crash(old)
			for n := 0; !w.readKey(others[n%2], key, 20*time.Millisecond) && !w.isOver(); n++ {
				w.sleep(time.Millisecond)
			}
			w.recover("the loss of the leader")
			w.sleep(time.Second)
		}
	})
}

// A release reaches the leader, but the connection breaks before its answer arrives.
// The follower must not send it again: the second answer would be that the run does not
// hold the key.
func TestForwardedReleaseWhoseAnswerIsLostIsNotSentAgain(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		leader := w.leader()
		follower := w.followers(leader)[0]
		take := api.KeyAcquire{Key: "k", Persistent: true, RunID: w.run("owner")}
		if a := w.send(follower, http.MethodPost, "/v1/keys/acquire", take, time.Second); !a.ok() {
			t.Fatalf("no grant in calm times: %s", a.Body)
		}
		w.setHealthy(false)
		w.network.cut(leader, follower)
		w.work.Go(func() {
			w.sleep(silenceNoticed + 300*time.Millisecond)
			w.network.heal()
		})
		give := api.KeyRelease{Key: take.Key, RunID: take.RunID}
		if a := w.send(follower, http.MethodPost, "/v1/keys/release", give, requestLimit); !a.ok() {
			t.Errorf("answer %d %s, want that of the first copy", a.Status, a.code)
		}
	})
}

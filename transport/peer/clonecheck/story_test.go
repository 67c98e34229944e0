package clonecheck

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// orders lists ids for the machines x, p and q of a story. x is the node that is copied.
var orders = [][3]string{
	{"n1-aaaaaaaa", "n2-bbbbbbbb", "n3-cccccccc"},
	{"n2-bbbbbbbb", "n1-aaaaaaaa", "n3-cccccccc"},
	{"n3-cccccccc", "n1-aaaaaaaa", "n2-bbbbbbbb"},
}

// story runs a test with three machines that have met, once for each order of their ids.
func story(t *testing.T, test func(w *world, x, p, q *machine)) {
	for _, ids := range orders {
		t.Run(ids[0][:2], func(t *testing.T) {
			inWorld(t, func(w *world) {
				x, p, q := w.machine(ids[0], "10.0.0.1"), w.machine(ids[1], "10.0.0.2"), w.machine(ids[2], "10.0.0.3")
				for _, m := range w.machines {
					m.start()
				}
				w.pass(time.Minute)
				w.wantConnected(x, p, q)
				test(w, x, p, q)
				for _, m := range []*machine{p, q} {
					if len(m.refused()) > 0 {
						t.Errorf("%s was refused, which nobody has copied: %v", m.id, m.refused())
					}
				}
			})
		})
	}
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// wantConnected fails the test unless the first machine's process works with all others.
func (w *world) wantConnected(x *machine, others ...*machine) {
	w.t.Helper()
	for _, m := range others {
		if p, q := x.running(), m.running(); p == nil || q == nil || !connected(p, q) {
			w.t.Errorf("%s at %s has not met %s; refusals: %v", x.id, x.address, m.id, x.refused())
		}
	}
}

// wantRefused fails the test unless the machine's process has ended once since the last call, for this
// reason and with these words.
func (w *world) wantRefused(x *machine, reason error, words ...string) {
	w.t.Helper()
	exits := x.refused()
	if len(exits) != 1 || !errors.Is(exits[0], reason) {
		w.t.Errorf("%s at %s has ended with %v, want %v", x.id, x.address, exits, reason)
		return
	}
	for _, word := range words {
		if !strings.Contains(exits[0].Error(), word) {
			w.t.Errorf("the reason does not say %q: %v", word, exits[0])
		}
	}
	x.forgive()
}

func TestACopyIsRefusedWhileTheOriginalRuns(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		y := x.clone("10.0.0.9")
		y.start()
		w.pass(5 * time.Second)
		w.wantRefused(y, ErrRunsElsewhere, x.id, "10.0.0.1")
		w.wantConnected(x, p, q)
		w.pass(time.Hour)
		y.start()
		w.pass(5 * time.Second)
		w.wantRefused(y, ErrRunsElsewhere)
		w.wantConnected(x, p, q)
	})
}

func TestACopyOfAStoppedNodeMayGoOnAndTheOriginalIsThenRefused(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		x.kill(false)
		y := x.clone("10.0.0.9")
		y.start()
		w.pass(5 * time.Second)
		w.wantConnected(y, p, q)
		x.start()
		w.pass(5 * time.Second)
		w.wantRefused(x, ErrRunsElsewhere, "10.0.0.9")
		w.wantConnected(y, p, q)
		y.kill(false)
		x.start()
		w.pass(5 * time.Second)
		w.wantRefused(x, ErrOutdated, "lockctl member replace "+x.id[:2])
	})
}

// A firewall may forget the connection of a meeting and keep those of raft. The members then work
// together, with the number that they have, until they notice the silence.
func TestNoCopyMissesMoreThanTenSecondsWhenAMeetingFallsSilent(t *testing.T) {
	for cut := 500 * time.Millisecond; cut < 12*time.Second; cut += time.Second {
		inWorld(t, func(w *world) {
			w.interval = DefaultInterval
			x, p := w.machine(orders[0][0], "10.0.0.1"), w.machine(orders[0][1], "10.0.0.2")
			x.start()
			p.start()
			w.pass(100 * time.Millisecond)
			w.wantConnected(x, p)
			y, copied := x.clone("10.0.0.9"), time.Now()
			w.pass(cut)
			w.block(x, p, true)
			for connected(x.running(), p.running()) {
				w.pass(10 * time.Millisecond)
			}
			missed := time.Since(copied)
			x.kill(false)
			y.start()
			w.pass(5 * time.Second)
			if missed > 10*time.Second && len(y.refused()) == 0 {
				t.Errorf("silent after %v: a copy that misses %v goes on", cut, missed)
			}
		})
	}
}

func TestAnOldCopyIsRefusedAfterManyRestartsWithAMemberDown(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		y := x.clone("10.0.0.9")
		q.kill(false)
		for range 20 {
			x.kill(true)
			x.start()
			w.pass(3 * time.Second)
			w.wantConnected(x, p)
		}
		q.start()
		y.start()
		w.pass(5 * time.Second)
		if len(x.refused()) > 0 {
			t.Errorf("the original was refused: %v", x.refused())
		}
		w.wantRefused(y, ErrRunsElsewhere)
		w.wantConnected(x, p, q)
		x.kill(false)
		y.start()
		w.pass(5 * time.Second)
		w.wantRefused(y, ErrOutdated)
	})
}

func TestADirectoryThatWentBackIsRefused(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		old := x.backup()
		w.pass(11 * time.Second)
		x.kill(false)
		x.restore(old)
		x.start()
		w.pass(5 * time.Second)
		w.wantRefused(x, ErrOutdated, "2000-01-01 00:01:10 UTC", "lockctl member replace "+x.id[:2])
	})
}

func TestAnOldCopyThatStartsWithTheOriginalDoesNotDisturbIt(t *testing.T) {
	for range histories(t) / 10 {
		story(t, func(w *world, x, p, q *machine) {
			y := x.clone("10.0.0.9")
			w.pass(11 * time.Second)
			x.kill(false)
			y.start()
			w.pass(rand.N(5 * time.Millisecond))
			x.start()
			w.pass(3 * time.Second)
			if len(y.refused()) != 1 {
				t.Errorf("the copy was refused %d times", len(y.refused()))
			}
			w.wantConnected(x, p, q)
		})
	}
}

func TestADirectoryWithoutRecordsIsRefused(t *testing.T) {
	story(t, func(w *world, x, _, _ *machine) {
		x.kill(false)
		x.restore(backup{})
		x.start()
		w.pass(5 * time.Second)
		w.wantRefused(x, ErrOutdated, "knows nothing of", "lockctl member replace "+x.id[:2])
	})
}

func TestANodeIsBackSoonAfterAPowerLoss(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		for range 10 {
			x.kill(true)
			x.start()
			w.pass(2 * time.Second)
			w.wantConnected(x, p, q)
		}
		if len(x.refused()) > 0 {
			t.Errorf("refused: %v", x.refused())
		}
	})
}

func TestAMemberAsksTheOthersWhoACopyIs(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		q.kill(false)
		y := x.clone("10.0.0.9")
		w.block(x, q, true)
		w.block(y, p, true)
		q.start()
		y.start()
		w.pass(10 * time.Second)
		w.wantRefused(y, ErrRunsElsewhere, p.id, "10.0.0.1")
		w.wantConnected(x, p)
	})
}

func TestTheYoungerOfTwoCopiesEndsWhenTheirMembersMeet(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		y := x.clone("10.0.0.9")
		w.block(x, q, true)
		w.block(p, q, true)
		w.block(y, p, true)
		w.pass(10 * time.Second)
		y.start()
		w.pass(10 * time.Second)
		w.wantConnected(x, p)
		w.wantConnected(y, q) // it cannot know better
		w.block(p, q, false)
		w.pass(10 * time.Second)
		w.wantRefused(y, ErrRunsElsewhere, p.id, "10.0.0.1")
		w.wantConnected(p, x, q)
	})
}

func TestACopyOfAWholeClusterEndsNoOriginal(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		for _, m := range []*machine{x, p, q} {
			m.clone("10.0.9.9").start()
		}
		w.pass(time.Minute)
		w.wantConnected(x, p, q)
		w.wantConnected(p, q)
		if len(x.refused()) > 0 {
			t.Errorf("the original was refused: %v", x.refused())
		}
	})
}

func TestARemovedMemberEndsNobody(t *testing.T) {
	story(t, func(w *world, x, p, q *machine) {
		if err := p.running().Forget(x.id); err != nil {
			t.Error(err)
		}
		for range 2 {
			w.pass(10 * time.Second)
			if len(p.refused()) > 0 {
				return // story fails the test
			}
			if p.running().Met(x.id) != nil {
				t.Error("a removed member was met")
			}
			p.kill(false)
			p.start()
		}
	})
}

func TestOneOfTwoCopiesWorksIfAllStartAtOnce(t *testing.T) {
	for range histories(t) / 10 {
		story(t, func(w *world, x, p, q *machine) {
			for _, m := range w.machines {
				m.kill(true)
			}
			y := x.clone("10.0.0.9")
			seen := witnesses{p: {}, q: {}}
			for _, i := range rand.Perm(4) {
				w.machines[i].start()
				w.pass(rand.N(2 * time.Millisecond))
			}
			for range 300 {
				seen.wantOne(w, x, y)
				w.pass(rand.N(2 * time.Millisecond))
			}
			w.pass(10 * time.Second)
			w.wantConnected(p, q)
			if len(x.refused())+len(y.refused()) != 1 {
				t.Errorf("refused: %v and %v, want one of them", x.refused(), y.refused())
			}
			for _, m := range []*machine{x, y} {
				if len(m.refused()) == 0 {
					w.wantConnected(m, p, q)
				}
			}
		})
	}
}

func TestTheFirstRoundWaitsForAllThatCanBeReached(t *testing.T) {
	inWorld(t, func(w *world) {
		x, p := w.machine("n1-a", "10.0.0.1"), w.machine("n2-b", "10.0.0.2")
		x.start()
		p.start()
		began := time.Now()
		round := func(members ...string) time.Duration {
			if err := x.running().FirstRound(w.t.Context(), members); err != nil {
				t.Error(err)
			}
			return time.Since(began)
		}
		if took := round(p.id); took > time.Second {
			t.Errorf("it took %v to meet", took)
		}
		if took := round(p.id, "n3-c"); took < firstRoundTimeout {
			t.Errorf("a round with a member that does not answer took %v", took)
		}
		x.running().Unreachable("n3-c")
		if began = time.Now(); round(p.id, "n3-c") != 0 {
			t.Errorf("a round with an unreachable member took %v", time.Since(began))
		}
	})
}

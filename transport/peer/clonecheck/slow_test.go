package clonecheck

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// replacement is T of the package comment.
func replacement(fsync, roundTrip time.Duration) time.Duration { return 12*fsync + roundTrip }

// meetings returns the complete meetings of all running processes.
func (w *world) meetings() (all []*Meeting) {
	for _, m := range w.machines {
		for _, o := range w.machines {
			if p, q := m.running(), o.running(); p != nil && q != nil && m.id != o.id && connected(p, q) {
				all = append(all, p.Met(o.id))
			}
		}
	}
	return all
}

// wantAllConnected fails the test unless each machine can open connections to each other one.
func (w *world) wantAllConnected(when string) {
	w.t.Helper()
	if got, want := len(w.meetings()), len(w.machines)*(len(w.machines)-1); got != want {
		w.t.Errorf("%s: %d of %d meetings work", when, got, want)
	}
}

func TestMembersMeetWithSlowDisksOverLongLinks(t *testing.T) {
	const fsync = 2 * time.Second
	for _, members := range []int{3, 5} {
		inWorld(t, func(w *world) {
			w.interval, w.roundTrip = DefaultInterval, 300*time.Millisecond
			for i := range members {
				m := w.machine(fmt.Sprintf("n%d-a", i), fmt.Sprint("10.0.0.", i))
				m.disk.slow(func() time.Duration { return fsync })
			}
			for _, m := range w.machines {
				m.start()
			}
			w.pass(firstRoundTimeout)
			for _, m := range w.machines {
				if !m.running().takesPart.Load() {
					t.Errorf("the first round of %s is not over", m.id)
				}
			}
			// The dial and the steps without a disk take a little more than six round trips.
			w.pass(replacement(fsync, w.roundTrip) - firstRoundTimeout + 7*w.roundTrip)
			first := w.meetings()
			for range 100 {
				w.wantAllConnected(fmt.Sprint(members, " members"))
				w.pass(time.Second)
			}
			wantAlive(t, first)
		})
	}
}

func wantAlive(t *testing.T, meetings []*Meeting) {
	t.Helper()
	for _, m := range meetings {
		if m.ctx.Err() != nil {
			t.Errorf("the meeting of %s with %s has ended", m.checker.config.ID, m.member)
		}
	}
}

// stalls runs a story in which the disk of x stands still for ten minutes, and one in which all do.
func stalls(t *testing.T, test func(w *world, x, p, q *machine)) {
	for _, stalled := range []int{1, 3} {
		story(t, func(w *world, x, p, q *machine) {
			for _, m := range w.machines[:stalled] {
				m.disk.stall(10 * time.Minute)
			}
			test(w, x, p, q)
		})
	}
}

func TestAMeetingOutlastsAStall(t *testing.T) {
	stalls(t, func(w *world, _, _, _ *machine) {
		before := w.meetings()
		for range 11 {
			w.pass(time.Minute)
			w.wantAllConnected("a stall")
		}
		wantAlive(w.t, before)
	})
}

func TestTwoProcessesMeetAgainDuringAStall(t *testing.T) {
	stalls(t, func(w *world, _, _, _ *machine) {
		for range 22 {
			w.reset()
			w.pass(500 * time.Millisecond)
			w.wantAllConnected("after a reset")
			w.pass(30 * time.Second)
		}
	})
}

func TestASilentProcessIsNoticedDuringAStall(t *testing.T) {
	stalls(t, func(w *world, x, p, _ *machine) {
		w.pass(time.Minute)
		meeting := x.running().Met(p.id)
		if meeting == nil {
			w.t.Error("the stall has ended the meeting")
			return
		}
		p.kill(true)
		w.pass(silenceTimeout)
		select {
		case <-meeting.gone:
		default:
			w.t.Error("the meeting goes on")
		}
	})
}

func TestACopyIsRefusedDuringAStall(t *testing.T) {
	stalls(t, func(w *world, x, p, q *machine) {
		w.pass(time.Minute)
		y := x.clone("10.0.0.9")
		y.start()
		w.pass(5 * time.Second)
		w.wantRefused(y, ErrRunsElsewhere)
		w.wantConnected(x, p, q)
	})
}

// The new process may be one of several copies. Only a new number outdates the others.
func TestANewProcessIsNotServedBeforeTheNumberIsReplaced(t *testing.T) {
	stalls(t, func(w *world, x, p, _ *machine) {
		x.kill(false)
		x.start()
		w.pass(time.Minute)
		if p.running().Met(x.id) != nil {
			w.t.Error("a new process is served with the old number")
		}
		w.pass(10 * time.Minute)
		w.wantAllConnected("after the stall")
	})
}

// A killed process may leave a record that can be read, but that a power loss would take back.
func TestALoadedRecordIsSavedBeforeItCounts(t *testing.T) {
	inWorld(t, func(w *world) {
		m := w.machine("n1-a", "10.0.0.1")
		m.restore(backup{text: []byte(`{"n2-b": {"number": "1-1"}}`)})
		m.disk.slow(func() time.Duration { return time.Second })
		records, began := m.start().records, time.Now()
		for range 2 {
			saved, err := records.set("n2-b", number{1, 1}, number{})
			if err != nil {
				t.Fatal(err)
			}
			<-saved.done
			if took := time.Since(began); took != 2*time.Second {
				t.Errorf("saved after %v, want the two fsyncs of one write", took)
			}
		}
	})
}

// slowCluster adds three machines with random slow disks and links, and returns the longest fsync.
func slowCluster(w *world) (x, p, q *machine, fsync time.Duration) {
	x, p, q = cluster(w)
	w.interval, w.roundTrip = DefaultInterval, rand.N[time.Duration](2)*300*time.Millisecond
	fsync = []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second}[rand.N(3)]
	for _, m := range w.machines {
		m.disk.slow([]func() time.Duration{
			nil, func() time.Duration { return fsync }, func() time.Duration { return rand.N(fsync) },
		}[rand.N(3)])
	}
	return x, p, q, fsync
}

func TestNoInnocentNodeIsRefusedWithSlowDisks(t *testing.T) {
	for range histories(t) / 3 {
		inWorld(t, func(w *world) {
			_, _, _, fsync := slowCluster(w)
			for _, m := range w.machines {
				m.disk.crashes(0.03)
			}
			for range 30 {
				w.happen(true)
				switch rand.N(8) {
				case 0, 1:
					w.reset()
				case 2:
					w.machines[rand.N(3)].disk.stall(rand.N(30 * time.Second))
				}
				w.pass(rand.N(4 * fsync))
			}
			for _, m := range w.machines {
				m.disk.crashes(0)
			}
			w.pass(30*time.Second + 2*fsync)
			for _, m := range w.machines {
				m.start()
			}
			w.pass(15*time.Second + replacement(fsync, w.roundTrip))
			w.wantAllConnected("at the end")
			for _, m := range w.machines {
				for _, reason := range m.refused() {
					t.Errorf("%s was refused: %v", m.id, reason)
				}
			}
		})
		if t.Failed() {
			return
		}
	}
}

// The test copies x at a random time, lets the original work with p for the bound of the package
// comment, and then starts the copy in its place.
func TestACopyIsRefusedAfterTheBoundForSlowDisks(t *testing.T) {
	const step = 100 * time.Millisecond
	for range histories(t) {
		inWorld(t, func(w *world) {
			x, p, q, fsync := slowCluster(w)
			for range rand.N(10) {
				w.happen(true)
			}
			for _, m := range w.machines {
				m.start()
			}
			longest := replacement(fsync, w.roundTrip)
			w.pass(rand.N(10*time.Second + 2*longest))
			y := x.clone("10.0.0.9")
			bound := max(DefaultInterval, longest) + longest + w.unnoticed
			for worked, resets := time.Duration(0), rand.N(3); worked <= bound; w.pass(step) {
				if len(x.refused())+len(p.refused()) > 0 {
					t.Errorf("refused: %v, %v", x.refused(), p.refused())
					return
				}
				if connected(x.running(), p.running()) {
					worked += step
				}
				if resets > 0 && rand.N(100) == 0 {
					w.reset()
					resets, bound = resets-1, bound+w.roundTrip
				}
			}
			x.kill(false)
			q.kill(false) // p alone must know better
			y.start()
			w.pass(10 * time.Second)
			w.wantRefused(y, ErrOutdated)
		})
		if t.Failed() {
			return
		}
	}
}

func TestTheIntervalCountsFromTheStartOfAReplacement(t *testing.T) {
	story(t, func(w *world, x, p, _ *machine) {
		for _, m := range w.machines {
			m.disk.slow(func() time.Duration { return 500 * time.Millisecond })
		}
		count := func() uint64 { return x.running().records.get(p.id).Number.count }
		before := count()
		w.pass(100 * w.interval)
		if got := count() - before; got < 99 {
			w.t.Errorf("%d replacements in 100 intervals", got)
		}
	})
}

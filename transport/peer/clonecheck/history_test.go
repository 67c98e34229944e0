package clonecheck

import (
	"errors"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// histories returns how many random histories a test runs.
func histories(t *testing.T) int {
	n := 300
	if testing.Short() {
		n = 30
	}
	if text := os.Getenv("CLONECHECK_HISTORIES"); text != "" {
		var err error
		if n, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	return n
}

// cluster adds three machines. The first is the one that a test copies. Its id is any of the three,
// because the lower one of two members dials and the higher one writes first.
func cluster(w *world) (x, p, q *machine) {
	ids := orders[rand.N(len(orders))]
	return w.machine(ids[0], "10.0.0.1"), w.machine(ids[1], "10.0.0.2"), w.machine(ids[2], "10.0.0.3")
}

// happen lets one random thing happen to a random machine, and some time pass.
func (w *world) happen(cuts bool) {
	m := w.machines[rand.N(len(w.machines))]
	switch chance := rand.N(10); {
	case chance < 6:
		m.start()
	case chance < 9:
		m.kill(rand.N(2) == 0)
	case cuts:
		w.cut()
	}
	if rand.N(2) == 0 {
		time.Sleep(rand.N(time.Second))
	} else {
		time.Sleep(rand.N(5 * time.Second))
	}
}

// cut breaks some connections silently, as a firewall does that has forgotten them.
func (w *world) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.cables {
		if rand.N(4) == 0 {
			w.unnoticed = silenceTimeout
			c.silent.Store(true)
		}
	}
}

func TestNoInnocentNodeIsRefused(t *testing.T) {
	for range histories(t) {
		inWorld(t, func(w *world) {
			w.interval = 3 * time.Second
			cluster(w)
			for _, m := range w.machines {
				m.disk.crashes(0.05)
			}
			for range 40 {
				w.happen(true)
			}
			for _, m := range w.machines {
				m.disk.crashes(0)
				m.start()
			}
			time.Sleep(15 * time.Second)
			synctest.Wait()
			for _, m := range w.machines {
				for _, reason := range m.refused() {
					t.Errorf("%s was refused: %v", m.id, reason)
				}
				for _, o := range w.machines {
					if a, b := m.running(), o.running(); m.id < o.id && a != nil && b != nil && !connected(a, b) {
						t.Errorf("%s and %s have not met", m.id, o.id)
					}
				}
			}
		})
		if t.Failed() {
			return
		}
	}
}

func TestNoTwoCopiesWorkAtOnceAndNoOldOneAtAll(t *testing.T) {
	for range histories(t) {
		inWorld(t, func(w *world) {
			w.interval = 3 * time.Second
			x, p, q := cluster(w)
			for _, m := range w.machines {
				m.disk.crashes(0.02)
			}
			cuts := rand.N(2) == 0
			for range rand.N(20) {
				w.happen(cuts)
			}
			y, old := x.clone("10.0.0.9"), x.backup()
			seen := witnesses{p: {}, q: {}}
			for range 30 {
				x.forgive()
				y.forgive()
				proven := seen.proven()
				w.happen(cuts)
				synctest.Wait()
				for _, m := range []*machine{x, y} {
					if proven == m && seen.proven() == m && len(m.refused()) > 0 && errors.Is(m.refused()[0], ErrRunsElsewhere) && !cuts {
						t.Errorf("%s was refused while another member served it: %v", m.address, m.refused())
					}
				}
				seen.wantOne(w, x, y)
				if x.running() == nil && rand.N(20) == 0 {
					x.restore(old)
				}
			}
			for m := range seen {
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

// witnesses are members with the last process of x that each has served, and when that was.
type witnesses map[*machine]struct {
	process *process
	by      *process // the member's
	at      time.Time
	now     bool // this was so when look was called last
}

// proven returns the machine whose process was served when look was last called, if the process that
// served it still runs.
func (s witnesses) proven() *machine {
	for m, last := range s {
		if last.by != nil && last.now && last.by == m.running() {
			return last.process.machine
		}
	}
	return nil
}

// wantOne fails the test if both machines' processes work with a member.
func (s witnesses) wantOne(w *world, x, y *machine) {
	w.t.Helper()
	if a, b := s.look(w, x), s.look(w, y); a != "" && b != "" {
		w.t.Errorf("%s works with one process of %s and %s with another one", a, x.id, b)
	}
}

// look returns the id of a member that serves this machine's process. It fails the test if the
// member has served another process later than the directory of this one was left.
func (s witnesses) look(w *world, x *machine) (id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for m, last := range s {
		works := x.process != nil && m.process != nil && x.process.takesPart.Load() && m.process.takesPart.Load() &&
			connected(x.process, m.process)
		if !works {
			if last.process != nil && last.process.machine == x {
				last.now = false
				s[m] = last
			}
			continue
		}
		if missed := last.at.Sub(x.process.state); last.process != x.process && missed > w.interval+w.unnoticed {
			w.t.Errorf("%s serves a process with a directory that misses %v", m.id, missed)
		}
		last.process, last.by, last.at, last.now = x.process, m.process, time.Now(), true
		s[m], id = last, m.id
	}
	return id
}

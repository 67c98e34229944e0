package virtual

import (
	"sync"
	"time"

	"lockd/gate"
)

// monitor looks at the nodes' tables regularly, for violations that no single answer
// shows.
type monitor struct {
	world *world

	mu sync.Mutex
	// waiting has the runs whose clients wait for an answer, each with the time since
	// which the table has no request of it; zero while it has one.
	waiting map[string]time.Time
	// asleep has the sessions that must expire.
	asleep map[*lease]bool
	// hashes has the table's hash at recent indices.
	hashes map[uint64]uint64
	latest uint64
	// leading is the leader of term, which was ready at ready.
	leading string
	term    uint64
	ready   time.Time
}

func newMonitor(w *world) *monitor {
	return &monitor{world: w, waiting: make(map[string]time.Time), asleep: make(map[*lease]bool), hashes: make(map[uint64]uint64)}
}

// expectAnswer records that a client waits for the end of the run's request, until over
// is called.
func (s *monitor) expectAnswer(run string) (over func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[run] = time.Time{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waiting, run)
	}
}

// expectExpiry records that the session gets no more keepalives.
func (s *monitor) expectExpiry(l *lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asleep[l] = true
}

func (s *monitor) run() {
	for s.world.sleep(monitorInterval) {
		s.look()
	}
}

func (s *monitor) look() {
	w := s.world
	leader := w.leader()
	for _, m := range w.members {
		p := w.process(m)
		if p == nil {
			continue
		}
		view, index, _, _ := p.node.Stale()
		s.compare(m, index, view.Hash())
		if m == leader {
			s.examine(leader, view)
			w.checkLatest(view)
		}
	}
}

// compare checks that tables at the same index are equal.
func (s *monitor) compare(node string, index, hash uint64) {
	s.mu.Lock()
	known, seen := s.hashes[index]
	s.hashes[index] = hash
	if index > s.latest {
		s.latest = index
		if len(s.hashes) > hashesKept {
			for i := range s.hashes {
				if i+hashesKept/2 < index {
					delete(s.hashes, i)
				}
			}
		}
	}
	s.mu.Unlock()
	if seen && known != hash {
		s.world.violated("%s differs from another node at index %d", node, index)
	}
}

// examine looks for sessions that live too long and for clients that get no answer.
// Both count only while the cluster is healthy.
func (s *monitor) examine(leader string, view *gate.View) {
	w, now, calm := s.world, time.Now(), s.world.healthySince()
	s.mu.Lock()
	defer s.mu.Unlock()
	if term := view.Counters().Term; term != s.term || leader != s.leading {
		s.term, s.leading, s.ready = term, leader, now
		w.counters.elections.Add(1)
	}
	for run, since := range s.waiting {
		switch request := view.RequestOf(gate.Owner{Run: run}); {
		case request != nil || calm.IsZero():
			s.waiting[run] = time.Time{}
		case since.Before(calm): // trouble may have come and gone unseen: without a leader nobody looks
			s.waiting[run] = now
		case now.Sub(since) > w.timing.Answer+2*time.Second:
			delete(s.waiting, run)
			w.violated("nobody answers %s, whose request ended more than %v ago", run, now.Sub(since))
		}
	}
	for l := range s.asleep {
		id, _ := gate.ParseSessionID(l.id)
		if _, lives := view.Session(id); !lives {
			delete(s.asleep, l)
			w.counters.expiries.Add(1)
			continue
		}
		if calm.IsZero() {
			continue
		}
		from := latest(w.checker.triedAt(l), s.ready, calm)
		if late := now.Sub(from) - l.ttl - time.Second; late > 2*monitorInterval {
			delete(s.asleep, l)
			w.violated("session %s lives %v longer than its TTL of %v and a second", l.id, late, l.ttl)
		}
	}
}

func latest(times ...time.Time) time.Time {
	last := times[0]
	for _, t := range times {
		if t.After(last) {
			last = t
		}
	}
	return last
}

// check rebuilds the table from its contents, which verifies every invariant.
func check(view *gate.View) error {
	load := gate.NewLoader(view.Counters())
	for x := range view.AllSessions() {
		load.Session(x)
	}
	for x := range view.AllTasks() {
		load.Task(x)
	}
	for x := range view.AllAcks() {
		load.Acks(x)
	}
	for x := range view.AllReplies() {
		load.Reply(x)
	}
	for x := range view.AllHolds() {
		load.Hold(x)
	}
	for x := range view.AllRequests() {
		load.Request(x)
	}
	for x := range view.AllEndings() {
		load.Ending(x)
	}
	for x := range view.AllBreaks() {
		load.Break(x)
	}
	_, err := load.Table()
	return err
}

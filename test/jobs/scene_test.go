package jobs

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	// patience is how long anything may take on a busy machine.
	patience = time.Minute
	// With longLease, a lock that is not released outlasts patience.
	longLease  = "--ttl 10m -k 20s"
	shortLease = "--ttl 6s"
)

// A scene is one job that a fault hits, and the jobs that wait behind it.
type scene struct {
	*site
	t       *testing.T
	number  int
	random  *rand.Rand
	journal string
}

func (s *site) newScene(t *testing.T, number int) *scene {
	c := &scene{s, t, number, rand.New(rand.NewPCG(*seed, uint64(number))), filepath.Join(real.PublicDir(t), "journal")}
	c.check(os.WriteFile(c.journal, nil, 0o644))
	return c
}

func (s *scene) play(shape shape, fault fault) {
	lease, manner := longLease, patient
	if fault.expires {
		lease = shortLease
	}
	if fault.isStubborn {
		manner = stubborn
	}
	first := s.start("first", manner, fmt.Sprintf("%s jobs/%d/app %s", lease, s.number, shape.line))
	s.awaitWorkers(first, shape.workers)
	// A short lease may end early on a busy machine. A job that waits could then get its lock before the freeze.
	freezes := s.random.IntN(3) == 0
	if freezes && fault.expires {
		s.freeze()
	}
	waiting := s.startWaiters(shape.isRemote)
	if freezes && !fault.expires {
		s.freeze()
	}
	real.Pause(s.t.Context(), time.Duration(s.random.Int64N(int64(300*time.Millisecond))))

	fault.hit(first)
	if freezes {
		s.unfreezeAfterHotfix(shape)
	}
	for _, j := range waiting {
		s.awaitWorkers(j, 1)
	}
	first.heal()
	for _, j := range append(waiting, first) {
		real.Await(s.t, patience, j.name+" exits", j.hasExited)
	}
	real.Pause(s.t.Context(), 5*stepTime) // a worker that was left shows itself

	traces := s.traces()
	for _, v := range violations(traces) {
		s.t.Error(v)
	}
	if done := traces[first.name].done; fault.isGentle && done != shape.workers {
		s.t.Errorf("%d of %d workers have finished their clean-up", done, shape.workers)
	}
}

// startWaiters returns two jobs that stand in the queue.
func (s *scene) startWaiters(isRemote bool) (waiting []*job) {
	fitting := slices.DeleteFunc(slices.Clone(shapes), func(c shape) bool { return c.isRemote != isRemote })
	locks := [][2]string{{"writer", "jobs/%d/app"}}
	if !isRemote { // a fence knows neither trees nor readers
		locks = append(locks, [2]string{"reader", "--shared jobs/%d/app"}, [2]string{"tree", "--tree jobs/%d"})
	}
	for i := range 2 {
		lock := pick(s.random, locks)
		arguments := fmt.Sprint(longLease, " ", fmt.Sprintf(lock[1], s.number), " ", pick(s.random, fitting).line)
		waiting = append(waiting, s.start(fmt.Sprint(lock[0], i), brief, arguments))
	}
	for _, j := range waiting {
		real.Await(s.t, patience, j.name+" waits", func() bool {
			return j.hasExited() || strings.Contains(j.output(), "queue")
		})
	}
	return waiting
}

func (s *scene) awaitWorkers(j *job, count int) {
	s.t.Helper()
	haveBegun := func() bool {
		t := s.traces()[j.name]
		return t != nil && len(t.signals) >= count
	}
	ended := real.Poll(patience, func() bool {
		real.Pause(s.t.Context(), 3*stepTime) // to read the journal takes time
		return j.hasExited() || haveBegun()
	})
	switch {
	case !ended:
		s.t.Fatalf("%s does not start: the lock stays", j.name)
	case !haveBegun():
		s.t.Fatalf("%s has exited without its work", j.name)
	}
}

func (s *scene) traces() map[string]*trace {
	text, err := os.ReadFile(s.journal)
	s.check(err)
	return readJournal(string(text))
}

func (s *scene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

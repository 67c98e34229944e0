package client

import (
	"slices"
	"sync"

	"lockd/api"
)

// seqs numbers the commands of one session, so that the cluster applies each once
// (rule 12). It also tells the cluster which answers have arrived: the cluster keeps
// the others for repeats, and only a limited number of them.
type seqs struct {
	mu   sync.Mutex
	last uint64
	// open has the seqs of the commands without an answer, in ascending order.
	open []uint64
	// done has the seqs that were answered and that no command reports yet. Only one command
	// reports each: a thousand commands with the same long list would delay the keepalives.
	done []uint64
	// abandoned has the seqs of the acquires that were given up without a response, by run. The command that takes
	// such a seq from done may be late, too, so the run's releases also report it.
	abandoned map[string][]uint64
}

// next returns the seq of a new command and what to report with it.
func (s *seqs) next() api.Once {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	s.open = append(s.open, s.last)
	return s.report(s.last)
}

// renew returns the seq of once with a new report.
func (s *seqs) renew(once api.Once) api.Once {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = append(s.done, once.Done...)
	return s.report(once.Seq)
}

// report returns the seqs that are done. The caller must hold s.mu.
func (s *seqs) report(seq uint64) api.Once {
	acked := s.open[0] - 1
	s.done = slices.DeleteFunc(s.done, func(d uint64) bool { return d <= acked })
	once := api.Once{Seq: seq, Acked: acked}
	if n := min(len(s.done), maxDone); n > 0 {
		slices.Sort(s.done)
		once.Done = slices.Clone(s.done[:n])
		s.done = slices.Delete(s.done, 0, n)
	}
	return once
}

// finish records that the command was answered or given up. applied says that the
// cluster has applied it and so has read its report.
func (s *seqs) finish(once api.Once, applied bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, found := slices.BinarySearch(s.open, once.Seq); found {
		s.open = slices.Delete(s.open, i, i+1)
	}
	if !applied {
		s.done = append(s.done, once.Done...)
	}
	s.done = append(s.done, once.Seq)
}

// abandon records that an acquire of run may still arrive. It keeps the latest maxDone for each run.
func (s *seqs) abandon(run string, seq uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandoned == nil {
		s.abandoned = make(map[string][]uint64)
	}
	all := append(s.abandoned[run], seq)
	s.abandoned[run] = all[max(0, len(all)-maxDone):]
}

// abandonedBy returns the seqs that a release of run must report.
func (s *seqs) abandonedBy(run string) []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.abandoned[run])
}

// forget undoes abandon for seqs that the cluster now refuses.
func (s *seqs) forget(run string, reported []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rest := slices.DeleteFunc(s.abandoned[run], func(seq uint64) bool { return slices.Contains(reported, seq) })
	if len(rest) == 0 {
		delete(s.abandoned, run)
	} else {
		s.abandoned[run] = rest
	}
}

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

package client

import (
	"math/rand/v2"
	"slices"
	"testing"

	"lockd/api"
)

func TestSeqsReportWhichAnswersArrived(t *testing.T) {
	var s seqs
	expect := func(when string, got api.Once, acked uint64, done ...uint64) {
		t.Helper()
		if got.Acked != acked || !slices.Equal(got.Done, done) {
			t.Errorf("%s: %+v, want acked %d and done %d", when, got, acked, done)
		}
	}
	first, second, third := s.next(), s.next(), s.next()
	if first.Seq != 1 || second.Seq != 2 || third.Seq != 3 {
		t.Fatalf("seqs %+v %+v %+v", first, second, third)
	}
	expect("no answer yet", third, 0)
	s.finish(second, true)
	fourth := s.next()
	expect("after 2", fourth, 0, 2)
	s.finish(fourth, true) // the cluster has read the report of 2
	fifth := s.next()
	expect("after 4", fifth, 0, 4)
	s.finish(fifth, false) // it may not have read the report of 4
	third = s.renew(third)
	expect("after 5", third, 0, 4, 5)
	expect("while 3 reports them", s.renew(first), 0)
	s.finish(first, true)
	expect("after 1", s.renew(third), 2, 4, 5)
	s.finish(third, true)
	expect("after 3", s.next(), 5)
}

// In whatever order answers arrive, a report never names a command that is still open, and
// in the end the cluster knows of all answers.
func TestSeqsNeverReportAnOpenCommand(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var s seqs
	var open []api.Once
	reported := 0
	for range 20_000 {
		if len(open) < 50 && r.IntN(2) == 0 {
			next := s.next()
			for _, o := range open {
				if o.Seq <= next.Acked || slices.Contains(next.Done, o.Seq) {
					t.Fatalf("%+v reports the open command %d", next, o.Seq)
				}
			}
			if len(next.Done) > 100 {
				t.Fatalf("%d done seqs in one command", len(next.Done))
			}
			open = append(open, next)
		} else if len(open) > 0 {
			i := r.IntN(len(open))
			applied := r.IntN(4) > 0
			if applied {
				reported += len(open[i].Done)
			}
			s.finish(open[i], applied)
			open = slices.Delete(open, i, i+1)
		}
	}
	for _, o := range open {
		s.finish(o, true)
	}
	if last := s.next(); last.Acked != last.Seq-1 || len(s.done) != 0 || len(s.open) != 1 {
		t.Errorf("%+v, with %d done and %d open", last, len(s.done), len(s.open))
	}
	if reported == 0 {
		t.Error("no command reported others as done")
	}
}

package votestore

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"lockd/cluster/raftstore"

	"github.com/hashicorp/raft"
)

// newStore returns a store whose writes wait for a value from results, and the votes that it has written.
func newStore(t *testing.T, results chan error) (*Store, *[]string) {
	written := new([]string)
	s, err := New(raft.NewInmemStore(), func(v raftstore.Vote) error {
		*written = append(*written, fmt.Sprintf("%d %d %s", v.Term, v.VoteTerm, v.Candidate))
		return <-results
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, written
}

func TestAVoteIsOneWriteAndIsNeverSplit(t *testing.T) {
	results := make(chan error)
	close(results)
	s, written := newStore(t, results)
	for term, candidate := range []string{"a", "b"} {
		_ = s.SetUint64([]byte(termKey), uint64(term+1))
		_ = s.SetUint64([]byte(voteTermKey), uint64(term+1))
		if candidate == "b" { // a response to another message leaves in the middle of the vote
			_ = s.Saved().Wait()
		}
		_ = s.Set([]byte(candidateKey), []byte(candidate))
		_ = s.Saved().Wait()
		_ = s.SetUint64([]byte(termKey), uint64(term+1))
		_ = s.Saved().Wait()
	}
	if want := []string{"1 1 a", "2 1 a", "2 2 b"}; !slices.Equal(*written, want) {
		t.Errorf("writes %q, want %q", *written, want)
	}
}

func TestAChangeDuringAWriteNeedsAnotherWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make(chan error)
		s, _ := newStore(t, results)
		s.Saved()
		_ = s.SetUint64([]byte(termKey), 2)
		second := s.Saved()
		results <- nil
		synctest.Wait()
		select {
		case <-second.Done():
			t.Error("term 2 counts as stored after the write of term 0")
		default:
			results <- nil
		}
	})
}

func TestNothingElseIsWrittenBeforeTheTerm(t *testing.T) {
	results, failure := make(chan error, 1), errors.New("input/output error")
	results <- failure
	s, _ := newStore(t, results)
	_ = s.SetUint64([]byte(termKey), 2)
	log, snapshots := s.Log(raft.NewInmemStore()), s.Snapshots(raft.NewInmemSnapshotStore())
	_, created := snapshots.Create(raft.SnapshotVersionMax, 1, 2, raft.Configuration{}, 1, nil)
	for i, err := range []error{created, log.StoreLog(&raft.Log{Index: 1, Term: 2}), log.DeleteRange(1, 1)} {
		if !errors.Is(err, failure) {
			t.Errorf("write %d: %v", i, err)
		}
	}
}

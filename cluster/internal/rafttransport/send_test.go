package rafttransport

import (
	"io"
	"testing"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/parallelwrite"
	"lockd/cluster/internal/quiesce"
	"lockd/cluster/internal/votestore"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// slowTransport takes a while for everything, and answers as it is told.
type slowTransport struct {
	raft.Transport
	raft.WithPreVote
	took   func()
	answer raft.AppendEntriesResponse
	err    error
}

func (s *slowTransport) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	s.took()
	*resp = s.answer
	return s.err
}

func TestOnlySuccessCountsAndFromTheTimeOfSending(t *testing.T) {
	start := time.Unix(100, 0)
	yes := raft.AppendEntriesResponse{Term: 5, Success: true}
	for _, x := range []struct {
		name   string
		answer raft.AppendEntriesResponse
		err    error
		want   time.Time
	}{
		{"success", yes, nil, start},
		{"refused", raft.AppendEntriesResponse{Term: 5}, nil, time.Time{}},
		{"a later term", raft.AppendEntriesResponse{Term: 6, Success: true}, nil, time.Time{}},
		{"no answer", yes, io.EOF, time.Time{}},
	} {
		now := start
		var accepted time.Time
		inner := &slowTransport{took: func() { now = now.Add(time.Second) }, answer: x.answer, err: x.err}
		log, err := parallelwrite.New(raft.NewInmemStore())
		must(t, err)
		votes, err := votestore.New(raft.NewInmemStore(), nil)
		must(t, err)
		must(t, votes.SetUint64([]byte("CurrentTerm"), 5))
		e := env.New("n1", env.Timing{}, func() time.Time { return now }, hclog.NewNullLogger(), nil)
		trans := New(e, Config{
			Network: inner, Log: log, Votes: votes, Pacer: quiesce.New(time.Second),
			Accepted: func(_ *raft.AppendEntriesRequest, _ raft.ServerID, sent time.Time) { accepted = sent },
		})
		err = trans.AppendEntries("n2", "n2", &raft.AppendEntriesRequest{Term: 5}, new(raft.AppendEntriesResponse))
		if err != x.err {
			t.Errorf("%s: error %v", x.name, err)
		}
		if !accepted.Equal(x.want) {
			t.Errorf("%s: accepted as of %v, want %v", x.name, accepted, x.want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"lockd/cluster/internal/votestore"
	"lockd/cluster/parallelwrite"
	"lockd/cluster/quiesce"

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
		{"no answer", yes, errCut, time.Time{}},
	} {
		now := start
		var accepted time.Time
		inner := &slowTransport{took: func() { now = now.Add(time.Second) }, answer: x.answer, err: x.err}
		log, err := parallelwrite.New(raft.NewInmemStore())
		must(t, err)
		votes, err := votestore.New(raft.NewInmemStore(), nil)
		must(t, err)
		must(t, votes.SetUint64([]byte("CurrentTerm"), 5))
		trans := &transport{
			Transport: inner, log: log, votes: votes, pacer: quiesce.New(time.Second),
			now:      func() time.Time { return now },
			isSilent: func() bool { return false }, running: t.Context(),
			accepted: func(_ *raft.AppendEntriesRequest, _ raft.ServerID, sent time.Time) { accepted = sent },
		}
		err = trans.AppendEntries(n2, n2, &raft.AppendEntriesRequest{Term: 5}, new(raft.AppendEntriesResponse))
		if err != x.err {
			t.Errorf("%s: error %v", x.name, err)
		}
		if !accepted.Equal(x.want) {
			t.Errorf("%s: accepted as of %v, want %v", x.name, accepted, x.want)
		}
	}
}

// countingTransport counts the AppendEntries that a node sends.
type countingTransport struct {
	raft.Transport
	raft.WithPreVote
	sent *atomic.Int64
}

func (c countingTransport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	c.sent.Add(1)
	return c.Transport.AppendEntries(id, addr, args, resp)
}

func TestAnIdleLeaderSendsLittleAndAnswersAtOnce(t *testing.T) {
	var sent atomic.Int64
	inTunedCluster(t, func(config *Config) {
		config.Transport = countingTransport{config.Transport, config.Transport.(raft.WithPreVote), &sent}
	}, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		term := leader.raft.CurrentTerm()
		time.Sleep(time.Second)
		sent.Store(0)
		time.Sleep(time.Minute)
		if each := sent.Load() / 60 / 2; each > 4 || leader.raft.CurrentTerm() != term {
			t.Errorf("%d messages a second to each follower; term %d became %d", each, term, leader.raft.CurrentTerm())
		}
		for i := range 20 {
			time.Sleep(time.Second + 13*time.Millisecond) // another moment of the interval each time
			began := time.Now()
			if i%2 == 0 {
				openSession(t, leader, time.Hour)
			} else {
				holder(t, leader, "k")
			}
			if took := time.Since(began); took > 10*time.Millisecond {
				t.Errorf("request %d took %v", i, took)
			}
		}
	})
}

package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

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
		term := leader.replica.RaftTerm()
		time.Sleep(time.Second)
		sent.Store(0)
		time.Sleep(time.Minute)
		if each := sent.Load() / 60 / 2; each > 4 || leader.replica.RaftTerm() != term {
			t.Errorf("%d messages a second to each follower; term %d became %d", each, term, leader.replica.RaftTerm())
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

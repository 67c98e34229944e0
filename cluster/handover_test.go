package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// lateVotesTransport delays the requests for votes while late is set, as a busy machine would.
type lateVotesTransport struct {
	raft.Transport
	raft.WithPreVote
	late *atomic.Bool
}

func (l lateVotesTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, request *raft.RequestVoteRequest,
	response *raft.RequestVoteResponse,
) error {
	if l.late.Load() {
		time.Sleep(700 * time.Millisecond)
	}
	return l.Transport.RequestVote(id, to, request, response)
}

// The former leader learns of the new term from a response, before its successor asks for votes.
func TestALeaderThatHandsOverDoesNotStandAgainstItsSuccessor(t *testing.T) {
	late := map[string]*atomic.Bool{n1: {}, n2: {}, n3: {}}
	tune := func(c *Config) {
		c.Transport = lateVotesTransport{c.Transport, c.Transport.(raft.WithPreVote), late[c.ID]}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		old := c.leader()
		time.Sleep(2 * time.Second)
		successor, term := c.followers(old)[0], old.replica.RaftTerm()
		late[string(successor.env.ID)].Store(true)
		must(t, old.TransferLeadership(t.Context(), string(successor.env.ID)))
		time.Sleep(5 * time.Second)
		if leader := c.leader(); leader != successor || leader.replica.RaftTerm() != term+1 {
			t.Errorf("%s leads in term %d, want %s in %d", leader.env.ID, leader.replica.RaftTerm(),
				successor.env.ID, term+1)
		}
	})
}

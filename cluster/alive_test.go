package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"lockd/fsm"

	"github.com/hashicorp/raft"
)

func TestANodeWithoutAQuorumIsAlive(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		c.network.isolate(leader.config.ID)
		for range 3 { // as a leader, a follower and a candidate
			must(t, leader.Alive(within(t, 10*time.Second)))
			time.Sleep(10 * time.Second)
		}
		for _, follower := range c.followers(leader) {
			must(t, follower.Alive(within(t, 10*time.Second)))
		}
	})
}

// hangingTransport lets a test hang raft's main loop, which decodes the address of each candidate.
type hangingTransport struct {
	raft.Transport
	raft.WithPreVote
	release chan struct{}
}

func (h hangingTransport) DecodePeer(address []byte) raft.ServerAddress {
	if string(address) == "hang" {
		<-h.release
	}
	return h.Transport.DecodePeer(address)
}

func TestANodeWhoseMainLoopHangsIsFoundOut(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		var release chan struct{}
		inTunedCluster(t, func(config *Config) {
			if release == nil {
				release = make(chan struct{})
			}
			config.Transport = hangingTransport{config.Transport, config.Transport.(raft.WithPreVote), release}
		}, func(t *testing.T, c *testCluster) {
			leader := c.leader()
			n := map[string]*Node{"leader": leader, "follower": c.followers(leader)[0]}[role]
			header := n.parts().Transport.Header()
			header.Addr = []byte("hang")
			go n.parts().Transport.Deliver(t.Context(), raft.RPC{Command: &raft.RequestVoteRequest{RPCHeader: header}})
			time.Sleep(time.Millisecond)
			if err := n.Alive(within(t, 15*time.Second)); !errors.Is(err, context.DeadlineExceeded) ||
				n.Hung() == nil || n.Ready() == nil {
				t.Errorf("the %s hangs: alive: %v; hung: %v; ready: %v", role, err, n.Hung(), n.Ready())
			}
			next := c.leader()
			if _, works := next.leadership.Current().Progress(n.env.ID); next == n || works {
				t.Errorf("the %s hangs; %s leads, and takes it for working: %v", role, next.env.ID, works)
			}
			n.parts().Transport.Installing.Store(&raft.InstallSnapshotRequest{LastLogIndex: n.replica.Applied() + 1})
			must(t, n.Alive(within(t, 10*time.Second)))
			n.parts().Transport.Installing.Store(nil)
			close(release)
			time.Sleep(5 * time.Second)
			must(t, errors.Join(n.Alive(within(t, 10*time.Second)), n.Hung(), n.Ready()))
		})
	}
}

func TestANodeThatAppliesNothingIsNotAlive(t *testing.T) {
	var hangs atomic.Bool
	var release chan struct{}
	inTunedCluster(t, func(config *Config) {
		config.OnApply = func(*fsm.Applied) {
			if hangs.Load() {
				<-release
			}
		}
	}, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		release = make(chan struct{})
		defer close(release)
		hangs.Store(true)
		_, _ = leader.Do(within(t, time.Second), acquire("run-1", "k"))
		for _, n := range c.nodes {
			wantError(t, n.Alive(within(t, 10*time.Second)), context.DeadlineExceeded)
		}
	})
}

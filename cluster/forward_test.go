package cluster

import (
	"sync"
	"testing"
	"time"

	"lockd/cluster/internal/router"
)

// silentLink takes everything and answers nothing.
type silentLink struct{}

func (silentLink) Send(string, byte, []byte, func([]byte, bool, error)) (func(), error) {
	return func() {}, nil
}

// A node that stops gives up its batches, including one that it is about to send and whose timer is not set yet.
func TestABatchCanFailWhileItIsBeingSent(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	inClusterOf(t, 1, func(config *Config) { config.Link = silentLink{} }, func(t *testing.T, c *testCluster) {
		n := c.leader()
		stop := make(chan struct{})
		var givingUp sync.WaitGroup
		givingUp.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					n.proposer.FailForwarded()
				}
			}
		})
		to := router.Leader{Peer: n2, Term: n.replica.RaftTerm()}
		for range 10_000 {
			batch, answers := one(release("run-1", "k"))
			cmd := batch.Proposals[0].Command
			cmd.Session.Number, cmd.Seq = 1, 1 // so that it does not wait for the log
			n.proposer.Send(to, batch)
			if v := <-answers; v.Err == nil {
				t.Fatal("an answer from nowhere")
			}
		}
		close(stop)
		givingUp.Wait()
		time.Sleep(n.config.Timing.Answer)
		if left := n.proposer.Forwarded(); left != 0 {
			t.Errorf("%d calls are never forgotten", left)
		}
	})
}

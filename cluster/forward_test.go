package cluster

import (
	"sync"
	"testing"
	"time"
)

func TestALaterTermSupersedesForwardedBatches(t *testing.T) {
	for _, x := range []struct {
		name     string
		answered bool
		term     uint64
		leader   string
		want     bool
	}{
		{"an earlier term that is applied late", false, 4, n1, false},
		{"the term of the call", false, 5, n2, false},
		{"the same leader again, no answer yet", false, 6, n2, false},
		{"the same leader again, which forgot who waits", true, 6, n2, true},
		{"another leader", false, 6, n3, true},
		{"another leader, after the answer", true, 6, n3, true},
		{"the term of the answer", true, 5, n2, false},
	} {
		f := &forwardedBatch{peer: n2, term: 5, answered: x.answered}
		if got := f.isSuperseded(x.term, x.leader); got != x.want {
			t.Errorf("%s: %t", x.name, got)
		}
	}
}

// silentLink takes everything and answers nothing.
type silentLink struct{}

func (silentLink) Send(string, byte, []byte, func([]byte, bool, error)) (func(), error) {
	return func() {}, nil
}

// Found by 100 hours of virtual time: a node that was killed gave up a batch that
// it was just about to send, whose timer was not set yet.
func TestABatchCanFailWhileItIsBeingSent(t *testing.T) {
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
					n.forwarded.failIf(func(*forwardedBatch) bool { return true }, ErrShuttingDown)
				}
			}
		})
		answers := make(chan attemptResult, 1)
		for range 10_000 {
			p := &proposal{command: []byte("x"), done: func(_ int, v attemptResult) { answers <- v }}
			n.forward(leaderRef{peer: n2, term: n.raft.CurrentTerm()}, []*proposal{p}, func() {})
			if v := <-answers; v.err == nil {
				t.Fatal("an answer from nowhere")
			}
		}
		close(stop)
		givingUp.Wait()
		time.Sleep(n.config.Timing.Answer)
		if left := len(n.forwarded.all); left != 0 {
			t.Errorf("%d calls are never forgotten", left)
		}
	})
}

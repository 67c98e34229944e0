package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/gate"
)

// keyQuery asks who holds a key. The answer to "long" is a quarter of a batch, "slow" takes
// long, and "panic" panics.
type keyQuery string

func (q keyQuery) Encode() []byte { return []byte(q) }

func (q keyQuery) Answer(view *gate.View, index uint64, left replica.TTLLeft) []byte {
	switch q {
	case "long":
		return []byte(strings.Repeat("x", replica.MaxReadBytes/4))
	case "slow":
		time.Sleep(20 * time.Millisecond)
	case "panic":
		panic("on purpose")
	}
	return holderReader(view, index, left, []byte(q))
}

func inClusterWithQueries(t *testing.T, test func(t *testing.T, c *testCluster, leader *Node, tap *wireTap)) {
	tap := &wireTap{calls: make(map[byte][]string)}
	inTunedCluster(t, func(c *Config) {
		c.Link = tappedLink{c.Link, tap}
		c.Reader = func(view *gate.View, index uint64, left replica.TTLLeft, query []byte) []byte {
			return keyQuery(query).Answer(view, index, left)
		}
	}, func(t *testing.T, c *testCluster) {
		leader := c.leader() // it makes reads of its own
		tap.mu.Lock()
		clear(tap.calls)
		tap.mu.Unlock()
		test(t, c, leader, tap)
	})
}

func (w *wireTap) count(kind byte) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.calls[kind])
}

func askAll(ctx context.Context, n *Node, queries ...Query) (answers []string, errs []error) {
	answers, errs = make([]string, len(queries)), make([]error, len(queries))
	var waiting sync.WaitGroup
	waiting.Add(len(queries))
	n.SubmitQueries(ctx, queries, func(nth int, answer []byte, _ uint64, err error) {
		answers[nth], errs[nth] = string(answer), err
		waiting.Done()
	})
	waiting.Wait()
	return answers, errs
}

func TestQueriesShareAMessageAndGetTheirOwnAnswers(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, tap *wireTap) {
		var queries []Query
		for i := range replica.MaxReads + 10 {
			do(t, leader, acquire(fmt.Sprint("run-", i), fmt.Sprint(i)), gate.Acquired)
			queries = append(queries, keyQuery(fmt.Sprint(i)))
		}
		for _, n := range []*Node{leader, c.followers(leader)[0]} {
			answers, errs := askAll(t.Context(), n, queries...)
			for i := range queries {
				if errs[i] != nil || answers[i] != fmt.Sprint("run-", i) {
					t.Errorf("%s: key %d is held by %q: %v", n.env.ID, i, answers[i], errs[i])
				}
			}
		}
		if together, alone := tap.count(rpc.KindReads), tap.count(rpc.KindRead); together != 2 || alone != 0 {
			t.Errorf("%d messages with several queries, and %d with one", together, alone)
		}
	})
}

func TestQueriesBehindLongAnswersGoOneByOne(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, tap *wireTap) {
		long := keyQuery("long")
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		queries := []Query{keyQuery("panic"), long, long, long, long, long, keyQuery("k")}
		for _, n := range []*Node{leader, c.followers(leader)[0]} {
			answers, errs := askAll(t.Context(), n, queries...)
			for _, err := range errs {
				must(t, err)
			}
			if answers[0] != "" || len(answers[5]) != replica.MaxReadBytes/4 || answers[6] != "run-1" {
				t.Errorf("%s: %.20q", n.env.ID, answers)
			}
		}
		if alone := tap.count(rpc.KindRead); alone != 2 {
			t.Errorf("%d queries went alone", alone)
		}
	})
}

func TestACheapQueryDoesNotWaitForTheCostlyOnesBehindIt(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, _ *wireTap) {
		queries := append([]Query{keyQuery("k")}, slices.Repeat([]Query{keyQuery("slow")}, 20)...)
		answered := make(chan int, len(queries))
		began := time.Now()
		leader.SubmitQueries(t.Context(), queries, func(nth int, _ []byte, _ uint64, _ error) { answered <- nth })
		if nth, took := <-answered, time.Since(began); nth != 0 || took > 100*time.Millisecond {
			t.Errorf("query %d was the first, after %v", nth, took)
		}
		for range queries[1:] {
			<-answered
		}
	})
}

func TestAbandonedQueriesAreNotSent(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, tap *wireTap) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, errs := askAll(ctx, c.followers(leader)[0], keyQuery("a"), keyQuery("b"))
		if wantError(t, errs[1], context.Canceled); tap.count(rpc.KindReads)+tap.count(rpc.KindRead) > 0 {
			t.Error("the leader was asked")
		}
	})
}

// A query that joined a batch which is on its way would get an answer from before it was made.
func TestAQuerySeesAllThatWasAnsweredBeforeIt(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, _ *wireTap) {
		follower := c.followers(leader)[0]
		ctx, stop := context.WithCancel(t.Context())
		var others sync.WaitGroup
		defer others.Wait()
		defer stop()
		for i := range 5 {
			others.Go(func() {
				for time.Sleep(time.Duration(i) * latency / 3); ctx.Err() == nil; {
					askAll(ctx, follower, keyQuery("k"), keyQuery("k"))
				}
			})
		}
		for i := range 20 {
			run := fmt.Sprint("run-", i)
			do(t, leader, acquire(run, "k"), gate.Acquired)
			if answer, _, err := query(ctx, follower, keyQuery("k")); err != nil || string(answer) != run {
				t.Fatalf("held by %q, want %s: %v", answer, run, err)
			}
			do(t, leader, release(run, "k"), gate.Released)
		}
	})
}

func TestADeposedLeaderAnswersNoBatchOfQueries(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, _ *wireTap) {
		old := leader
		c.network.isolate(string(old.env.ID))
		time.Sleep(2 * latency)
		_, errs := askAll(t.Context(), old, keyQuery("a"), keyQuery("b"))
		for _, err := range errs {
			wantError(t, err, ErrNoLeader)
		}
	})
}

func TestQueriesAreAnsweredWhenTheNodeStops(t *testing.T) {
	inClusterWithQueries(t, func(t *testing.T, c *testCluster, leader *Node, _ *wireTap) {
		follower := c.followers(leader)[0]
		c.network.isolate(string(follower.env.ID))
		failed := make(chan []error)
		go func() {
			_, errs := askAll(t.Context(), follower, keyQuery("a"), keyQuery("b"))
			failed <- errs
		}()
		synctest.Wait()
		c.stop(string(follower.env.ID))
		_, later := askAll(t.Context(), follower, keyQuery("c"))
		for _, err := range append(<-failed, later...) {
			wantError(t, err, ErrShuttingDown)
		}
	})
}

// query submits one query and waits for its answer.
func query(ctx context.Context, n *Node, q Query) (answer []byte, index uint64, err error) {
	done := make(chan struct{})
	n.SubmitQueries(ctx, []Query{q}, func(_ int, a []byte, i uint64, e error) {
		answer, index, err = a, i, e
		close(done)
	})
	<-done
	return answer, index, err
}

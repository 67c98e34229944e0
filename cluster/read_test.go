package cluster

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"lockd/gate"
)

func TestARefusedTryWritesNoLogEntry(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		for _, n := range append(c.followers(leader), leader) {
			do(t, n, acquire("run-2", "k"), gate.Occupied)
			before := leader.parts().Raft.LastIndex()
			for range 5 {
				reply := do(t, n, acquire("run-2", "k"), gate.Occupied)
				if h := reply.Result.Conflicts[0].Holders; len(h) != 1 || h[0].Run != "run-1" || reply.Index == 0 {
					t.Errorf("%+v at %d", h, reply.Index)
				}
			}
			if after := leader.parts().Raft.LastIndex(); after != before {
				t.Errorf("%d entries for tries through %s", after-before, n.env.ID)
			}
		}
	})
}

func TestATryAfterTheReleaseIsGranted(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for _, n := range append(c.followers(leader), leader) {
			do(t, leader, acquire("run-1", "k"), gate.Acquired)
			do(t, n, acquire("run-2", "k"), gate.Occupied)
			do(t, n, acquire("run-2", "k"), gate.Occupied)
			do(t, leader, release("run-1", "k"), gate.Released)
			do(t, n, acquire("run-2", "k"), gate.Acquired)
			do(t, n, release("run-2", "k"), gate.Released)
		}
	})
}

func TestADeposedLeaderDoesNotAnswerTries(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		do(t, old, acquire("run-1", "k"), gate.Acquired)
		do(t, old, acquire("run-2", "k"), gate.Occupied)
		c.network.isolate(string(old.env.ID))
		answer := make(chan error, 1)
		go func() {
			_, err := old.Do(within(t, 30*time.Second), acquire("run-2", "k"))
			answer <- err
		}()
		wantError(t, <-answer, ErrNoLeader)
	})
}

// Raft does not pass a change of the members to Apply. A read waits until the table has
// every committed entry, and must not wait for that one.
func TestReadsGoOnAfterAChangeOfTheMembers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		if err := leader.parts().Raft.AddNonvoter(n4, n4, 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		if got := holder(t, leader, "k"); got != "run-1" {
			t.Errorf("held by %q", got)
		}
	})
}

// blockingQuery runs until it receives a value.
type blockingQuery chan struct{}

func (q blockingQuery) Encode() []byte { return nil }

func (q blockingQuery) Answer(*gate.View, uint64, func(gate.SessionID) (time.Duration, bool)) []byte {
	<-q
	return nil
}

// holderQuery is a query of holderReader that counts how often it is encoded.
type holderQuery struct{ encoded int }

func (q *holderQuery) Encode() []byte {
	q.encoded++
	return []byte("k")
}

func (q *holderQuery) Answer(view *gate.View, index uint64, left func(gate.SessionID) (time.Duration, bool)) []byte {
	return holderReader(view, index, left, []byte("k"))
}

func TestAQueryIsEncodedOnlyForAnotherNode(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		for n, want := range map[*Node]int{leader: 0, c.followers(leader)[0]: 1} {
			var q holderQuery
			current, _, err := query(t.Context(), n, &q)
			must(t, err)
			stale, _, _, err := n.QueryStale(t.Context(), &q)
			must(t, err)
			if string(current) != "run-1" || string(stale) != "run-1" || q.encoded != want {
				t.Errorf("held by %q and %q; encoded %d times, want %d", current, stale, q.encoded, want)
			}
		}
	})
}

// A leader that has much to read still leads: callers must not look for another one.
func TestReadsBeyondTheLimitAreOverloaded(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		blocked := make(blockingQuery)
		defer close(blocked)
		for range max(1, runtime.GOMAXPROCS(0)/2) {
			go leader.QueryStale(t.Context(), blocked)
		}
		synctest.Wait()
		for _, n := range append(c.followers(leader), leader) {
			_, _, err := n.Read(within(t, 30*time.Second), []byte("k"))
			wantError(t, err, ErrOverloaded)
		}
		_, _, _, err := leader.QueryStale(within(t, 30*time.Second), keyQuery("k"))
		wantError(t, err, ErrOverloaded)
		blocked <- struct{}{}
		for _, n := range append(c.followers(leader), leader) {
			if got := holder(t, n, "k"); got != "run-1" {
				t.Errorf("held by %q", got)
			}
		}
	})
}

package cluster

import (
	"fmt"
	"testing"
	"time"

	"lockd/cluster/internal/env"
	leadership "lockd/cluster/internal/leader"
	"lockd/gate"
)

// transferInALoop has leadership transferred every so often, as any client can, until stop is
// called.
func transferInALoop(t *testing.T, c *testCluster, every time.Duration) (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	transfers := 0
	go func() {
		defer close(ended)
		for {
			if c.nodes[n1].TransferLeadership(within(t, 5*time.Second), "") == nil {
				transfers++
			}
			select {
			case <-end:
				return
			case <-time.After(every):
			}
		}
	}()
	return func() {
		close(end)
		<-ended
		t.Logf("%d transfers", transfers)
		if transfers < 2 {
			t.Errorf("%d transfers", transfers)
		}
	}
}

func TestSessionsEndAlthoughLeadershipIsTransferredInALoop(t *testing.T) {
	for _, test := range []struct{ ttl, every, late time.Duration }{
		{time.Second, 0, 2 * time.Second},
		{10 * time.Second, 0, 2 * time.Second},
		{10 * time.Second, 999 * time.Millisecond, time.Second},
		{time.Minute, 13 * time.Second, time.Second},
	} {
		t.Run(fmt.Sprintf("TTL %s, every %s", test.ttl, test.every), func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				began := time.Now()
				id := openSession(t, c.leader(), test.ttl)
				stop := transferInALoop(t, c, test.every)
				time.Sleep(test.ttl - time.Since(began) - time.Millisecond)
				if !lives(c.nodes[n1], id) {
					t.Errorf("gone after %s", time.Since(began))
				}
				time.Sleep(test.late)
				if lives(c.nodes[n1], id) {
					t.Errorf("lives after %s", time.Since(began))
				}
				stop()
			})
		})
	}
}

func TestWaitsAndLockDelaysEndAlthoughLeadershipIsTransferredInALoop(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		opened := do(t, leader, &gate.Command{Op: &gate.OpenSession{TTL: time.Second, LockDelay: 5 * time.Second, Nonce: 1}}, gate.SessionOpened)
		cmd := acquire("run-1", "k")
		cmd.Session = opened.Result.Session
		do(t, leader, cmd, gate.Acquired)
		do(t, leader, acquire("run-1", "other"), gate.Acquired)
		long := openSession(t, leader, time.Hour)
		reply := do(t, leader, waitFor(long, "run-2", "other", 4*time.Second), gate.Queued)
		defer transferInALoop(t, c, 700*time.Millisecond)()
		began := time.Now()
		late(t, reply, time.Minute)
		if took := time.Since(began); took < 3900*time.Millisecond || took > 5*time.Second {
			t.Errorf("a wait of 4 s was over after %s", took)
		}
		time.Sleep(7500*time.Millisecond - time.Since(began))
		view, _ := leader.replica.View()
		if held := view.Lock(key("k")).Holders; len(held) > 0 {
			t.Errorf("a lock delay of 5 s after a TTL of 1 s goes on after 7.5 s: %+v", held)
		}
	})
}

// Rule 22. Each new leader must count the time that has passed under the others.
func TestAHoldWithAnEndEndsOnTimeUnderAnyLeader(t *testing.T) {
	const holdFor = time.Minute
	names := []string{n1, n2, n3}
	for what, disturb := range map[string]func(*testing.T, *testCluster){
		"one leader": func(*testing.T, *testCluster) {},
		"transfers": func(t *testing.T, c *testCluster) {
			defer transferInALoop(t, c, time.Second)()
			time.Sleep(10 * time.Second)
		},
		"all nodes restart": func(_ *testing.T, c *testCluster) {
			for _, name := range names {
				c.stop(name)
			}
			time.Sleep(10 * time.Second)
			for _, name := range names {
				c.start(name)
			}
		},
	} {
		t.Run(what, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				name := gate.Name{Kind: gate.Reference, Text: "prod"}
				isHeld := func() bool {
					view, _ := c.leader().replica.View()
					return len(view.Lock(name).Holders) > 0
				}
				op := &gate.Acquire{Run: "r", Wants: []gate.Want{{Name: name}}}
				op.HoldFor = holdFor
				do(t, c.leader(), &gate.Command{Op: op}, gate.Acquired)
				began := time.Now()
				time.Sleep(10 * time.Second)
				disturb(t, c)
				if time.Sleep(holdFor - time.Since(began) - 100*time.Millisecond); !isHeld() {
					t.Errorf("gone after %s", time.Since(began))
				}
				if time.Sleep(time.Second); isHeld() {
					t.Errorf("held after %s", time.Since(began))
				}
			})
		})
	}
}

// Rule 8, while leadership moves all the time.
func TestAcknowledgedKeepalivesCountAcrossTransfers(t *testing.T) {
	for _, every := range []time.Duration{0, 130 * time.Millisecond, 950 * time.Millisecond} {
		t.Run(every.String(), func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				const ttl = time.Second
				id := openSession(t, c.leader(), ttl)
				stop := transferInALoop(t, c, every)
				sent := time.Now()
				for i := range 40 {
					now := time.Now()
					lease, err := keepalive(t, c.nodes[c.members[i%3]], id)
					if err != nil {
						continue
					}
					if !lease.Alive {
						t.Fatalf("gone %s after the last acknowledged keepalive was sent", time.Since(sent))
					}
					sent = now
					time.Sleep(time.Duration(i*37%100) * 6 * time.Millisecond)
				}
				for _, n := range c.nodes {
					if !lives(n, id) {
						t.Errorf("%s: gone %s after the last acknowledged keepalive was sent", n.config.ID, time.Since(sent))
					}
				}
				stop()
			})
		})
	}
}

// Otherwise a client that asks for one transfer after the other keeps all others waiting.
func TestALeaderServesForASecondBeforeItIsAskedToGo(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		for range 3 {
			c.leader()
			began := time.Now()
			if err := c.nodes[n2].TransferLeadership(within(t, 5*time.Second), ""); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took < 900*time.Millisecond || took > 1500*time.Millisecond {
				t.Errorf("took %s", took)
			}
		}
	})
}

// The next leader may have been told what is left of the session.
func TestAFormerLeaderRenewsNoSession(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		id := openSession(t, leader, time.Minute)
		former := leader.leadership.Current()
		time.Sleep(time.Second)
		if err := leader.TransferLeadership(within(t, 5*time.Second), ""); err != nil {
			t.Fatal(err)
		}
		_, err := former.Keepalive(t.Context(), []leadership.Renewal{{ID: id}}, 0)
		wantError(t, err, env.ErrLeadershipLost) // a failed confirmation is another error
		if left, _ := former.TTLLeft(id); left > 59*time.Second {
			t.Errorf("%s are left", left)
		}
	})
}

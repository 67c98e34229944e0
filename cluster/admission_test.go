package cluster

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"lockd/cluster/internal/leader"
	"lockd/gate"
)

const shortageLasts = leader.ShortageLasts

func TestWhatAddsToTheTableIsRefusedWhileAMembersMemoryIsShort(t *testing.T) {
	var short atomic.Pointer[string]
	short.Store(new(string))
	tune := func(c *Config) {
		name := c.ID
		c.Memory = func() Memory {
			if *short.Load() == name {
				return MemoryFull
			}
			return MemoryEnough
		}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		others := c.followers(leader)
		for _, n := range []*Node{leader, others[0]} {
			session := openSession(t, leader, time.Minute)
			private := acquire("run-1", "private")
			private.Op.(*gate.Acquire).TTL = 1500 * time.Millisecond
			do(t, leader, private, gate.Acquired)
			token := do(t, leader, acquire("run-1", "a"), gate.Acquired).Result.Grants[0].Token
			do(t, leader, acquire("run-1", "b"), gate.Acquired)

			short.Store(&n.config.ID)
			time.Sleep(2 * memoryCheck)
			for _, via := range []*Node{leader, others[1]} {
				for _, cmd := range []*gate.Command{
					acquire("run-2", "new"), acquire("run-1", "new"), waitFor(session, "run-2", "a", time.Minute),
					{Op: &gate.OpenSession{TTL: time.Minute, Nonce: 7}},
				} {
					_, err := via.Do(t.Context(), cmd)
					wantError(t, err, ErrOverloaded)
				}
				if lease, err := keepalive(t, via, session); err != nil || !lease.Alive {
					t.Errorf("keepalive: %+v, %v", lease, err)
				}
				time.Sleep(700 * time.Millisecond)
				do(t, via, private, gate.Acquired) // renews the lease
			}
			do(t, others[1], release("run-1", "b"), gate.Released)
			do(t, others[1], &gate.Command{Op: &gate.Break{Name: key("a"), Token: token, Reason: "test"}}, gate.Broken)
			do(t, others[1], &gate.Command{Session: session, Op: &gate.CloseSession{}}, gate.SessionClosed)
			do(t, others[1], release("run-1", "private"), gate.Released)

			short.Store(new(string))
			time.Sleep(shortageLasts + memoryCheck)
			do(t, others[1], acquire("run-2", "new"), gate.Acquired)
			do(t, others[1], release("run-2", "new"), gate.Released)
		}
	})
}

func TestWhileMemoryIsShortOnlyClientsThatHaveMuchAreRefused(t *testing.T) {
	var memory atomic.Int32
	tune := func(c *Config) { c.Memory = func() Memory { return Memory(memory.Load()) } }
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		from := func(address, run, name string) *gate.Command {
			cmd := acquire(run, name)
			cmd.Op.(*gate.Acquire).Client.Address = address
			return cmd
		}
		leader := c.leader()
		for i := range 50 {
			do(t, leader, from("10.0.0.9", "flood", fmt.Sprint("flood-", i)), gate.Acquired)
		}
		memory.Store(int32(MemoryShort))
		time.Sleep(2 * memoryCheck)
		for i, via := range c.nodes {
			_, err := via.Do(t.Context(), from("10.0.0.9", "flood", "one more"))
			wantError(t, err, ErrOverloaded)
			do(t, via, from("10.0.0.1", "other", fmt.Sprint("other-", i)), gate.Acquired)
		}
		memory.Store(int32(MemoryFull))
		time.Sleep(2 * memoryCheck)
		_, err := leader.Do(t.Context(), from("10.0.0.1", "other", "one more"))
		wantError(t, err, ErrOverloaded)
	})
}

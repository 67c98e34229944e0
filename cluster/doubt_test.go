package cluster

import (
	"context"
	"testing"
	"time"
)

// losesLease reports whether a holder with the default TTL gets no renewal for that long. The weather begins at
// phase within the followers' period of checks, and ends in a stall of 20 s.
func losesLease(t *testing.T, phase time.Duration, weather func(stall func(long, skew time.Duration))) (lost bool) {
	const ttl = 15 * time.Second
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		for _, d := range c.disks {
			d.setSync(2 * time.Millisecond)
		}
		id := openSession(t, nodes[0], ttl)
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				_, _ = nodes[1].Do(ctx, release("nobody", "k"))
			}
		}()
		time.Sleep(time.Until(time.Now().Truncate(aliveCheck).Add(2*aliveCheck + phase)))
		weather(func(long, skew time.Duration) {
			c.disks[nodes[0].env.ID].stall(long + skew)
			time.Sleep(skew)
			c.disks[nodes[1].env.ID].stall(long)
			c.disks[nodes[2].env.ID].stall(long)
		})
		renewed := time.Now()
		for i, end := 0, renewed.Add(19*time.Second); time.Now().Before(end); i++ {
			lease, err := keepalive(t, nodes[i%3], id)
			lost = lost || time.Since(renewed) > ttl
			if err == nil && lease.Alive {
				renewed = time.Now()
			}
			time.Sleep(500 * time.Millisecond)
		}
		stop()
		time.Sleep(5 * time.Second)
	})
	return lost
}

// Followers whose disks have stopped again cannot write their votes, so they must not depose the leader.
func TestHoldersOutlastAStallOfAllDisksThatComesTwice(t *testing.T) {
	const ms = time.Millisecond
	for phase := 25 * ms; phase < aliveCheck; phase += 100 * ms {
		lost := losesLease(t, phase, func(stall func(long, skew time.Duration)) {
			stall(2*time.Second, 200*ms)
			time.Sleep(2500 * ms)
			stall(20*time.Second, 200*ms)
		})
		if lost {
			t.Errorf("a holder loses its lock if the stalls begin %v after a check", phase)
		}
	}
}

// The candidate's first request to the old leader fails, and the second is refused. It must then stop waiting
// for the voter whose disk hangs, because only the old leader can win.
func TestACampaignEndsSoonAfterALateRefusal(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		old, candidate, hung := nodes[0], nodes[1], nodes[2]
		c.network.isolate(old.config.ID)
		go func() { _, _ = old.Do(t.Context(), acquire("run-1", "k")) }() // its log is the longest now
		c.disks[hung.env.ID].stall(time.Minute)
		time.Sleep(4 * time.Second)
		c.network.heal()
		if _, after := c.awaitLeader(old, candidate); after > 10*time.Second {
			t.Errorf("two healthy nodes that reach each other needed %v for an election", after)
		}
		time.Sleep(time.Minute)
	})
}

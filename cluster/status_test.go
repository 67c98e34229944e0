package cluster

import (
	"testing"
	"time"

	"lockd/fsm/membership"
)

func TestTheStatusShowsWhereMembersDiffer(t *testing.T) {
	offsets := map[string]time.Duration{n2: 48 * time.Hour, n3: -time.Minute}
	tune := func(c *Config) {
		id := c.ID
		c.Clock = func() time.Time { return time.Now().Add(offsets[id]) }
		c.KeyIDs = func() []string { return []string{"aa", id} }
		if id == n3 {
			c.Timing = c.Timing.Scale(1.1)
		}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		for _, m := range c.nodes[n1].Status(t.Context()).Members {
			timing := map[string]float64{n1: 1, n2: 1, n3: 1.1}[m.ID]
			if !m.HasClock || m.ClockOffset.Round(time.Second) != offsets[m.ID] || m.KeyIDs != "aa,"+m.ID ||
				m.TimingMultiplier != timing {
				t.Errorf("%+v", m)
			}
		}
	})
}

func TestTheLeaderCountsMissingVoters(t *testing.T) {
	inGrowingCluster(t, func(t *testing.T, c *testCluster) {
		want := func(state string, members, missing int) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if h := c.leader().Health(); h.Members != members || h.MissingVoters != missing {
				t.Errorf("%s: %d members, %d voters missing", state, h.Members, h.MissingVoters)
			}
		}
		want("one member", 1, 0)
		c.join(n2)
		want("two members", 2, 1)
		c.join(n3)
		want("three members", 3, 0)
		c.change(&membership.Replace{Name: "n3"})
		want("one is to be replaced, and still serves", 3, 0)
		if s := c.leader().Status(t.Context()); !s.Members[2].Replaceable {
			t.Errorf("%+v", s.Members[2])
		}
		c.stop(n2)
		want("another is down", 3, 1)
	})
}

package cluster

import (
	"strings"
	"testing"
	"time"

	"lockd/gate"
)

func TestTheSmallestMemberBoundsTheLongHistory(t *testing.T) {
	const most = 64 << 10
	tune := func(c *Config) {
		if c.ID == n2 {
			c.HistoryBytes = most
		}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		cycle := func(name string) {
			do(t, leader, acquire("run-1", name), gate.Acquired)
			do(t, leader, release("run-1", name), gate.Released)
		}
		cycle("nightly")
		for range 400 {
			cycle(strings.Repeat("busy", 120))
		}
		time.Sleep(8 * memoryCheck)
		for _, n := range c.nodes {
			view, _ := n.replica.View()
			if quiet := view.Spans(gate.SpanQuery{Name: key("nightly"), Most: 9}); view.SpanBytes() > most || len(quiet) != 1 {
				t.Errorf("%s has %d bytes, and of the quiet key %v", n.config.ID, view.SpanBytes(), quiet)
			}
		}
	})
}

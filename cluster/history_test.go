package cluster

import (
	"fmt"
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
		for i := range 400 {
			cycle(fmt.Sprint(strings.Repeat("busy", 120), i))
		}
		time.Sleep(8 * memoryCheck)
		for _, n := range c.nodes {
			view, _ := n.replica.View()
			bytes, names := view.HistorySize()
			quiet := view.History(key("nightly"))
			if bytes > most || names > most/bytesOfLastEndings || len(quiet) != 1 {
				t.Errorf("%s has %d bytes, %d names, and of the quiet key %v", n.config.ID, bytes, names, quiet)
			}
		}
	})
}

package cluster

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"lockd/cluster/internal/env"
	"lockd/gate"
)

const (
	protectionTime = 40 * time.Second
	month          = 30 * 24 * time.Hour
)

// clockCluster is a cluster whose machines' wall clocks can be set.
type clockCluster struct {
	*testCluster
	offsets map[string]*atomic.Int64
}

// withWrongClocks runs a test twice: for clocks that are ahead, and for clocks that are behind.
func withWrongClocks(t *testing.T, name string, voters int, test func(c clockCluster, wrong time.Duration)) {
	for _, wrong := range []time.Duration{132 * time.Minute, -month} {
		t.Run(fmt.Sprint(name, " ", wrong), func(t *testing.T) {
			offsets := map[string]*atomic.Int64{n1: {}, n2: {}, n3: {}}
			tune := func(c *Config) {
				offset := offsets[c.ID]
				c.wallClock = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
			}
			inClusterOf(t, voters, tune, func(_ *testing.T, c *testCluster) { test(clockCluster{c, offsets}, wrong) })
		})
	}
}

func (c clockCluster) setClocks(offset time.Duration, names ...string) {
	for _, name := range names {
		c.offsets[name].Store(int64(offset))
	}
}

func (c clockCluster) handOver(names ...string) {
	for _, name := range names {
		if leader := c.leader(); leader != c.nodes[name] {
			must(c.t, leader.TransferLeadership(within(c.t, 10*time.Second), name))
			c.newLeader(leader)
		}
	}
}

func (c clockCluster) crashLeader() {
	name := c.leader().config.ID
	c.network.isolate(name)
	c.stop(name)
	c.leader()
}

// reboot stops all nodes, and starts those named with their clocks off by offsets.
func (c clockCluster) reboot(offsets map[string]time.Duration) {
	for name := range c.nodes {
		c.stop(name)
	}
	for name, offset := range offsets {
		c.setClocks(offset, name)
		c.start(name)
	}
	c.leader()
}

// protect sets a freeze, a window and a kept failure, and returns when they must end.
func (c clockCluster) protect(prefix string, length time.Duration) time.Time {
	leader, end := c.leader(), time.Now().Add(length)
	apply := func(op gate.Op, want gate.Code) { do(c.t, leader, &gate.Command{Op: op}, want) }
	name := func(text string) gate.Name { return gate.Name{Kind: gate.Reference, Text: prefix + "/" + text} }
	apply(&gate.SetFreeze{Name: name("prod"), ID: "f", Reason: "stop", For: length}, gate.FreezeSet)
	apply(&gate.Acquire{Run: "r", Wants: []gate.Want{{Name: name("cron")}}, MinHold: length}, gate.Acquired)
	apply(&gate.Release{Run: "r", Gives: []gate.Give{{Name: name("cron")}}}, gate.Released)
	job := &gate.Acquire{Run: "r", Wants: []gate.Want{{Name: name("rig")}}, TTL: time.Minute, Nonce: 1}
	job.KeepOnFailure = length
	apply(job, gate.Acquired)
	apply(&gate.Release{Run: "r", Gives: []gate.Give{{Name: name("rig")}}, Failure: "exit 1"}, gate.Released)
	return end
}

// ends returns the stored ends of all protections, the earliest first.
func (c clockCluster) ends() (ends []gate.Wall) {
	view, _ := c.leader().replica.View()
	for f := range view.AllFreezes() {
		ends = append(ends, f.EndsAt())
	}
	for h := range view.AllHolds() {
		ends = append(ends, h.Window.End())
	}
	slices.Sort(ends)
	return ends
}

// wantEnd checks that three protections expire at end, and that they show a date which is off by offset.
func (c clockCluster) wantEnd(end time.Time, offset time.Duration) {
	c.t.Helper()
	time.Sleep(time.Until(end) - time.Second)
	before := c.ends()
	time.Sleep(2 * time.Second)
	if after := c.ends(); len(before)-len(after) != 3 {
		c.t.Fatalf("%d protections just before their end, and %d just after it", len(before), len(after))
	}
	for _, at := range before[:3] {
		if off := time.UnixMilli(int64(at)).Sub(end); (off - offset).Abs() > time.Second {
			c.t.Errorf("the date of an end is off by %v, want %v", off, offset)
		}
	}
}

// wantEndAfterRestartedTimers checks that three protections last until end, and at most protectionTime from now.
func (c clockCluster) wantEndAfterRestartedTimers(end time.Time) {
	c.t.Helper()
	latest := time.Now().Add(protectionTime)
	time.Sleep(time.Until(end) - time.Second)
	before := c.ends()
	time.Sleep(time.Until(latest) + time.Second)
	if after := c.ends(); len(before) != 3 || len(after) != 0 {
		c.t.Fatalf("%d protections just before their end, and %d after their full length", len(before), len(after))
	}
}

// wantClocks checks that the cluster's clock is off by offset on each running node.
func (c clockCluster) wantClocks(offset time.Duration) {
	c.t.Helper()
	for name, n := range c.nodes {
		if off := time.Until(n.Now()); (off - offset).Abs() > time.Second {
			c.t.Errorf("the cluster's clock on %s is off by %v, want %v", name, off, offset)
		}
	}
}

func TestOneWrongClockChangesNoProtection(t *testing.T) {
	for name, test := range map[string]struct {
		leader  string
		disturb func(c clockCluster, wrong time.Duration)
	}{
		"hand-overs":        {n1, func(c clockCluster, _ time.Duration) { c.handOver(n3, n2, n3) }},
		"the leader dies":   {n1, func(c clockCluster, _ time.Duration) { c.crashLeader(); c.handOver(n3) }},
		"it leads and dies": {n3, func(c clockCluster, _ time.Duration) { c.crashLeader() }},
		"it leads and is corrected": {n3, func(c clockCluster, _ time.Duration) {
			c.setClocks(0, n3)
			c.handOver(n1, n2)
		}},
		"it restarts and leads": {n1, func(c clockCluster, _ time.Duration) {
			c.stop(n3)
			c.start(n3)
			time.Sleep(3 * time.Second)
			c.handOver(n3)
		}},
		"all restart, one late": {n3, func(c clockCluster, wrong time.Duration) {
			c.reboot(map[string]time.Duration{n2: 0, n3: wrong})
			c.handOver(n3)
			c.start(n1)
		}},
	} {
		withWrongClocks(t, name, 3, func(c clockCluster, wrong time.Duration) {
			c.handOver(test.leader)
			c.setClocks(wrong, n3)
			time.Sleep(2 * time.Second)
			end := c.protect("a", protectionTime)
			test.disturb(c, wrong)
			c.wantEnd(end, 0)
			c.wantClocks(0)
		})
	}
}

// The dates move forward with the clock, but never back.
func TestProtectionsKeepTheirTimeWhenAllClocksStep(t *testing.T) {
	forgetsTimers := map[string]bool{"a crash just after the step": true, "all restart": true}
	for name, disturb := range map[string]func(clockCluster){
		"hand-overs at once": func(c clockCluster) { c.handOver(n1, n2, n3) },
		"a crash at once":    clockCluster.crashLeader,
		"a crash just after the step": func(c clockCluster) {
			for leader := c.leader(); time.Until(leader.Now()).Abs() < time.Hour; {
				time.Sleep(time.Millisecond)
			}
			c.crashLeader()
		},
		"all restart": func(c clockCluster) {
			time.Sleep(3 * time.Second)
			offset := time.Duration(c.offsets[n1].Load())
			c.reboot(map[string]time.Duration{n1: offset, n2: offset, n3: offset})
		},
	} {
		withWrongClocks(t, name, 3, func(c clockCluster, wrong time.Duration) {
			time.Sleep(2 * time.Second)
			end := c.protect("a", protectionTime)
			c.setClocks(wrong, c.members...)
			disturb(c)
			if wrong < 0 && forgetsTimers[name] {
				c.wantEndAfterRestartedTimers(end)
			} else {
				c.wantEnd(end, max(wrong, 0))
			}
		})
	}
}

// The missing voter's clock may show any time, so the cluster's clock moves only as far as both others agree.
func TestAStepWithoutAVoterGoesNoFurtherThanTheMedianCanBe(t *testing.T) {
	// The clocks are off by these multiples of wrong.
	for name, test := range map[string]struct{ leader, follower, want time.Duration }{
		"the leader is further off":   {2, 1, 1},
		"the follower is further off": {1, 2, 1},
		"only the leader is off":      {1, 0, 0},
		"only the follower is off":    {0, 1, 0},
		"they are off both ways":      {1, -1, 0},
	} {
		withWrongClocks(t, name, 3, func(c clockCluster, wrong time.Duration) {
			c.handOver(n1)
			c.stop(n3)
			end := c.protect("a", protectionTime)
			c.setClocks(test.leader*wrong, n1)
			c.setClocks(test.follower*wrong, n2)
			c.wantEnd(end, max(test.want*wrong, 0))
			c.wantClocks(test.want * wrong)
		})
	}
}

func TestNodesBootBehindAndAreCorrected(t *testing.T) {
	withWrongClocks(t, "behind", 3, func(c clockCluster, wrong time.Duration) {
		behind := min(wrong, -30*time.Second) // the smaller error leaves no date that looks impossible
		older := c.protect("a", protectionTime)
		c.reboot(map[string]time.Duration{n1: behind, n2: behind, n3: behind})
		newer := c.protect("b", protectionTime+5*time.Second)
		c.setClocks(0, c.members...)
		time.Sleep(3 * time.Second)
		c.handOver(n1, n2)
		c.wantEnd(older, 0)
		c.wantEnd(newer, 0)
	})
}

func TestProtectionsOutliveClocksThatGoBackAndARestartWithTheRightTime(t *testing.T) {
	withWrongClocks(t, "back by", 3, func(c clockCluster, wrong time.Duration) {
		end := c.protect("a", protectionTime)
		c.setClocks(-wrong.Abs(), c.members...)
		time.Sleep(5 * time.Second)
		c.wantClocks(-wrong.Abs())
		c.reboot(map[string]time.Duration{n1: 0, n2: 0, n3: 0})
		c.wantEnd(end, 0)
	})
}

func TestNodesBootAheadAndAreCorrected(t *testing.T) {
	withWrongClocks(t, "ahead", 3, func(c clockCluster, _ time.Duration) {
		const ahead = 20 * time.Second
		end := c.protect("a", protectionTime)
		c.reboot(map[string]time.Duration{n1: ahead, n2: ahead, n3: ahead})
		c.setClocks(0, c.members...)
		c.wantEnd(end, 0)
	})
}

func TestAStepLongAfterTheStartShortensNothing(t *testing.T) {
	withWrongClocks(t, "one node", 1, func(c clockCluster, wrong time.Duration) {
		end := c.protect("a", 17*time.Minute)
		c.reboot(map[string]time.Duration{n1: 0})
		time.Sleep(16 * time.Minute)
		c.setClocks(wrong, n1)
		c.wantEnd(end, max(wrong, 0))
	})
}

// The clock is changed without a log entry, so the dates stay wrong.
func TestTheLastLeadersRemainingTimeOverridesADate(t *testing.T) {
	withWrongClocks(t, "level 4", 3, func(c clockCluster, wrong time.Duration) {
		end := c.protect("a", protectionTime)
		c.leader().env.ClusterClock.Change(func(r *env.ClockReading) { r.Steady = r.Steady.Add(wrong) })
		c.setClocks(wrong, c.members...)
		time.Sleep(4 * time.Second)
		c.handOver(n1, n2, n3)
		c.wantEnd(end, 0)
	})
}

func TestTimeWithoutALeaderCountsForAProtection(t *testing.T) {
	inCluster(t, func(_ *testing.T, nodes *testCluster) {
		c := clockCluster{testCluster: nodes}
		end := c.protect("a", protectionTime)
		c.network.isolate(n1)
		c.network.isolate(n2)
		time.Sleep(10 * time.Second)
		c.network.heal()
		c.wantEnd(end, 0)
	})
}

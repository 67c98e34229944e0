package clients

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// The comparison runs the clients of two builds on one cluster and through one fault. docs/TESTING.md describes it.

var (
	oldBuild = flag.String("old", "", "compare with the clients of this `release`, or of 'last' or 'today'")
	newBuild = flag.String("new", today, "the `release` whose clients are compared with the old ones")
)

// A site has the delays of a cluster. Those of links count in each direction.
type site struct {
	name string
	// farNode applies to all links of one follower, and links to all other links.
	farNode, links, fsync time.Duration
}

var (
	lan       = site{name: "lan"}
	farNode   = site{name: "far-node", farNode: 100 * time.Millisecond}
	longLinks = site{name: "long-links", farNode: 150 * time.Millisecond, links: 150 * time.Millisecond}
	slowDisks = site{name: "slow-disks", fsync: 400 * time.Millisecond}
)

// A mishap is the fault of a cell. Its victim is the leader or a near follower.
type mishap struct {
	name       string
	hitsLeader bool
	inject     func(*round)
}

var (
	noFault        = mishap{name: "none"}
	leaderKilled   = mishap{"leader-killed", true, (*round).killVictim}
	leaderHung     = mishap{"leader-hung", true, (*round).hangVictim}
	leaderOff      = mishap{"leader-off", true, (*round).switchOffVictim}
	followerKilled = mishap{"follower-killed", false, (*round).killVictim}
	followerHung   = mishap{"follower-hung", false, (*round).hangVictim}
	followerOff    = mishap{"follower-off", false, (*round).switchOffVictim}
	cableOut       = mishap{"cable-out", false, (*round).pullCables}
)

func (r *round) killVictim() {
	r.victim.Kill()
	for _, g := range r.groups {
		g.fronts[r.victim].Close()
	}
}

func (r *round) hangVictim() { r.victim.Signal(syscall.SIGSTOP) }

func (r *round) switchOffVictim() {
	for _, g := range r.groups {
		g.fronts[r.victim].LosePackets(true)
	}
	r.hangVictim()
}

func (r *round) pullCables() {
	for _, g := range r.groups {
		g.pullCable(true)
	}
	r.idle(5 * time.Second)
	for _, g := range r.groups {
		g.pullCable(false)
	}
}

type cell struct {
	site   site
	fault  mishap
	byName bool
}

const byAddress, byName = false, true

// cells has each site and each fault at least once. All 64 combinations would take over an hour.
var cells = []cell{
	{lan, noFault, byAddress},
	{lan, leaderKilled, byName},
	{lan, leaderHung, byAddress},
	{lan, followerOff, byName},
	{lan, cableOut, byAddress},
	{farNode, noFault, byName},
	{farNode, leaderOff, byAddress},
	{farNode, followerKilled, byName},
	{longLinks, noFault, byAddress},
	{longLinks, leaderHung, byAddress},
	{longLinks, followerHung, byName},
	{slowDisks, leaderKilled, byAddress},
	{slowDisks, leaderHung, byName},
}

func (c cell) String() string {
	if c.byName {
		return c.site.name + "," + c.fault.name + ",name"
	}
	return c.site.name + "," + c.fault.name + ",address"
}

// A figure is worse if it has changed by more than slack, and by more than that share of the old value.
type figure struct {
	name         string
	isMoreBetter bool
	slack, share float64
}

var (
	locksLost   = figure{name: "locks lost"}
	leastLease  = figure{name: "least lease (s)", isMoreBetter: true, slack: 1}
	lastGrant   = figure{name: "last grant (s)", slack: 1}
	failedTries = figure{name: "failed first tries", slack: 2}
	triesTime   = figure{name: "first tries (s)", slack: 1, share: 0.25}
	cycleRate   = figure{name: "cycles per second", isMoreBetter: true, share: 0.33}
	connections = figure{name: "connections per client", slack: 0.5, share: 0.25}
	moves       = figure{name: "standbys' new connections to the leader", slack: 1}

	figures = []figure{locksLost, leastLease, lastGrant, failedTries, triesTime, cycleRate, connections, moves}
)

// loss returns by how much the new value is worse than the old one.
func (f figure) loss(p pair) float64 {
	if f.isMoreBetter {
		return p.old - p.new
	}
	return p.new - p.old
}

func (f figure) isWorse(p pair) bool { return f.loss(p) > max(f.slack, f.share*p.old) }

// A subject is one figure of one kind of client.
type subject struct {
	client string
	figure figure
}

// A pair has the values of a subject for both builds, from one run.
type pair struct{ old, new float64 }

func (p pair) String() string { return fmt.Sprintf("%.4g → %.4g", p.old, p.new) }

// runsToFlag is how often in a row a figure must be worse. Clients choose their nodes at random.
const runsToFlag = 3

// findWorse returns the subjects that are worse in every run, with their values. It stops when none is left.
func findWorse(run func() map[subject]pair) map[subject][]pair {
	worse := make(map[subject][]pair)
	for runs := range runsToFlag {
		for s, p := range run() {
			if len(worse[s]) == runs && s.figure.isWorse(p) {
				worse[s] = append(worse[s], p)
			}
		}
		maps.DeleteFunc(worse, func(_ subject, values []pair) bool { return len(values) <= runs })
		if len(worse) == 0 {
			break
		}
	}
	return worse
}

func TestNothingIsWorseThanInTheOldClients(t *testing.T) {
	if *oldBuild == "" {
		t.Skip("run 'make compare-clients' for this test")
	}
	needDrivers(t)
	real.NeedRoot(t, "compare-clients", "ip", "nsenter")
	builds := [2]*build{newBuildOf(t, *oldBuild), newBuildOf(t, *newBuild)}
	report := newReport(t, builds)
	for _, c := range cells {
		t.Run(c.String(), func(t *testing.T) {
			runs := 0
			worse := findWorse(func() (values map[subject]pair) {
				runs++
				t.Run(fmt.Sprint(runs), func(t *testing.T) { values = newRound(t, c, builds).measure() })
				report.addRun(c, values)
				report.removeAccepted(c, values)
				return values
			})
			report.addCell(c, runs, worse)
		})
	}
}

func TestOnlyAFigureThatIsWorseInEveryRunIsFlagged(t *testing.T) {
	lease, lost := subject{"Go", leastLease}, subject{"Go", locksLost}
	same, worse := pair{4, 3.5}, pair{4, 2}
	for name, row := range map[string]struct {
		runs    []map[subject]pair
		flagged int
	}{
		"never":      {[]map[subject]pair{{lease: same, lost: {2, 0}}}, 0},
		"twice":      {[]map[subject]pair{{lease: worse}, {lease: worse}, {lease: same}}, 0},
		"in turns":   {[]map[subject]pair{{lease: worse, lost: {}}, {lease: same, lost: {0, 1}}}, 0},
		"every time": {slices.Repeat([]map[subject]pair{{lease: worse, lost: {0, 1}}}, 3), 2},
	} {
		runs := 0
		flagged := findWorse(func() map[subject]pair {
			runs++
			return row.runs[runs-1]
		})
		if len(flagged) != row.flagged || runs != len(row.runs) {
			t.Errorf("%s: %v is flagged after %d runs", name, flagged, runs)
		}
	}
}

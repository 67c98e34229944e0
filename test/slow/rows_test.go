package slow

import (
	"time"

	"lockd/test/real"
)

// A row is one fault, and what it may cost. Unless the row allows it, no call and no keepalive may
// fail, and no election may start.
type row struct {
	// name selects the row with -run, and what describes it in the table.
	name, what string
	needs      equipment
	// fault runs while the clients work. It measures and checks the row's own figure.
	fault func(*trial)
	// elections is how many elections may start, or unlimited.
	elections int
	// refusesCalls and refusesKeepalives allow the status 503.
	refusesCalls, refusesKeepalives bool
	// steadyKeepalives means that the fault must not even delay keepalives.
	steadyKeepalives bool

	// clients is the number of clients, if that is not defaultClients.
	clients int
	// args are further flags of lockd, and authenticates gives the clients an API token.
	args          []string
	authenticates bool
	// startsNodes means that fault starts the nodes and the load.
	startsNodes bool
	// fullOnly leaves the row out of the short form.
	fullOnly bool
	// notForEtcd is the reason why the row does not run against etcd.
	notForEtcd string
}

const unlimited = -1

// equipment is what the nodes need for a fault.
type equipment int

const (
	fsyncs equipment = 1 << iota
	volumes
	proxies
)

// rows returns the table. The long rows are first, so that they start first in the short form.
func rows() []row {
	const ms = time.Millisecond
	return []row{
		{name: "far-founding", what: "fsync of 500 ms, round trip of 300 ms: founding, then the leader is killed",
			needs: fsyncs | proxies, fault: farFounding, startsNodes: true, elections: unlimited},
		{name: "far-joining", what: "the same: `init`, then two nodes `join` and install a snapshot",
			needs: fsyncs | proxies, fault: farJoining, startsNodes: true, authenticates: true,
			args:       []string{"--snapshot-entries=200", "--trailing-logs=32", "--snapshot-interval=200ms"},
			notForEtcd: "it has no such commands"},
		{name: "stall-long", what: "all disks stand still for " + real.ByLength("60 s", "20 s"),
			needs: volumes, fault: stallAll(longStall(), 0), elections: unlimited, refusesCalls: true,
			steadyKeepalives: true},
		{name: "stall-staggered", what: "the same, and the leader's disk stops 50 ms before the others",
			needs: volumes, fault: stallAll(longStall(), 50*ms), elections: unlimited, refusesCalls: true,
			steadyKeepalives: true},
		{name: "follower-returns", what: "a follower returns after 21 s, and the other one stops when it is ready",
			fault: followerReturns},
		{name: "stall-4s", what: "all disks stand still for 4 s",
			needs: volumes, fault: stallAll(4*time.Second, 0), elections: unlimited, refusesCalls: true,
			steadyKeepalives: true},
		{name: "stall-leader", what: "the leader's disk stands still",
			needs: volumes, fault: stallLeader, elections: 1, refusesCalls: true, refusesKeepalives: true},
		{name: "fsync-350ms", what: "each fsync takes 350 ms on all nodes",
			needs: fsyncs, steadyKeepalives: true, fault: slowAll(350 * ms)},
		{name: "fsync-1700ms", what: "1.7 s on all nodes",
			needs: fsyncs, steadyKeepalives: true, fault: slowAll(1700 * ms)},
		{name: "fsync-2s", what: "2 s on all nodes",
			needs: fsyncs, steadyKeepalives: true, fault: slowAll(2000 * ms)},
		{name: "fsync-follower", what: "700 ms on one follower",
			needs: fsyncs, steadyKeepalives: true, fault: slowFollower},
		{name: "fsync-leader", what: "700 ms on the leader alone", needs: fsyncs, fault: slowLeader, elections: 1},
		{name: "kill-slow", what: "each fsync takes 40 ms, and the leader is killed",
			needs: fsyncs, fault: killSlowLeader, elections: unlimited},
		{name: "kill-often", what: "the leader is killed " + real.ByLength("7",
			"3") + " times; four clients call a living node",
			clients: 4, fault: killLeaders, elections: unlimited},
		{name: "silent-leader", what: "the leader falls silent (SIGSTOP)", fault: silenceLeader, elections: unlimited},
		{name: "pause-all", what: "all nodes pause for 700 ms, every 2 s", fault: pauseAll},
		{name: "pause-leader", what: "the leader pauses for 700 ms, every 2 s", fault: pauseLeader},
		{name: "reset", what: "all peer connections are reset, every 2 s", needs: proxies, fault: resetConnections},
		{name: "busy", what: "1024 busy clients, no fault", clients: 1024, fault: noFault, fullOnly: true},
	}
}

// length is how long a fault lasts unless its row says otherwise.
func length() time.Duration { return real.ByLength(fullLength, shortLength) }

// longStall is longer than sessionTTL.
func longStall() time.Duration { return real.ByLength(60*time.Second, 20*time.Second) }

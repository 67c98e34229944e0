package fault

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// A scenario injects one kind of fault.
type scenario struct {
	name string
	// short is the number of faults in an ordinary test run. It is 0 if the scenario is
	// part of "make fault" only.
	short int
	// full is the number of faults in "make fault", if that is not fullCount.
	full int
	// args are further flags of the nodes.
	args []string
	// disks gives each node a disk that can be slowed down and frozen.
	disks bool
	// proxied puts a proxy before each node's peer port, outside starts clients in a
	// separate process, and logPipes sends the logs to pipes that nothing reads.
	proxied, outside, logPipes bool
	// fault injects the nth fault. The returned function heals it.
	fault func(r *trial, n int) (heal func())
	// after checks what is special to this scenario; it may be nil.
	after func(r *trial)
}

func TestFaults(t *testing.T) {
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			count := cmp.Or(s.full, fullCount)
			if !real.Long() {
				if s.short == 0 {
					t.Skip("part of 'make fault'")
				}
				count = s.short
			}
			r := newTrial(t, s)
			r.begin(s)
			r.checkAll(r.injectFaults(s, count))
			if s.after != nil {
				s.after(r)
			}
		})
	}
}

func scenarios() []scenario {
	return []scenario{
		{name: "a bit of each", short: 7, fault: mixedFaults},
		{name: "the leader is killed", fault: killLeader},
		{name: "a follower is killed", fault: killFollower},
		{name: "all are killed", fault: killAll},
		{name: "the leader is stopped", fault: stopLeader},
		{name: "a client is stopped", outside: true, fault: stopClient},
		{name: "the leader is isolated", fault: isolateLeader},
		{name: "one-way cuts", fault: oneWay},
		{name: "a bridge", fault: bridge},
		{name: "flapping", fault: flap},
		{name: "a fifth is lost", fault: lose},
		{name: "delays and stalls", proxied: true, fault: delay},
		{name: "long links", proxied: true, fault: longLinks},
		{name: "slow disks", disks: true, fault: slowDisks},
		{name: "stalled disks", disks: true, fault: stallDisks},
		{name: "pauses", fault: pauseNodes},
		{name: "two at once", short: 3, full: 2 * len(pairs), disks: true, proxied: true, fault: twoFaults},
		{name: "a snapshot is installed", short: 2, fault: cutFollower, after: checkSnapshotInstalled,
			args: []string{"--snapshot-entries=200", "--trailing-logs=32", "--snapshot-interval=200ms"}},
		{name: "rolling restart", fault: restart},
		{name: "machines are lost and replaced", short: 2, fault: replaceMachine},
		{name: "nobody reads the log", short: 2, logPipes: true, args: []string{"--log-level=trace"}, fault: unreadLog, after: checkAllRun},
	}
}

func mixedFaults(r *trial, n int) func() {
	each := []func(*trial, int) func(){killLeader, stopLeader, isolateLeader, oneWay, killAll, bridge, flap}
	return each[n%len(each)](r, n)
}

func killLeader(r *trial, _ int) func() { return r.kill(r.cluster.Leader()) }

func killFollower(r *trial, n int) func() {
	followers := r.cluster.Followers()
	return r.kill(followers[n%len(followers)])
}

func killAll(r *trial, _ int) func() { return r.kill(r.cluster.Nodes...) }

func (r *trial) kill(nodes ...*real.Node) func() {
	for _, n := range nodes {
		n.Kill()
	}
	return func() {
		for _, n := range nodes {
			n.Launch()
		}
	}
}

// replaceMachine destroys a machine, and lets an empty one join in its place.
func replaceMachine(r *trial, n int) func() {
	r.cluster.Await(lagTime, "the last machine is replaced", func() bool {
		status, err := r.cluster.Leader().Status()
		return err == nil && len(status.Members) == len(r.cluster.Nodes) &&
			!slices.ContainsFunc(status.Members, func(m api.Member) bool { return !m.Healthy || m.Suffrage != "voter" })
	})
	lost := r.cluster.Nodes[n%len(r.cluster.Nodes)]
	lost.Kill()
	if err := os.RemoveAll(lost.Dir); err != nil {
		r.Fatal(err)
	}
	return func() {
		r.cluster.Replace(lost)
		lost.Launch()
	}
}

// stopLeader stops the leader for half, twice and four times the election timeout.
func stopLeader(r *trial, n int) func() {
	times := []time.Duration{electionTimeout / 2, 2 * electionTimeout, 4 * electionTimeout}
	leader := r.cluster.Leader()
	leader.Signal(syscall.SIGSTOP)
	real.Pause(r.Context(), times[n%len(times)])
	leader.Signal(syscall.SIGCONT)
	return func() {}
}

func stopClient(r *trial, _ int) func() {
	real.Pause(r.Context(), sessionTTL/3)
	r.outside.signal(syscall.SIGSTOP)
	real.Pause(r.Context(), sessionTTL+sessionTTL/2)
	r.outside.signal(syscall.SIGCONT)
	return func() {}
}

func isolateLeader(r *trial, _ int) func() {
	r.network.isolate(r.indexOf(r.cluster.Leader()))
	return r.network.heal
}

func oneWay(r *trial, n int) func() {
	leader := r.indexOf(r.cluster.Leader())
	for other := range r.cluster.Nodes {
		switch {
		case other == leader:
		case n%2 == 0:
			r.network.cut(other, leader)
		default:
			r.network.cut(leader, other)
		}
	}
	return r.network.heal
}

// bridge cuts the link between two nodes, which both still reach the third. The leader is
// one of the two, and the next time the third.
func bridge(r *trial, n int) func() {
	leader := r.indexOf(r.cluster.Leader())
	a, b := leader, (leader+1)%3
	if n%2 == 1 {
		a, b = (leader+1)%3, (leader+2)%3
	}
	r.network.cut(a, b)
	r.network.cut(b, a)
	return r.network.heal
}

func flap(r *trial, n int) func() {
	const flaps = 3
	leader := r.indexOf(r.cluster.Leader())
	for range flaps {
		r.network.isolate(leader)
		real.Pause(r.Context(), electionTimeout+time.Duration(n%3)*electionTimeout/2)
		r.network.heal()
		real.Pause(r.Context(), electionTimeout/2)
	}
	return func() {}
}

func lose(r *trial, _ int) func() {
	r.network.lose(0.2)
	return r.network.heal
}

// delay slows all links down, and every other time stalls one in the middle of a frame.
func delay(r *trial, n int) func() {
	for _, p := range r.proxies {
		p.Delay(75*time.Millisecond, 50*time.Millisecond)
	}
	stalled := r.proxies[n%len(r.proxies)]
	stalled.Stall(n%2 == 1)
	return func() {
		stalled.Stall(false)
		for _, p := range r.proxies {
			p.Delay(0, 0)
		}
	}
}

// cutFollower isolates a follower until the others have truncated the log entries that it
// lacks.
func cutFollower(r *trial, n int) func() {
	leader, followers := r.cluster.Leader(), r.cluster.Followers()
	before, err := leader.Status()
	if err != nil {
		r.Fatal(err)
	}
	r.network.isolate(r.indexOf(followers[n%len(followers)]))
	// Many clients wait for the isolated node, so this one adds entries, too.
	filler, index := newCaller(), before.AppliedIndex
	defer filler.http.CloseIdleConnections()
	for grown := time.Now(); index <= before.AppliedIndex+droppedAfter; {
		if time.Since(grown) > lagTime {
			r.Fatalf("%s has committed nothing for %v", leader.Name, lagTime)
		}
		a := filler.send(r.Context(), answerTime, http.MethodPost, leader.URL, "/v1/keys/acquire",
			api.KeyAcquire{Key: fmt.Sprint("probe-filler-", index), Persistent: true, RunID: "probe"})
		if a.Index() > index {
			index, grown = a.Index(), time.Now()
		}
	}
	return r.network.heal
}

func checkSnapshotInstalled(r *trial) {
	for _, n := range r.cluster.Nodes {
		if n.Said("nstalled remote snapshot") {
			return
		}
	}
	r.Error("no snapshot was installed: the scenario tests nothing")
}

// restart stops and starts one node after the other.
func restart(r *trial, n int) func() {
	node := r.cluster.Nodes[n%len(r.cluster.Nodes)]
	if code := node.Stop(); code != 0 {
		r.Errorf("%s ended with exit code %d", node.Name, code)
	}
	node.Launch()
	return func() {}
}

// unreadLog makes the nodes write to their logs, and closes the reading ends at the last
// fault.
func unreadLog(r *trial, n int) func() {
	if n == 1 {
		for _, p := range r.pipes {
			_ = p.Close()
		}
	}
	return isolateLeader(r, n)
}

func checkAllRun(r *trial) {
	for _, n := range r.cluster.Nodes {
		if !n.Running() {
			r.Errorf("%s ended when nobody read its log", n.Name)
		}
	}
}

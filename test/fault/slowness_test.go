package fault

import (
	"syscall"
	"time"

	"lockd/test/real"
)

// pairs has the faults that happen at the same time. No node is killed while its disk stands still,
// because it could not exit.
var pairs = [][2]func(*trial, int) func(){
	{slowDisks, killLeader},
	{stallDisks, isolateLeader},
	{longLinks, pauseNodes},
	{slowDisks, oneWay},
	{stallDisks, stopLeader},
	{longLinks, killLeader},
	{slowDisks, killAll},
	{stallDisks, bridge},
	{longLinks, isolateLeader},
	{slowDisks, longLinks},
	{stallDisks, pauseNodes},
	{slowDisks, flap},
	{longLinks, lose},
}

// twoFaults injects one fault of a pair, and the other one when the nodes have felt the first.
func twoFaults(r *trial, n int) func() {
	pair := pairs[n%len(pairs)]
	healFirst := pair[0](r, n/2)
	real.Pause(r.Context(), electionTimeout/2)
	healSecond := pair[1](r, n/3)
	real.Pause(r.Context(), faultLasts)
	return func() {
		healSecond()
		healFirst()
	}
}

// victims returns all nodes, the leader, a follower, or the leader and a follower, depending on n.
func (r *trial) victims(n int) []*real.Node {
	nodes, leader := r.cluster.Nodes, r.cluster.Leader()
	follower := nodes[(r.indexOf(leader)+1)%len(nodes)]
	return [][]*real.Node{nodes, {leader}, {follower}, {leader, follower}}[n%4]
}

func slowDisks(r *trial, n int) func() {
	delays := []time.Duration{40 * time.Millisecond, 700 * time.Millisecond, 2 * time.Second}
	nodes, delay := r.victims(n), delays[n%len(delays)]
	for _, node := range nodes {
		node.Fsync.Delay(delay)
	}
	return func() {
		for _, node := range nodes {
			node.Fsync.Delay(0)
		}
		real.Pause(r.Context(), delay) // the fault lasts until the last delayed fsync returns
	}
}

// stallDisks freezes file systems. Every third stall lasts longer than a session.
func stallDisks(r *trial, n int) func() {
	var volumes []*real.Volume
	for _, node := range r.victims(n) {
		volumes = append(volumes, r.volumes[r.indexOf(node)])
	}
	thaw := real.Freeze(volumes...)
	r.Cleanup(thaw)
	return func() {
		if n%3 == 2 {
			real.Pause(r.Context(), sessionTTL)
		}
		thaw()
	}
}

// pauseNodes stops nodes twice, for a little less or a little more than the election timeout.
func pauseNodes(r *trial, n int) func() {
	times := []time.Duration{electionTimeout / 2, electionTimeout * 9 / 10, electionTimeout * 11 / 10}
	nodes := r.victims(n)
	for range 2 {
		for _, node := range nodes {
			node.Signal(syscall.SIGSTOP)
		}
		real.Pause(r.Context(), times[n%len(times)])
		for _, node := range nodes {
			node.Signal(syscall.SIGCONT)
		}
		real.Pause(r.Context(), electionTimeout/2)
	}
	return func() {}
}

// longLinks gives all links a round trip of 300 ms. Every other time it resets their connections.
func longLinks(r *trial, n int) func() {
	for _, p := range r.proxies {
		p.Delay(150*time.Millisecond, 20*time.Millisecond)
		if n%2 == 1 {
			p.Reset()
		}
	}
	return func() {
		for _, p := range r.proxies {
			p.Delay(0, 0)
		}
	}
}

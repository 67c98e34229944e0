package cluster

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// leaderRef says who leads, as seen from this node. It is zero if no leader is known.
type leaderRef struct {
	// self is set if this node leads and is ready, else peer names the leader.
	self *leaderState
	peer raft.ServerID
	// term is that of peer.
	term uint64
}

func (r leaderRef) isKnown() bool { return r != leaderRef{} }

// currentLeader asks the detector and not raft, whose main loop may wait for the disk.
func (n *Node) currentLeader() leaderRef {
	state := n.transport.detector.State()
	if l := n.leading.Load(); l != nil && l.ready.Load() && l.term >= state.Term {
		return leaderRef{self: l}
	}
	if !state.IsCandidate && state.Member != n.id && state.Term >= n.transport.votes.Term() && state.IsWaiting() {
		return leaderRef{peer: state.Member, term: state.Term}
	}
	return leaderRef{}
}

// currentRoute returns the route to the present leader. Each leader gets a new one, so
// that unanswered batches of a lost leader do not hold up the next.
func (n *Node) currentRoute() *route {
	leader := n.currentLeader()
	n.routeMu.Lock()
	defer n.routeMu.Unlock()
	if n.lastRoute != nil && n.lastRoute.leader == leader {
		return n.lastRoute
	}
	r := &route{leader: leader, slots: make(chan struct{}, MaxFramesInFlight), minCallers: minFollowerCallers}
	switch {
	case leader.self != nil:
		r.slots, r.minCallers, r.send = make(chan struct{}, MaxEntriesInFlight), minLeaderCallers, leader.self.appendEntry
	case leader.isKnown():
		r.send = func(batch []*proposal, done func()) { n.sendToPeer(leader, batch, done) }
	default:
		r.send = func(batch []*proposal, done func()) {
			done()
			failAll(batch, fmt.Errorf("%w: no leader", errNotApplied))
		}
	}
	n.lastRoute = r
	return r
}

// sendToPeer forwards a batch to the leader. Commands that another node forwarded here
// go back: if two nodes took each other for the leader, a command could go round in
// circles.
func (n *Node) sendToPeer(leader leaderRef, batch []*proposal, done func()) {
	own := batch[:0]
	for _, p := range batch {
		if p.forwarded {
			p.finish(attemptResult{err: fmt.Errorf("%w: %s leads", errNotApplied, leader.peer)})
		} else {
			own = append(own, p)
		}
	}
	if len(own) == 0 || !n.spawn(func() { n.forward(leader, own, done) }) {
		done()
		failAll(own, errNotApplied)
	}
}

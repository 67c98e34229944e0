package virtual

import (
	"context"
	"slices"
	"time"

	"lockd/fsm/membership"
	"lockd/internal/memberid"
)

// replace puts an empty machine in the place of a lost one, and may crash another one before
// the newcomer votes.
func (w *world) replace(a, b, c string) {
	w.awaitVoters() // other faults may have held up the last change
	w.crash(a)
	w.shortPause()
	w.changeMembers(&membership.Replace{Name: a}, b, c)
	w.joinEmpty(a, b, c)
	w.maybeCrash(b)
	w.letItLast()
}

// shrink removes two members and lets empty machines join in their places.
func (w *world) shrink(a, b, c string) {
	w.awaitVoters()
	ids := []string{w.id(b), w.id(c)}
	w.changeMembers(&membership.Remove{Names: ids}, a, b, c)
	for began := time.Now(); !w.haveLeft(a, ids) && w.sleep(100*time.Millisecond); {
		if time.Since(began) > w.memberLimit() {
			w.violated("%s and %s do not leave", b, c)
		}
	}
	w.crash(b) // because their peer ports are told to end
	w.crash(c)
	w.joinEmpty(b, a)
	w.joinEmpty(c, a)
	w.maybeCrash([]string{a, b, c}[w.rng.IntN(3)])
	w.letItLast()
}

// haveLeft reports whether the node would refuse connections with all of these members.
func (w *world) haveLeft(node string, members []string) bool {
	p := w.process(node)
	return p != nil && !slices.ContainsFunc(members, func(id string) bool { return p.node.RemovalAdvice(id) == "" })
}

// joinEmpty starts an empty machine and has one of the nodes make it a member.
func (w *world) joinEmpty(name string, nodes ...string) {
	w.mu.Lock()
	w.replaced[name]++
	w.mu.Unlock()
	w.disks[name].empty()
	w.start(name)
	w.changeMembers(&membership.Join{ID: w.id(name), Nonce: 1}, nodes...)
}

// maybeCrash may crash the node while the members change.
func (w *world) maybeCrash(name string) {
	if w.rng.IntN(2) == 0 {
		w.sleep(time.Duration(w.rng.IntN(300)) * time.Millisecond)
		w.crash(name)
	}
}

// changeMembers asks the nodes in turn until the operation is accepted.
func (w *world) changeMembers(op membership.Op, nodes ...string) {
	for began := time.Now(); !w.isOver(); nodes = append(nodes[1:], nodes[0]) {
		if p := w.process(nodes[0]); p != nil {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			result, err := p.node.ChangeMembers(ctx, op)
			cancel()
			w.trace("%T through %s: %s %v", op, nodes[0], result.Message, err)
			if err == nil && result.Code == membership.Accepted {
				return
			}
		}
		if time.Since(began) > w.memberLimit() {
			w.violated("%T: no result", op)
		}
		w.sleep(100 * time.Millisecond)
	}
}

func (w *world) memberLimit() time.Duration { return time.Duration(w.scale) * 30 * time.Second }

// awaitVoters waits until the cluster has the present members, and as many vote as at first.
func (w *world) awaitVoters() {
	for began := time.Now(); !w.isOver() && !w.allVote(); w.sleep(100 * time.Millisecond) {
		if time.Since(began) > w.memberLimit() {
			w.violated("the members do not all vote")
		}
	}
}

func (w *world) allVote() bool {
	p := w.process(w.leader())
	if p == nil {
		return false
	}
	voters, all := 0, p.node.Status(context.Background()).Members
	for i := range all {
		if all[i].ID != w.id(memberid.Name(all[i].ID)) {
			return false
		}
		if all[i].State == membership.Voter && w.knowsThatItVotes(all[i].ID) {
			voters++
		}
	}
	return len(all) == len(w.members) && voters == len(w.founders)
}

// knowsThatItVotes is false while the entry that gives the member its vote is on its way. The leader lists the
// member as a voter already, but the cluster could not yet lose that leader.
func (w *world) knowsThatItVotes(id string) bool {
	p := w.process(memberid.Name(id))
	return p == nil || slices.ContainsFunc(p.node.ListMembers(), func(m membership.Listed) bool {
		return m.ID == id && m.State == membership.Voter
	})
}

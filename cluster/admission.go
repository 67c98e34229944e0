package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/fsm"
	"lockd/internal/memberid"
)

// openShare is the part of a limit that every command and read can use. The rest is kept for
// keepalives and for commands that do not let the lock table grow. So a client that floods the
// cluster with acquires does not make others lose their locks, or keep them from releasing.
func openShare(limit int) int { return limit - limit/4 }

// Memory says how much memory a node has left for the lock table.
type Memory int32

const (
	MemoryEnough Memory = iota
	// MemoryShort has the cluster refuse what would add to the table if its client has a large
	// share of the table, so that one client does not shut out the others.
	MemoryShort
	// MemoryFull has the cluster refuse everything that would add to the table.
	MemoryFull
)

// grows reports whether an encoded command may let the lock table grow.
func (n *Node) grows(command []byte) bool {
	grows, _ := n.growth(command)
	return grows
}

// growth reports whether an encoded command may let the lock table grow, and whether its client
// has a large share of the table, as far as this node's own table tells.
func (n *Node) growth(command []byte) (grows, largeShare bool) {
	cmd, err := fsm.DecodeCommand(command)
	if err != nil {
		return true, true
	}
	view, _ := n.fsm.View()
	return view.Grows(cmd), view.HasLargeShare(cmd)
}

// Memory returns how much memory this node has left.
func (n *Node) Memory() Memory { return Memory(n.memory.Load()) }

// watchMemory tells the leader again and again while this node's memory is short. All members
// have the same table, so the one with the least memory sets the limit.
func (n *Node) watchMemory() {
	ticker := time.NewTicker(memoryCheck)
	defer ticker.Stop()
	for {
		applied := n.fsm.Applied()
		select {
		case <-ticker.C:
		case <-n.stop:
			return
		}
		memory := n.config.Memory()
		n.memory.Store(int32(memory))
		if memory == MemoryEnough {
			select { // an idle node's table does not grow
			case <-n.fsm.WaitApplied(applied + 1):
			case <-n.stop:
			}
			continue
		}
		switch leader := n.currentLeader(); {
		case leader.self != nil:
			leader.self.memoryIsShort(memory, n.config.ID)
		case leader.isKnown():
			ctx, cancel := context.WithTimeout(context.Background(), shortageLasts)
			// A report that is lost is followed by another.
			_, _ = n.call(ctx, leader.peer, kindMemoryShort, append([]byte{byte(memory)}, n.config.ID...))
			cancel()
		}
	}
}

func (n *Node) serveMemoryShort(_ context.Context, report []byte) []byte {
	if l := n.currentLeader().self; l != nil && len(report) > 0 && len(report) <= 1+MaxMemberIDBytes {
		l.memoryIsShort(Memory(report[0]), string(report[1:]))
	}
	return []byte{statusOK}
}

// memoryIsShort has the leader refuse what would add to the table, for shortageLasts.
func (l *leaderState) memoryIsShort(memory Memory, member string) {
	now := l.node.config.Clock()
	until := now.Add(shortageLasts)
	if memory == MemoryFull {
		l.fullUntil.Store(&until)
	}
	if last := l.shortUntil.Swap(&until); last == nil || now.After(*last) {
		l.node.logger.Warn("new holds, requests and sessions are refused, first to clients that have many: a member's memory is short; "+
			"end some, or give that member more memory", "member", memberid.Display(member))
	}
}

// admit returns the commands of the batch that the members have memory for and that a dispute
// about the lock table permits, and refuses the others.
func (l *leaderState) admit(batch []*proposal) []*proposal {
	batch = l.node.refuseGrants(batch)
	now := l.node.config.Clock()
	lasts := func(until *time.Time) bool { return until != nil && !now.After(*until) }
	full := lasts(l.fullUntil.Load())
	if !full && !lasts(l.shortUntil.Load()) {
		return batch
	}
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		if grows, largeShare := l.node.growth(p.command); !grows || !full && !largeShare {
			return false
		}
		p.finish(attemptResult{err: fmt.Errorf("%w: a member's memory is short", ErrOverloaded)})
		return true
	})
}

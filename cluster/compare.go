package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// The nodes compare their lock tables all the time, to find what nothing else has noticed: a
// bug, a memory error, a data directory from elsewhere.
//
// Every compareEvery each node asks all others for the hash of their table after one log entry:
// the one that it had applied itself compareDelay before. This works in an idle cluster, too. A
// member that is behind, or that has just restored a snapshot, does not know the hash and is
// compared later. What is applied is final, so an answer is never out of date. Members whose
// fsm.HashVersion differs are not compared: during an upgrade their hashes differ without a fault.
//
// A node judges only itself. It is wrong if a majority of the voters has one hash and the node
// has another one, and if it has agreed with one of that majority since both started. It then
// ends, and does not start again. The rest is a quorum and goes on. The leader is no exception.
//
// In all other cases the nodes cannot know which one is wrong. Two nodes differ while the third is
// silent; or a node has differed since it started, perhaps because the others are those whose
// data was lost. Then all nodes stay, and the leader refuses to grant locks until the dispute is
// settled: `member replace` has named nodes and the rest agree, or the third node is back and
// shows which one is wrong. A node that only stops settles nothing. If the operator has named the
// leader, it hands over to a node that differs from it.

// tableWrongKey is the key in the stable store of the reason why this node ended with
// ErrTableWrong.
const tableWrongKey = "table wrong"

// disputeKey is the key of the members that this node is in dispute with, so that a restart settles nothing.
const disputeKey = "dispute"

// TableState is how a member's lock table compares with that of another one.
type TableState string

const (
	// TableAgrees: the tables were equal when they were compared last.
	TableAgrees TableState = "agrees"
	// TableDiffers: they were not.
	TableDiffers TableState = "differs"
)

// tableHash is the hash of a member's table. run is a random number of the member's process.
type tableHash struct{ run, hash uint64 }

// comparedTable is what this node knows about the table of another member.
type comparedTable struct {
	run   uint64
	state TableState
	// agreed says that both tables were equal once since both nodes started.
	agreed bool
	// isWrong says that the member differs and ends by itself, or has ended.
	isWrong bool
}

// comparison has the hashes of the members' tables after one log entry.
type comparison struct {
	self   raft.ServerID
	hashes map[raft.ServerID]tableHash
	// servers are all members, and isNamed says whether `member replace` has named one.
	servers []raft.Server
	isNamed func(raft.ServerID) bool
}

// judge updates what this node knows about the others. If this node is wrong it returns the voters
// that show it, who agree with each other. Otherwise it returns the others that differ from this
// node while it is unclear which are wrong.
func (c *comparison) judge(others map[raft.ServerID]comparedTable) (majority, disputed []raft.ServerID) {
	votes, voters := make(map[uint64][]raft.ServerID), 0
	for _, s := range c.servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if table, known := c.hashes[s.ID]; known && !c.isNamed(s.ID) {
			votes[table.hash] = append(votes[table.hash], s.ID)
		}
	}
	isMajority := func(table tableHash) bool { return 2*len(votes[table.hash]) > voters }
	own, compared := c.hashes[c.self]
	for _, s := range c.servers {
		if s.ID == c.self {
			continue
		}
		other := others[s.ID]
		if table, answered := c.hashes[s.ID]; answered && compared {
			if other.run != table.run {
				other = comparedTable{run: table.run}
			}
			if table.hash == own.hash {
				other.state, other.agreed, other.isWrong = TableAgrees, true, false
			} else {
				other.state = TableDiffers
				if isMajority(table) && (other.agreed || c.isNamed(c.self)) {
					majority = votes[table.hash]
				}
			}
		}
		if other.state == TableDiffers {
			other.isWrong = other.isWrong || other.agreed && compared && isMajority(own)
			if !c.isNamed(s.ID) && (!other.isWrong || c.isNamed(c.self)) {
				disputed = append(disputed, s.ID)
			}
		}
		others[s.ID] = other
	}
	return majority, disputed
}

// tables is what a node knows about the tables of all nodes.
type tables struct {
	run uint64
	// dispute names the nodes that differ while it is unclear which are wrong. It is nil if there
	// are none.
	dispute atomic.Pointer[string]

	mu     sync.Mutex
	others map[raft.ServerID]comparedTable
}

func (t *tables) stateOf(member raft.ServerID) TableState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.others[member].state
}

// compareTables compares this node's table with the others, again and again.
func (n *Node) compareTables() {
	for n.await(coalesce.Next(compareEvery)) {
		_, index := n.fsm.Hash()
		if !n.await(time.After(compareDelay)) || !n.compareTablesAt(index) {
			return
		}
	}
}

// await returns false if the node stops.
func (n *Node) await(timer <-chan time.Time) bool {
	select {
	case <-timer:
		return true
	case <-n.stop:
		return false
	}
}

// compareTablesAt compares the tables after one log entry. It returns false if this node is wrong.
func (n *Node) compareTablesAt(index uint64) bool {
	registry := n.fsm.Members()
	c := comparison{self: n.id, hashes: make(map[raft.ServerID]tableHash), servers: n.servers(), isNamed: func(id raft.ServerID) bool {
		m, _ := registry.Lookup(string(id))
		return m.Replaceable || m.Removed
	}}
	for id, answer := range n.askAll(context.Background(), c.servers, kindHash, binary.AppendUvarint(nil, index)) {
		d := &decoder{rest: answer}
		status, version, table := d.byte(), d.number(), tableHash{run: d.number(), hash: d.number()}
		if d.err == nil && status == statusOK && version == fsm.HashVersion {
			c.hashes[id] = table
		}
	}
	if own, known := n.fsm.HashAt(index); known {
		c.hashes[n.id] = tableHash{n.tables.run, own}
	}
	n.tables.mu.Lock()
	majority, disputed := c.judge(n.tables.others)
	n.tables.mu.Unlock()
	if majority != nil {
		n.endWrong(index, majority)
		return false
	}
	n.setDispute(disputed)
	if l := n.leading.Load(); l != nil && c.isNamed(n.id) {
		l.transferToOneOf(disputed)
	}
	return true
}

// transferToOneOf transfers leadership to the first voter that can take it.
func (l *leaderState) transferToOneOf(members []raft.ServerID) {
	ctx, cancel := context.WithTimeout(context.Background(), maxTransferTime)
	defer cancel()
	for _, id := range members {
		if slices.Contains(l.node.voters(), id) && l.transfer(ctx, id) == nil {
			return
		}
	}
}

// endWrong ends this node for good.
func (n *Node) endWrong(index uint64, majority []raft.ServerID) {
	reason := fmt.Sprintf("after log entry %d it differs from the tables of %s, which are equal. The others go on without this node. "+
		"Run `lockctl member replace %s` on one of them. Then move %s away, and run the line that the command prints on this machine",
		index, namesOf(majority), memberid.Display(n.config.ID), n.config.DataDir)
	if err := n.stores.Stable.Set([]byte(tableWrongKey), []byte(reason)); err != nil {
		n.logger.Error("this node can start again with its wrong table", "error", err)
	}
	n.config.OnFatal(fmt.Errorf("%w: %s", ErrTableWrong, reason))
}

// checkNotWrong returns ErrTableWrong if this node has ended with it before.
func checkNotWrong(stable raft.StableStore) error {
	if reason, err := stable.Get([]byte(tableWrongKey)); err == nil && len(reason) > 0 {
		return fmt.Errorf("%w: %s", ErrTableWrong, reason)
	}
	return nil
}

// setDispute has this node refuse to grant locks while it leads and differs from others, and
// it is unclear which are wrong.
func (n *Node) setDispute(others []raft.ServerID) {
	if len(others) == 0 {
		if n.tables.dispute.Swap(nil) != nil {
			n.storeDispute(nil)
			n.logger.Info("the lock tables agree: locks can be granted again")
		}
		return
	}
	names := namesOf(append(others, n.id))
	if last := n.tables.dispute.Swap(&names); last == nil || *last != names {
		n.storeDispute(others)
		n.logger.Error("no locks can be granted", "error", disputeError(names))
	}
}

func (n *Node) storeDispute(others []raft.ServerID) {
	text, err := json.Marshal(others)
	if err == nil {
		err = n.stores.Stable.Set([]byte(disputeKey), text)
	}
	if err != nil {
		n.logger.Error("the state of the dispute will be lost at a restart", "error", err)
	}
}

// loadDispute goes on with the dispute that this node had when it stopped.
func (n *Node) loadDispute() {
	var others []raft.ServerID
	if text, err := n.stores.Stable.Get([]byte(disputeKey)); err != nil || json.Unmarshal(text, &others) != nil || len(others) == 0 {
		return
	}
	for _, id := range others {
		n.tables.others[id] = comparedTable{state: TableDiffers}
	}
	n.tables.dispute.Store(new(namesOf(append(others, n.id))))
}

// mayFreeLocks is false while the end of a hold could grant a waiting request from a disputed table.
func (n *Node) mayFreeLocks() bool {
	if n.tables.dispute.Load() == nil {
		return true
	}
	view, _ := n.fsm.View()
	return view.Size().Requests == 0
}

func namesOf(members []raft.ServerID) string {
	var names []string
	for _, id := range members {
		names = append(names, memberid.Display(string(id)))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// disputeError is an ErrTablesDiffer. It has the names of the members.
type disputeError string

func (e disputeError) Unwrap() error { return ErrTablesDiffer }

func (e disputeError) Error() string {
	return fmt.Sprintf("%v: %s. No locks are granted until `lockctl member replace NAME` has named the wrong one", ErrTablesDiffer, string(e))
}

// refuseGrants removes the acquires from the batch and refuses them, while it is unclear which
// table is wrong. An acquire that resumes a request takes nothing. While requests wait, it refuses
// all commands: see mayFreeLocks.
func (n *Node) refuseGrants(batch []*proposal) []*proposal {
	names := n.tables.dispute.Load()
	if names == nil {
		return batch
	}
	if !n.mayFreeLocks() {
		failAll(batch, disputeError(*names))
		return nil
	}
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		cmd, err := fsm.DecodeCommand(p.command)
		if err != nil {
			return false
		}
		acquire, ok := cmd.Op.(*gate.Acquire)
		if !ok || acquire.Resume != 0 {
			return false
		}
		p.finish(attemptResult{err: disputeError(*names)})
		return true
	})
}

func (n *Node) serveHash(_ context.Context, payload []byte) []byte {
	d := &decoder{rest: payload}
	hash, known := n.fsm.HashAt(d.number())
	if !known {
		return []byte{statusFailed}
	}
	answer := binary.AppendUvarint([]byte{statusOK}, fsm.HashVersion)
	return binary.AppendUvarint(binary.AppendUvarint(answer, n.tables.run), hash)
}

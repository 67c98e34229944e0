package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/internal/chans"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

const (
	// Interval is the time between two comparisons. They compare the table as it was Delay before, so
	// that all members have it.
	Interval = time.Second
	Delay    = 250 * time.Millisecond

	// DisputeKey is the key in the stable store of the members that this node is in dispute with, so that
	// a restart settles nothing.
	DisputeKey = "dispute"
	// wrongKey is the key of the reason why this node exited with ErrTableWrong.
	wrongKey = "table wrong"
)

// Checker compares this node's table with those of the others. Any goroutine may call its methods.
type Checker struct {
	env     *env.Env
	replica *replica.Replica
	peers   *rpc.Client
	dataDir string
	// run tells this process from earlier ones of the same member.
	run uint64
	// dispute names the nodes that differ while it is unclear which are wrong. It is nil if there are none.
	dispute atomic.Pointer[string]

	mu     sync.Mutex
	others map[raft.ServerID]comparedTable
}

// New returns a Checker, and has server tell other nodes the hashes of this one. dataDir is for messages.
func New(e *env.Env, r *replica.Replica, peers *rpc.Client, server *rpc.Server, dataDir string) *Checker {
	c := &Checker{
		env: e, replica: r, peers: peers, dataDir: dataDir,
		run: rand.Uint64(), others: make(map[raft.ServerID]comparedTable),
	}
	server.Handle(rpc.KindHash, c.serveHash)
	return c
}

// CheckNotWrong returns ErrTableWrong if the node with this store has exited with it before.
func CheckNotWrong(stable raft.StableStore) error {
	if reason, err := stable.Get([]byte(wrongKey)); err == nil && len(reason) > 0 {
		return fmt.Errorf("%w: %s", env.ErrTableWrong, reason)
	}
	return nil
}

// Load goes on with the dispute that this node had when it stopped. It returns the error of CheckNotWrong.
func (c *Checker) Load(stable raft.StableStore) error {
	var others []raft.ServerID
	if text, err := stable.Get([]byte(DisputeKey)); err == nil && json.Unmarshal(text, &others) == nil {
		for _, id := range others {
			c.others[id] = comparedTable{state: Differs}
		}
		if len(others) > 0 {
			c.dispute.Store(new(namesOf(append(others, c.env.ID))))
		}
	}
	return CheckNotWrong(stable)
}

// StateOf returns Agrees, Differs, or "" for a member that was not compared yet.
func (c *Checker) StateOf(member raft.ServerID) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.others[member].state
}

// Dispute returns an env.Dispute while tables differ and it is unclear which are wrong, else nil.
func (c *Checker) Dispute() error {
	if names := c.dispute.Load(); names != nil {
		return env.Dispute(*names)
	}
	return nil
}

// MayFreeLocks is false while a release or an expiry could grant a waiting request from a disputed table.
func (c *Checker) MayFreeLocks() bool {
	if c.dispute.Load() == nil {
		return true
	}
	view, _ := c.replica.View()
	return view.Size().Requests == 0
}

// Run compares the tables until the node stops or turns out to be wrong. If the operator has named this
// node as the wrong one, it calls resign with the members that differ from it.
func (c *Checker) Run(resign func(to []raft.ServerID)) {
	for chans.Await(c.env.Running, coalesce.Next(Interval)) {
		_, index := c.replica.Hash()
		if !chans.Sleep(c.env.Running, Delay) {
			return
		}
		tables := c.collect(index)
		c.mu.Lock()
		majority, disputed := tables.judge(c.others)
		c.mu.Unlock()
		if majority != nil {
			c.exitDiverged(index, majority)
			return
		}
		c.setDispute(disputed)
		if tables.isNamed(c.env.ID) {
			resign(disputed)
		}
	}
}

// collect returns the hashes of the tables after one log entry.
func (c *Checker) collect(index uint64) comparison {
	registry := c.replica.Members()
	tables := comparison{self: c.env.ID, hashes: make(map[raft.ServerID]tableHash), servers: c.replica.Servers()}
	tables.isNamed = func(id raft.ServerID) bool {
		m, _ := registry.Lookup(string(id))
		return m.Replaceable || m.Removed
	}
	request := rpc.AppendNumbers(nil, index)
	for id, response := range c.peers.AskAll(context.Background(), tables.servers, rpc.KindHash, request) {
		d := rpc.NewDecoder(response)
		status, version, table := d.Byte(), d.Number(), tableHash{run: d.Number(), hash: d.Number()}
		if d.Err == nil && status == rpc.StatusOK && version == fsm.HashVersion {
			tables.hashes[id] = table
		}
	}
	if own, known := c.replica.HashAt(index); known {
		tables.hashes[c.env.ID] = tableHash{c.run, own}
	}
	return tables
}

func (c *Checker) serveHash(_ context.Context, payload []byte) []byte {
	hash, known := c.replica.HashAt(rpc.NewDecoder(payload).Number())
	if !known {
		return []byte{rpc.StatusFailed}
	}
	return rpc.AppendNumbers([]byte{rpc.StatusOK}, fsm.HashVersion, c.run, hash)
}

// exitDiverged has the process exit, and keeps the node from starting again.
func (c *Checker) exitDiverged(index uint64, majority []raft.ServerID) {
	reason := fmt.Sprintf("after log entry %d it differs from the tables of %s, which are equal. "+
		"The others continue without this node. Run `lockctl member replace %s` on one of them. "+
		"On this machine, run `lockd set-aside` for %s, and then the line that the first command prints",
		index, namesOf(majority), memberid.Display(string(c.env.ID)), c.dataDir)
	if err := c.replica.Store(wrongKey, []byte(reason)); err != nil {
		c.env.Logger.Error("this node can start again with its wrong table", "error", err)
	}
	c.env.Fatal(fmt.Errorf("%w: %s", env.ErrTableWrong, reason))
}

func (c *Checker) setDispute(others []raft.ServerID) {
	if len(others) == 0 {
		if c.dispute.Swap(nil) != nil {
			c.storeDispute(nil)
			c.env.Logger.Info("the lock tables agree: locks can be granted again")
		}
		return
	}
	names := namesOf(append(others, c.env.ID))
	if last := c.dispute.Swap(&names); last == nil || *last != names {
		c.storeDispute(others)
		c.env.Logger.Error("no locks can be granted", "error", env.Dispute(names))
	}
}

func (c *Checker) storeDispute(others []raft.ServerID) {
	text, err := json.Marshal(others)
	if err == nil {
		err = c.replica.Store(DisputeKey, text)
	}
	if err != nil {
		c.env.Logger.Error("the state of the dispute will be lost at a restart", "error", err)
	}
}

func namesOf(members []raft.ServerID) string {
	var names []string
	for _, id := range members {
		names = append(names, memberid.Display(string(id)))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

package cluster

import (
	"fmt"
	"time"

	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
)

// levelKey is the key in the stable store of the highest level that this node has applied. Without
// it, an older build would start and fail only when it came to that entry.
const levelKey = "level"

// Level returns the level that the log has reached, as far as this node has applied it (rule 18).
func (n *Node) Level() uint32 { return n.level.Load() }

func (n *Node) loadLevel() error {
	level, _ := n.stores.Stable.GetUint64([]byte(levelKey)) // level 1 is not stored
	n.level.Store(max(1, uint32(level)))
	if err := fsm.CheckLevel(n.Level()); err != nil {
		return fmt.Errorf("%w; install the version that the others run, and do not empty the data directory", err)
	}
	return nil
}

// noteLevel is called on the goroutine that applies the log.
func (n *Node) noteLevel(level uint32) {
	if level > n.Level() {
		n.level.Store(level)
		n.transport.pacer.SetInterval(n.idleInterval())
		// Reads and keepalives wait for this goroutine, so it must not wait for the disk. A failed write
		// ends the node.
		store := func() { _ = n.stores.Stable.SetUint64([]byte(levelKey), uint64(n.Level())) }
		if !n.spawn(store) {
			store()
		}
		n.logger.Info("the log has reached a new level", "level", level)
	}
}

// beginAtMaxLevel is for the first leader of a cluster. A restored one keeps the level that it had.
func (n *Node) beginAtMaxLevel() (err error) {
	if c := n.fsm.Counters(); c.Level() < gate.MaxLevel && !c.IsFrozen() {
		_, err = n.commitCommand(&gate.Command{Caller: gate.Caller{User: access.Root}, Op: &gate.RaiseLevel{Level: gate.MaxLevel}})
	}
	return err
}

// validate returns an error that wraps ErrInvalid unless a command may go into the log.
func (n *Node) validate(cmd *gate.Command) error {
	if cmd.Level() > n.Level() {
		return fmt.Errorf("%w: it needs level %d, and the cluster is at level %d; upgrade all nodes, then run `lockctl upgrade finish`",
			ErrInvalid, cmd.Level(), n.Level())
	}
	return cmd.Validate()
}

// tagsLevel is the level from which commands have tags (package outcomes), followers take messages with
// maxSentEntries, and they are patient enough for fewer messages of an idle leader.
const tagsLevel = 2

// idleInterval returns the time between two messages of an idle leader.
func (n *Node) idleInterval() time.Duration {
	if n.Level() < tagsLevel {
		return n.config.Timing.Lease / 10
	}
	return n.config.Timing.Lease / 5
}

package cluster

import (
	"fmt"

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
		_ = n.stores.Stable.SetUint64([]byte(levelKey), uint64(level)) // a failed write ends the node
		n.level.Store(level)
		n.logger.Info("the upgrade is finished", "level", level)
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

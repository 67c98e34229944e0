package replica

import (
	"fmt"

	"lockd/cluster/internal/env"
	"lockd/fsm"
	"lockd/gate"
)

// levelKey is the key in the stable store of the highest level that this node has applied. Without
// it, an older build would start and fail only when it came to that entry.
const levelKey = "level"

// Level returns the level that the log has reached, as far as this node has applied it (rule 18).
func (r *Replica) Level() uint32 { return r.level.Load() }

func (r *Replica) loadLevel() error {
	level, _ := r.stores.Stable.GetUint64([]byte(levelKey)) // level 1 is not stored
	r.level.Store(max(1, uint32(level)))
	if err := fsm.CheckLevel(r.Level()); err != nil {
		return fmt.Errorf("%w; install the version that the others run, and do not empty the data directory", err)
	}
	return nil
}

// noteLevel is called on the goroutine that applies the log.
func (r *Replica) noteLevel(level uint32) {
	if level > r.Level() {
		r.level.Store(level)
		// Reads and keepalives wait for this goroutine, so it must not wait for the disk. A failed write
		// is fatal.
		store := func() { _ = r.stores.Stable.SetUint64([]byte(levelKey), uint64(r.Level())) }
		if !r.env.Spawn(store) {
			store()
		}
		r.env.Logger.Info("the log has reached a new level", "level", level)
	}
}

// Validate returns an error that wraps ErrInvalid unless a command may be sent to the leader. It allows
// gate.MinLevel even if this node has not yet applied the entry that raises the log to it.
func (r *Replica) Validate(cmd *gate.Command) error {
	if err := CheckLevel(cmd, max(r.Level(), gate.MinLevel)); err != nil {
		return err
	}
	return cmd.Validate()
}

// CheckLevel returns an error that wraps ErrInvalid and ErrNeedsUpgrade if cmd needs more than level.
func CheckLevel(cmd interface{ Needs() (uint32, string) }, level uint32) error {
	if needed, feature := cmd.Needs(); needed > level {
		return fmt.Errorf("%w: %s needs level %d, and the cluster is at level %d; %w",
			env.ErrInvalid, feature, needed, level, env.ErrNeedsUpgrade)
	}
	return nil
}

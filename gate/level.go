package gate

// A level is one version of what commands do (rule 18). The table behaves as the level says that its
// log has reached, whichever build applies it. CONTRIBUTING.md has the recipe for a new level.

// MaxLevel is the highest level that this build knows.
const MaxLevel = 2

// RaiseLevel lets the behaviour of a higher level begin with the next command. Every member must know
// that level. Only admins may send it.
type RaiseLevel struct{ Level uint32 }

func (*RaiseLevel) isOp() {}

// Level returns the level that the log has reached, from 1.
func (c Counters) Level() uint32 { return c.Upgrades + 1 }

// Level returns the lowest level that has the command's operation and all fields that it uses.
// A node must keep the command out of a log that has not reached it.
func (c *Command) Level() uint32 {
	isNew := false
	switch op := c.Op.(type) {
	case *NoteTransfer:
		return notesLevel
	case *Acquire:
		isNew = op.Attributes != Attributes{} || op.Limit > 0 && len(op.Wants) > 0 && op.Wants[0].Name.Kind == Reference
	case *Release:
		isNew = op.Withdraw
	case *Break:
		isNew = op.Request != 0
	}
	if isNew {
		return 2
	}
	return 1
}

// Counters returns those of the present version, without making a View.
func (t *Table) Counters() Counters { return t.counters }

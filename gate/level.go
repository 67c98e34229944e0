package gate

import "slices"

// A level is one version of what commands do (rule 18). The table behaves as the level says that its
// log has reached, whichever build applies it. behaviour.go lists the differences, and
// CONTRIBUTING.md has the recipe for a new level.

// MaxLevel is the highest level that this build knows.
const MaxLevel = 7

// MinLevel is the lowest level at which this build serves. It replays the logs of all levels, but its leader raises
// a lower one before it takes a request. So only this package and fsm know what the lower levels lack.
const MinLevel = 6

// WaitTTLLevel is the level from which an acquire may have a WaitTTL.
const WaitTTLLevel = 7

// RaiseLevel lets the behaviour of a higher level begin with the next command. Every member must know
// that level. Only admins may send it.
type RaiseLevel struct{ Level uint32 }

func (*RaiseLevel) isOp() {}

// Level returns the level that the log has reached, from 1.
func (c Counters) Level() uint32 { return c.Upgrades + 1 }

// Level returns the lowest level that has the command's operation and all fields that it uses.
// A node must keep the command out of a log that has not reached it.
func (c *Command) Level() uint32 {
	level, _ := c.Needs()
	return level
}

// Needs returns Level, and the API's name for the field or operation that requires it.
func (c *Command) Needs() (level uint32, feature string) {
	if c.ClientID != 0 {
		return ClientIDLevel, "a client id"
	}
	switch op := c.Op.(type) {
	case *NoteTransfer:
		return uint32(changesGetNotes), "the record of a transfer"
	case *ResetBuildNumber:
		return 5, "a build number"
	case *StepClock:
		return 5, "a step of the clock"
	case *SetFreeze, *Unfreeze:
		return 4, "freezes"
	case *TrimHistory:
		return uint32(spansAreArchived), "the long history"
	case *Promote:
		return 3, "promote"
	case *SetResource:
		if op.SetsExpect {
			return 4, "expect"
		}
		if op.Merge {
			return 4, "merge"
		}
		return 3, "resources"
	case *Acquire:
		return op.needs()
	case *Release:
		if op.Claim != ImplicitClaim {
			return SuccessClaimLevel, "success"
		}
		if op.Unfinished {
			return 4, "unfinished"
		}
		if op.Failure != "" || op.NoKeep {
			return 3, "failure"
		}
		if op.Close {
			return 3, "close"
		}
		if op.Withdraw {
			return 2, "withdraw"
		}
	case *Break:
		if op.Lift {
			return 4, "lift"
		}
		if op.Request != 0 {
			return 2, "request"
		}
	}
	return 1, ""
}

func (op *Acquire) needs() (level uint32, feature string) {
	switch {
	case op.WaitTTL != 0:
		return WaitTTLLevel, "a wait without run_id"
	case op.BuildNumber != 0:
		return 5, "build_number"
	case op.Wait > MaxWait:
		return 5, "wait"
	case op.UntilSuccess:
		return 4, "until_success"
	case op.Outer != "":
		return 4, "outer_run_id"
	case op.AlsoThrough != "":
		return 4, "also_through"
	case op.Through != "" && slices.ContainsFunc(op.Wants, func(w Want) bool { return !op.MayPassTo(w.Name) }):
		return 4, "through"
	case op.Select.AsksForWords():
		return 4, "where"
	case op.Select != "":
		return 3, "where"
	case op.First:
		return 3, "first"
	case op.Through != "":
		return 3, "through"
	case op.KeepOnFailure != 0:
		return 3, "keep_on_failure"
	case op.Extend:
		return 3, "extend"
	case op.Open != nil:
		return 3, "open"
	case op.Any != 0:
		return 2, "any"
	case op.HoldFor != 0:
		return 2, "hold_for"
	case op.Limit > 0 && len(op.Wants) > 0 && op.Wants[0].Name.Kind == Reference:
		return 2, "limit"
	}
	return 1, ""
}

// Counters returns those of the present version, without making a View.
func (t *Table) Counters() Counters { return t.counters }

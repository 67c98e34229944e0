package gate

import (
	"fmt"
	"time"
)

// Table is the lock table. It belongs to one goroutine: the one that applies
// the log.
type Table struct {
	state

	// budget and now are those of the log entry that is being applied.
	budget budget
	now    Wall
	// out and woken are those of the command that is being applied.
	out   Outcome
	woken wakeList
	// caller sent the command or request that is being served. It is zero while the table does work that is left over.
	caller Caller
	// byClient says that caller is a client, which may be the zero Caller, and not the leader.
	byClient bool
	// spanBuffer is reused to encode each span.
	spanBuffer []byte
}

// New returns an empty table.
func New() *Table { return &Table{state: newState(), budget: budget{stepsPerEntry: MaxSteps}} }

// Hash returns View.Hash of the present version, without making one.
func (t *Table) Hash() uint64 { return t.stateHash() }

// Apply carries out one command, as a log entry of its own, and says everything that it
// did. now is the proposer's wall time. It decides no grant, but a new leader computes the rest of a MinHold or
// HoldFor from the stored value (View.Timers). Apply panics on an operation that it does not know: replicas that
// skip what they do not understand would differ.
func (t *Table) Apply(cmd *Command, now Wall) Outcome { return t.ApplyEntry([]*Command{cmd}, now)[0] }

// ApplyEntry is Apply for all commands of one log entry, in order. They share MaxSteps.
func (t *Table) ApplyEntry(commands []*Command, now Wall) []Outcome {
	t.now = now
	t.budget.beginEntry(&t.state)
	outcomes := make([]Outcome, len(commands))
	var position int
	defer blame(&position)
	for i, cmd := range commands {
		position = i
		t.out = Outcome{}
		t.budget.beginCommand()
		t.caller, t.byClient = cmd.Caller, isFromClient(cmd.Op)
		result := t.applyOnce(cmd)
		t.caller, t.byClient = Caller{}, false
		t.wake()
		if i == len(commands)-1 { // new commands come before old work
			position = leftOverWork
			t.doTasks()
		}
		t.out.Result = result
		outcomes[i] = t.out
	}
	return outcomes
}

func (t *Table) do(cmd *Command) Result {
	switch op := cmd.Op.(type) {
	case *Acquire:
		return t.acquire(cmd, op)
	case *Release:
		return t.release(cmd, op)
	case *Downgrade:
		return t.downgrade(op)
	case *Break:
		return t.breakHold(op)
	case *Promote:
		return t.promote(op)
	case *SetFreeze:
		return t.setFreeze(op)
	case *Unfreeze:
		return t.unfreeze(op)
	case *ResetBuildNumber:
		return t.resetBuildNumber(op)
	case *SetResource:
		return t.setResource(op)
	case *OpenSession:
		return t.openSession(op, SessionID{Nonce: op.Nonce}, cmd.ClientID)
	case *CloseSession:
		return t.closeSession(cmd.Session)
	case *ReleaseRun:
		return t.releaseRun(t.senderOf(cmd), op)
	case *Thaw, *NoteBackup, *NoteTransfer, *RaiseLevel, *TrimHistory:
		return t.administer(op)
	case *StartTerm:
		return t.startTerm(op)
	case *StepClock:
		return t.stepClock(op)
	case *Expire:
		return t.expire(op)
	}
	panic(fmt.Sprintf("gate: unknown operation %T", cmd.Op))
}

func (t *Table) timer(kind TimerKind, id uint64, after time.Duration) {
	t.out.Timers = append(t.out.Timers, Timer{Kind: kind, ID: id, After: after})
}

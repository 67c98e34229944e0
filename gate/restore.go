package gate

import (
	"errors"
	"slices"
	"time"

	"lockd/internal/ttl"
)

// A table from a backup, or from the survivor of a lost majority, may lack the last changes (rule 17).
// Its counters jump past all that the lost cluster can have given out. It is then restored and not yet
// thawed: it grants nothing, opens no session and lets none expire, until an admin has thawed it.

// Jump is the unit of lockd's --jumps, and the room that a restore leaves below MaxToken. A cluster
// needs 127 days to count that far at 100 000 grants a second.
const Jump = 1 << 40

// wholeTable stands for the token in the timer of a thaw, which is a lock delay on all names.
const wholeTable = 0

// Freeze is zero unless the table is restored and not yet thawed, or still thawing.
type Freeze struct {
	// Wait is the longest TTL with its lock delay at the time of the restore, and at least ttl.Job.
	Wait time.Duration
	// Thawing says that grants begin when Wait is over.
	Thawing bool
}

// IsFrozen reports whether the table grants nothing.
func (c Counters) IsFrozen() bool { return c.Freeze.Wait > 0 }

// Thaw ends all sessions of a table that is restored and not yet thawed, as if they had expired. Grants
// begin after Freeze.Wait, or with Now at once. It changes nothing in a table that already grants. Only
// admins may send it.
type Thaw struct{ Now bool }

// NoteBackup records that a backup is safely stored. Only admins may send it.
type NoteBackup struct{}

func (*Thaw) isOp()       {}
func (*NoteBackup) isOp() {}

// rising returns the counters whose values must never repeat.
func (c *Counters) rising() []*uint64 {
	return []*uint64{&c.Token, &c.Number, &c.Ahead, &c.Ending, &c.Restart}
}

// RaiseCounters sets each counter that is below floor to floor. It is no command: call it before
// JumpAndFreeze, which checks the result.
func (t *Table) RaiseCounters(floor uint64) {
	for _, counter := range t.counters.rising() {
		*counter = max(*counter, floor)
	}
}

// JumpAndFreeze makes the table that of a new cluster. It adds jump to the counters, marks the table as
// restored and not yet thawed, and drops the waiting requests and the stored answers. It is no command:
// call it before the table is replicated.
func (t *Table) JumpAndFreeze(jump uint64) error {
	c := &t.counters
	if max(jump, c.Token) >= MaxToken || c.Token+jump+Jump > MaxToken {
		return errors.New("the tokens would pass 2^53")
	}
	for _, counter := range c.rising() {
		*counter += jump
	}
	c.BackupAt, c.Freeze.Thawing = 0, false
	t.raiseFence(c.Number)
	for _, r := range slices.Collect(t.requestsByNumber.All) {
		t.dropRequest(r)
	}
	for _, r := range slices.Collect(t.removals.All) {
		t.dropRemoval(r)
	}
	for _, x := range slices.Collect(t.sessions.All) {
		c.Freeze.Wait = max(c.Freeze.Wait, x.TTL+x.LockDelay)
		t.dropReplies(x.ID.Number)
		t.endIfIdle(x.ID)
	}
	c.Freeze.Wait = max(c.Freeze.Wait, ttl.Job) // jobs may have begun since the data were written
	return nil
}

// administer applies an operation that only admins may send.
func (t *Table) administer(op Op) Result {
	if !t.policy.IsAdmin(t.caller.User) {
		return Result{Code: Forbidden}
	}
	switch op := op.(type) {
	case *Thaw:
		return t.thaw(op)
	case *NoteBackup:
		t.counters.BackupAt = t.now
		t.note(Note{Kind: "backup_saved"})
	case *NoteTransfer:
		t.note(Note{Kind: "leader_transferred", Member: op.To})
	case *TrimHistory:
		t.trimHistory(op)
	case *RaiseLevel:
		if op.Level > t.counters.Level() {
			t.counters.Upgrades = op.Level - 1
			if t.counters.HistorySince == 0 {
				t.beginHistory()
			}
			t.raiseFence(t.counters.Number)
			t.note(Note{Kind: "level_raised", Level: op.Level})
		}
	}
	return Result{Code: Done}
}

// thaw looks at all sessions in one command, beyond MaxSteps: no grant or keepalive waits for it.
func (t *Table) thaw(op *Thaw) Result {
	result, freeze := Result{Code: Done}, &t.counters.Freeze
	if t.counters.IsFrozen() && !freeze.Thawing {
		for _, x := range slices.Collect(t.sessions.All) {
			t.expireSession(x)
			result.Count++
		}
		freeze.Thawing = true
		t.beginHistory()
		t.note(Note{Kind: "thaw_started"})
		t.timer(LockDelay, wholeTable, freeze.Wait)
	}
	if op.Now {
		t.finishThaw()
	}
	result.Wait = freeze.Wait
	return result
}

// finishThaw lets grants begin. It returns false unless the table was thawing.
func (t *Table) finishThaw() bool {
	if !t.counters.Freeze.Thawing {
		return false
	}
	t.counters.Freeze = Freeze{}
	t.note(Note{Kind: "thaw_finished"})
	t.timer(LockDelay, wholeTable, 0)
	return true
}

package gate

import "time"

// A Note is a change for the audit log that has no event, because subscribers could do nothing with it.
// The table makes notes only with changesGetNotes: they take numbers in the audit logs of all nodes.
type Note struct {
	// Kind is the word in the audit log.
	Kind string
	// By is as in Event, and so is ByClient.
	By       Caller
	ByClient bool
	// Level is that of a raised level, and Member the new leader after a transfer.
	Level  uint32
	Member string
	// Request is a waiting request as it is after the change, or as it was before its removal.
	Request *Request
	// Reason is why the request was removed.
	Reason string
	// Resource is as it was set, or as it was before its removal.
	Resource *Resource
	// Expect is that of a resource that was set.
	Expect time.Duration
	// Build is what a reset has removed.
	Build *BuildRecord
}

// NoteTransfer records that leadership went to a member on request. It changes nothing in the table. Only
// admins may send it.
type NoteTransfer struct{ To string }

func (*NoteTransfer) isOp() {}

func (t *Table) note(n Note) {
	if t.has(changesGetNotes) {
		n.By, n.ByClient = t.caller, t.byClient
		t.out.Notes = append(t.out.Notes, n)
	}
}

// isFromClient reports whether a client may send op. The leader sends the others.
func isFromClient(op Op) bool {
	switch op.(type) {
	case *StartTerm, *Expire, *StepClock:
		return false
	}
	return true
}

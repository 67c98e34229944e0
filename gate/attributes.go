package gate

import (
	"errors"
	"fmt"
	"time"
)

// Attributes travel as one value from an acquire to its request, to each new hold, and back in the
// grant. A new field of an acquire belongs here. All of them need level 2, are for references only,
// and must be equal in an acquire that joins a request. Asking again leaves those of a hold as they are.
type Attributes struct {
	// Any makes the names of the acquire a pool, of which it wants that many (rule 21). Zero means all.
	Any uint32
	// HoldFor ends a persistent hold that long after its grant (rule 22). Zero means never.
	HoldFor time.Duration
}

// attributes leaves the hash of a record without attributes as it is at level 1.
func (h hasher) attributes(a Attributes) hasher {
	if a == (Attributes{}) {
		return h
	}
	return h.word(uint64(a.Any)).word(uint64(a.HoldFor))
}

// validateAttributes is the part of Command.Validate for op.Attributes.
func (op *Acquire) validateAttributes(session SessionID) error {
	switch {
	case op.Attributes != Attributes{} && op.Wants[0].Name.Kind == Key:
		return errors.New("attributes for a key")
	case int(op.Any) > len(op.Wants):
		return fmt.Errorf("any %d of %d names", op.Any, len(op.Wants))
	case op.HoldFor != 0 && (op.MinHold != 0 || !op.Persistent && (op.TTL != 0 || !session.IsZero())):
		return errors.New("an end for a hold with a window or a session")
	}
	return validateDuration("time to hold", op.HoldFor, 0, MaxHoldFor)
}

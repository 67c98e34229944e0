package gate

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Attributes travel as one value from an acquire to its request, to each new hold, and back in the
// grant. A new field of an acquire belongs here. Each needs a level (Command.Needs), and all but Outer must
// be equal in an acquire that joins a request. Asking again leaves those of a hold as they are. A key can
// have only First, KeepOnFailure, Outer and UntilSuccess.
type Attributes struct {
	// Any makes the names of the acquire a pool, of which it wants that many (rule 21). Zero means all.
	Any uint32
	// HoldFor ends a persistent hold that long after its grant (rule 22). Zero means never.
	HoldFor time.Duration
	// First puts the request ahead of all ordinary ones (rule 23).
	First bool
	// UntilSuccess leaves the window of MinHold only after a success (rule 20).
	UntilSuccess bool
	// KeepOnFailure is how long the hold stays if its work fails or its session expires (rule 24).
	KeepOnFailure time.Duration
	// Through is a reference on which the request passes what stops work (rule 25).
	Through string
	// Select makes the pool the matching resources below the acquire's one name (rule 26). It needs Any.
	Select Selector
	// AlsoThrough are further references like Through, which it needs.
	AlsoThrough List
	// Outer is the run of the same user in which this one is nested (rule 28).
	Outer string
	// BuildNumber keeps the request from a reference that was granted with a higher one (rule 31). Zero means none.
	BuildNumber uint64
}

// attributes leaves the hash of a record as it is at the lowest level that has its attributes.
func (h hasher) attributes(a Attributes) hasher {
	if a == (Attributes{}) {
		return h
	}
	h = h.word(uint64(a.Any)).word(uint64(a.HoldFor))
	if a.First || a.KeepOnFailure != 0 || a.Through != "" {
		h = h.flag(a.First).word(uint64(a.KeepOnFailure)).text(a.Through)
	}
	if a.Select != "" {
		h = h.text(string(a.Select))
	}
	if a.AlsoThrough != "" || a.Outer != "" {
		h = h.word(4).text(string(a.AlsoThrough)).text(a.Outer)
	}
	if a.UntilSuccess {
		h = h.word(20)
	}
	if a.BuildNumber != 0 {
		h = h.word(31).word(a.BuildNumber)
	}
	return h
}

// withoutOuter returns what must be equal in an acquire that joins a request. A run that is started again
// has another outer run.
func (a Attributes) withoutOuter() Attributes {
	a.Outer = ""
	return a
}

// validateAttributes is the part of Command.Validate for op.Attributes and op.Extend.
func (op *Acquire) validateAttributes(session SessionID) error {
	inSession := !op.Persistent && (op.TTL != 0 || !session.IsZero())
	switch {
	case op.Wants[0].Name.Kind == Key && (op.Any != 0 || op.HoldFor != 0 || op.Through != "" || op.Extend):
		return errors.New("attributes of references for a key")
	case op.Select != "" && (len(op.Wants) > 1 || op.Wants[0].Scope == Tree || op.Any == 0 || op.Any > MaxWants ||
		op.Extend || op.Select.validate() != nil):
		return errors.New("a selector that is not canonical, lacks any, or has several names, a tree or extend")
	case op.Select == "" && int(op.Any) > len(op.Wants):
		return fmt.Errorf("any %d of %d names", op.Any, len(op.Wants))
	case (op.HoldFor != 0 || op.Extend) && (op.MinHold != 0 || inSession):
		return errors.New("an end for a hold with a window or a session")
	case op.UntilSuccess && (op.MinHold == 0 || !inSession):
		return errors.New("until success without a window or a session")
	case (op.First || op.Through != "") && op.Reason == "":
		return errors.New("first or through without a reason")
	}
	return cmp.Or(validateDuration("time to hold", op.HoldFor, 0, MaxHoldFor),
		validateDuration("time to keep", op.KeepOnFailure, 0, MaxHoldFor),
		validateText("outer run", op.Outer, MaxRunBytes), op.validateThrough(), op.validateBuildNumber(inSession))
}

package fence

// A Claim is what the holder of a lock shows to a fence.
type Claim struct {
	Token uint64 `json:"token"`
	// Slot is nil unless the lock has a limit.
	Slot *int `json:"slot,omitzero"`
}

// excludes reports whether the jobs of two claims must not run together.
func (c Claim) excludes(other Claim) bool {
	inOtherSlot := c.Slot != nil && other.Slot != nil && *c.Slot != *other.Slot
	return c.Token != other.Token && !inOtherSlot
}

// tokens is the content of HASH.json. Later releases must be able to read it.
type tokens struct {
	Name string `json:"name"`
	// Token is the highest that came without a slot, and Slots has the highest of each slot.
	Token uint64         `json:"token"`
	Slots map[int]uint64 `json:"slots,omitempty"`
}

// highestFor returns the highest token that c competes with.
func (t *tokens) highestFor(c Claim) uint64 {
	if c.Slot != nil {
		return max(t.Token, t.Slots[*c.Slot])
	}
	highest := t.Token
	for _, token := range t.Slots {
		highest = max(highest, token)
	}
	return highest
}

// raise records c, whose token must be at least highestFor(c).
func (t *tokens) raise(c Claim) {
	switch {
	case c.Slot == nil:
		t.Token = c.Token
		t.Slots = nil
	case t.Slots == nil:
		t.Slots = map[int]uint64{*c.Slot: c.Token}
	default:
		t.Slots[*c.Slot] = c.Token
	}
}

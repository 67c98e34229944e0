package gate

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"strings"
	"time"

	"lockd/gate/internal/cowtree"
)

// This file keeps the records of freezes. frozen.go says what they do to requests.

// A FreezeRecord keeps new work from a reference and from all below it (rule 27). It is no hold, so nothing is in its
// way. The type Freeze is something else: the state of a restored table before its thaw.
type FreezeRecord struct {
	Name Name
	// ID tells the freezes of one reference apart.
	ID string
	// Since is when the freeze was first set. All fields below are those of the last SetFreeze.
	Since  Wall
	User   User
	Client Client
	Reason string
	// Window is the time until its end. Its Length is zero if it has none. Its Token is unique, and fences nothing.
	Window Window
}

// EndsAt returns when the freeze ends by itself, or zero.
func (f *FreezeRecord) EndsAt() Wall {
	if f.Window.Length == 0 {
		return 0
	}
	return f.Window.End()
}

// Covers returns the tree that is frozen.
func (f *FreezeRecord) Covers() Want { return Want{Name: f.Name, Scope: Tree} }

// SetFreeze adds a freeze, or replaces the reason and the end of the one with that Name and ID.
type SetFreeze struct {
	Name   Name
	ID     string
	Reason string
	// For is the time until its end. Zero means never.
	For    time.Duration
	Client Client
}

// Unfreeze removes the freeze with ID from a reference, or with All each one there. With neither, it removes the
// only one.
type Unfreeze struct {
	Name Name
	ID   string
	All  bool
}

func (*SetFreeze) isOp() {}
func (*Unfreeze) isOp()  {}

func (op *SetFreeze) validate() error {
	if op.Name.Kind != Reference || op.Reason == "" {
		return errors.New("a freeze of a key, or without a reason")
	}
	return cmp.Or(op.Name.validate(), CheckRun(op.ID), validateText("reason", op.Reason, MaxReasonBytes),
		validateDuration("time to freeze", op.For, 0, MaxHoldFor), op.Client.validate())
}

func (op *Unfreeze) validate() error {
	if op.Name.Kind != Reference {
		return errors.New("a freeze of a key")
	}
	if op.All && op.ID != "" {
		return errors.New("an id and all")
	}
	return cmp.Or(op.Name.validate(), validateText("id", op.ID, MaxRunBytes))
}

func (t *Table) setFreeze(op *SetFreeze) Result {
	if !t.policy.MayBreak(t.caller.User, op.Name) {
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	}
	f := &FreezeRecord{Name: op.Name, ID: op.ID, Since: t.now, User: t.caller.User, Client: op.Client, Reason: op.Reason}
	old, replaces := t.freezes.byName.Get(f.key())
	switch {
	case replaces:
		f.Since = old.Since
		t.archiveFreeze(old, EndReplaced)
		t.timer(MinHold, old.Window.Token, 0)
		t.dropFreeze(old)
	case t.freezes.isFullFor(f):
		return Result{Code: TooManyFreezes}
	case !t.freezes.hasOn(f.Name.Text):
		t.noteFrozen(f)
	}
	// With a new token, an expiry of the former end does nothing if it is on its way.
	f.Window = Window{Token: t.nextToken(), Start: t.now, Length: op.For}
	t.timer(MinHold, f.Window.Token, op.For)
	t.putFreeze(f)
	t.freezeEvent(EventFrozen, f, Details{HoldFor: op.For, Extended: replaces})
	return Result{Code: FreezeSet, Reentrant: replaces, Freezes: []FreezeRecord{*f}}
}

func (t *Table) unfreeze(op *Unfreeze) Result {
	if !t.policy.MayBreak(t.caller.User, op.Name) {
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	}
	var found []FreezeRecord
	for f := range t.freezes.on(op.Name.Text) {
		if op.ID == "" || op.ID == f.ID {
			found = append(found, *f)
		}
	}
	if len(found) > 1 && !op.All {
		return Result{Code: SeveralFreezes, Freezes: found}
	}
	for i := range found {
		t.endFreeze(&found[i], EndReleased)
	}
	return Result{Code: Unfrozen, Freezes: found}
}

// expireFreeze ends the freeze whose window has that token. It returns false if there is none.
func (t *Table) expireFreeze(token uint64) bool {
	f, found := t.freezes.byToken.Get(token)
	if found {
		t.endFreeze(f, EndExpired)
	}
	return found
}

func (t *Table) endFreeze(f *FreezeRecord, end End) {
	t.archiveFreeze(f, end)
	t.dropFreeze(f)
	t.timer(MinHold, f.Window.Token, 0)
	t.freezeEvent(EventUnfrozen, f, Details{})
	if !t.freezes.hasOn(f.Name.Text) {
		t.free(f.Covers())
		t.woken.service = append(t.woken.service, f.Covers())
	}
}

func (t *Table) freezeEvent(kind EventKind, f *FreezeRecord, d Details) {
	d.FreezeID = f.ID
	e := Event{Kind: kind, Name: f.Name, Scope: Tree, User: f.User, Reason: f.Reason}
	if kind == EventUnfrozen {
		e.Since = f.Since
	}
	t.event(t.with(e, d))
}

func (s *state) putFreeze(f *FreezeRecord) {
	s.freezes.byName.Set(f.key(), f)
	s.freezes.byToken.Set(f.Window.Token, f)
	s.freezes.byAccount.Set(f.accountKey(), f)
	s.hash += hashFreeze(f)
}

func (s *state) dropFreeze(f *FreezeRecord) {
	s.freezes.byName.Delete(f.key())
	s.freezes.byToken.Delete(f.Window.Token)
	s.freezes.byAccount.Delete(f.accountKey())
	s.hash -= hashFreeze(f)
}

func hashFreeze(f *FreezeRecord) uint64 {
	return hashStart.word(11).name(f.Name).text(f.ID).word(uint64(f.Since)).text(string(f.User)).client(&f.Client).
		text(f.Reason).window(&f.Window).sum()
}

// Freeze adds a freeze.
func (l *Loader) Freeze(f *FreezeRecord) { l.table.putFreeze(f) }

// A freezeIndex contains each freeze in each of its trees.
type freezeIndex struct {
	byName  cowtree.Tree[freezeKey, *FreezeRecord]
	byToken cowtree.Tree[uint64, *FreezeRecord]
	// byAccount is for counting (share.go).
	byAccount cowtree.Tree[indexKey, *FreezeRecord]
}

type freezeKey struct{ ref, id string }

func (f *FreezeRecord) key() freezeKey { return freezeKey{f.Name.Text, f.ID} }

func (f *FreezeRecord) accountKey() indexKey {
	return indexKey{accountOf(f.User, &f.Client), Place{Turn: f.Window.Token}}
}

var (
	freezesByName = &cowtree.Order[freezeKey, *FreezeRecord]{
		Rank: func(k freezeKey) uint64 { return rankOfString(k.ref) },
		Compare: func(f *FreezeRecord, k freezeKey) int {
			return cmp.Or(strings.Compare(f.Name.Text, k.ref), strings.Compare(f.ID, k.id))
		},
	}
	freezesByToken   = &cowtree.Order[uint64, *FreezeRecord]{Rank: ownRank}
	freezesByAccount = &cowtree.Order[indexKey, *FreezeRecord]{
		Rank:    func(k indexKey) uint64 { return rankOfString(k.text) },
		Compare: func(f *FreezeRecord, k indexKey) int { return f.accountKey().compare(k) },
	}
)

func newFreezeIndex(epoch *cowtree.Epoch) freezeIndex {
	return freezeIndex{
		cowtree.New(epoch, freezesByName), cowtree.New(epoch, freezesByToken), cowtree.New(epoch, freezesByAccount),
	}
}

func (x *freezeIndex) isEmpty() bool { return x.byName.Len() == 0 }

// isFullFor reports whether f would be one too many for the table, its account or its reference.
func (x *freezeIndex) isFullFor(f *FreezeRecord) bool {
	account := f.accountKey().text
	ofAccount := x.byAccount.Count(indexKey{text: account}, indexKey{account, atTheEnd})
	return exceeds(x.byName.Len(), 1, MaxFreezes, account, uint32(ofAccount)) ||
		len(slices.Collect(x.on(f.Name.Text))) >= MaxFreezesOfName
}

// on yields the freezes on exactly ref, by id.
func (x *freezeIndex) on(ref string) iter.Seq[*FreezeRecord] {
	return func(yield func(*FreezeRecord) bool) {
		x.byName.Ascend(freezeKey{ref: ref}, func(f *FreezeRecord) bool { return f.Name.Text == ref && yield(f) })
	}
}

func (x *freezeIndex) hasOn(ref string) bool { return x.next(ref) == ref }

// next returns the first reference at or after from that has a freeze, or "".
func (x *freezeIndex) next(from string) (ref string) {
	x.byName.Ascend(freezeKey{ref: from}, func(f *FreezeRecord) bool {
		ref = f.Name.Text
		return false
	})
	return ref
}

// meeting calls yield for the references whose freezes cover a part of w, in order, until it returns false. It
// reports whether it went through all of them. It goes down from the root, so that one lookup settles a name far
// from all freezes.
func (x *freezeIndex) meeting(w Want, yield func(ref string) bool) bool {
	if x.isEmpty() || w.Name.Kind != Reference {
		return true
	}
	text := w.Name.Text
	for end := 1; end <= len(text); end++ {
		if end < len(text) && text[end] != '/' {
			continue
		}
		ref := x.next(text[:end])
		if !strings.HasPrefix(ref, text[:end]) {
			return true
		}
		if ref == text[:end] && !yield(ref) {
			return false
		}
	}
	if w.Scope == Node {
		return true
	}
	for ref := x.next(text + "/"); strings.HasPrefix(ref, text+"/"); ref = x.next(textAfter(ref)) {
		if !yield(ref) {
			return false
		}
	}
	return true
}

// meets reports whether a freeze covers a part of w.
func (x *freezeIndex) meets(w Want) bool { return !x.meeting(w, func(string) bool { return false }) }

package gate_test

import (
	"slices"
	"time"

	"lockd/gate"
)

// nameIndex is a position in searchNames.
type nameIndex int8

const (
	nameP nameIndex = iota
	nameA
	nameB
	nameKey
	nameCount

	referenceCount = nameKey
)

var searchNames = [nameCount]gate.Name{
	{Kind: gate.Reference, Text: "p"}, {Kind: gate.Reference, Text: "p/a"}, {Kind: gate.Reference, Text: "p/b"},
	{Kind: gate.Key, Text: "k"},
}

func indexOfName(n gate.Name) nameIndex { return nameIndex(slices.Index(searchNames[:], n)) }

// runIndex numbers the runs A, B, C and so on.
type runIndex int8

const (
	maxSearchRuns runIndex = 6
	// noRun is the outer run of a job that is not nested, and the holder of a blocked name.
	noRun = maxSearchRuns
)

var searchRunIDs = [noRun + 1]string{"A", "B", "C", "D", "E", "F", noRun: ""}

func (r runIndex) id() string { return searchRunIDs[r] }

func indexOfRun(id string) runIndex { return runIndex(slices.Index(searchRunIDs[:], id)) }

type (
	indexSet[T ~int8] uint8
	nameSet           = indexSet[nameIndex]
	runSet            = indexSet[runIndex]
)

func (s indexSet[T]) contains(i T) bool { return s>>i&1 == 1 }
func (s *indexSet[T]) add(i T)          { *s |= 1 << i }

type userIndex int8

const (
	userOps userIndex = iota // has break permission
	userCI
)

var searchUsers = [...]gate.User{userOps: "ops", userCI: "ci"}

// searchLimit is the limit of every acquire that has one.
const searchLimit = 2

func coveredNames(want gate.Want) nameSet {
	if want.Scope == gate.Tree && want.Name == searchNames[nameP] {
		return 1<<referenceCount - 1
	}
	return 1 << indexOfName(want.Name)
}

func wantsOverlap(a, b gate.Want) bool { return coveredNames(a)&coveredNames(b) != 0 }

func wantsClash(a, b gate.Want) bool {
	return (a.Mode == gate.Exclusive || b.Mode == gate.Exclusive) && wantsOverlap(a, b)
}

func heldWant(h *gate.Hold) gate.Want { return gate.Want{Name: h.Name, Mode: h.Mode, Scope: h.Scope} }

// A jobForm is what a job asks for.
type jobForm struct {
	options
	name nameIndex
}

func (f jobForm) isPerson() bool     { return f.has(optHold | optFor | optExtend) }
func (f jobForm) isLeased() bool     { return !f.isPerson() && !f.has(optBare) }
func (f jobForm) opensSession() bool { return f.isLeased() && !f.has(optTTL) }
func (f jobForm) isPool() bool       { return f.has(poolOptions) }

// wants returns everything that the job could be granted.
func (f jobForm) wants() []gate.Want {
	all := make([]gate.Want, nameCount)
	for n := range all {
		all[n].Name = searchNames[n]
		if f.has(optShared | optLimit) {
			all[n].Mode = gate.Shared
		}
	}
	switch {
	case f.has(optPair):
		return slices.Delete(all[:referenceCount], int(f.name), int(f.name)+1)
	case f.has(optAnyTwo):
		return all[:referenceCount]
	case f.has(optBoth | optAny | optSelect):
		return all[nameA:referenceCount]
	case f.name == nameP && !f.has(optNode):
		all[nameP].Scope = gate.Tree
	}
	return []gate.Want{all[f.name]}
}

func (f jobForm) namesNeeded() int {
	if f.has(optPair | optBoth | optAnyTwo) {
		return 2
	}
	return 1
}

func (f jobForm) namedThrough() (names nameSet) {
	if f.has(optThrough) {
		names.add(nameP)
	}
	if f.has(optThroughOwn) {
		names.add(f.name)
	}
	return names
}

// A job is one command line: lockctl run, hold or lock acquire.
type job struct {
	jobForm
	run, outer runIndex
	// around holds the runs around the job, and through the names that it names or inherits (rule 28).
	around  runSet
	through nameSet
	session gate.SessionID
	seq     uint64
	// request is zero unless the job waits.
	request uint64
	// hasJoined says that an earlier job of its run has made that request.
	hasJoined bool
	// beliefs stays empty for a person, who does no work under the hold.
	beliefs beliefs
	// stopping holds the grants that were broken, until the job lets go or the timer fires (rule 33).
	stopping beliefs
}

// A belief is a grant on which a job relies, or zero.
type belief struct {
	gate.Want
	token       uint64
	limit, slot uint32
}

type beliefs [nameCount]belief

func beliefIn(g gate.Grant) belief {
	want := gate.Want{Name: g.Name, Mode: g.Mode, Scope: g.Scope}
	b := belief{Want: want, token: g.Token, limit: g.Limit, slot: g.Slot}
	if g.Name.Kind == gate.Key && g.Mode == gate.Shared {
		b.limit = searchLimit
	}
	return b
}

func beliefInHold(h *gate.Hold) belief {
	return beliefIn(gate.Grant{Name: h.Name, Mode: h.Mode, Scope: h.Scope, Token: h.Token, Limit: h.Limit, Slot: h.Slot})
}

func (b belief) isWriter() bool { return b.Mode == gate.Exclusive || b.limit > 0 }

// excludes reports whether two runs must not have b and other at the same time.
func (b belief) excludes(other belief) bool {
	isSameSlot := b.Name == other.Name && b.limit > 0 && other.limit > 0 && b.slot == other.slot
	return isSameSlot || wantsClash(b.Want, other.Want)
}

// held yields the job's beliefs that are not zero.
func (j *job) held(yield func(nameIndex, belief) bool) { j.beliefs.all(yield) }

func (list *beliefs) all(yield func(nameIndex, belief) bool) {
	for n := range nameCount {
		if list[n].token != 0 && !yield(n, list[n]) {
			return
		}
	}
}

func (j *job) isWaiting() bool   { return j.request != 0 }
func (j *job) isHolding() bool   { return j.beliefs != beliefs{} }
func (j *job) waitsForJob() bool { return j.stopping != beliefs{} }
func (j *job) isAlive() bool     { return j.isWaiting() || j.isHolding() || j.waitsForJob() }

// acquire uses an hour for every duration. The length does not matter, because only a move fires a timer.
func (j *job) acquire() *gate.Acquire {
	op := &gate.Acquire{Run: j.run.id(), Wants: j.wants(), Reason: "r", Nonce: 7}
	op.Outer = j.outer.id()
	op.BuildNumber = j.build()
	op.Latest = j.has(optLatest)
	op.Extend = j.has(optExtend)
	op.First = j.has(optFirst)
	op.UntilSuccess = j.has(optUntilSuccess)
	if !j.has(optTry | optBare | optExtend) {
		op.Wait = time.Hour
		op.Persistent = j.isPerson()
	}
	if op.Persistent || j.has(optTTL) {
		op.TTL = time.Hour
	}
	if j.has(optLimit) {
		op.Limit = searchLimit
	}
	if j.name == nameKey {
		op.Wants[0].Mode = gate.Exclusive // the limit decides
	}
	if j.has(optMinHold | optUntilSuccess) {
		op.MinHold = time.Hour
	}
	if j.has(optFor) {
		op.HoldFor = time.Hour
	}
	if j.has(optKeep) {
		op.KeepOnFailure = time.Hour
	}
	if j.isPool() {
		op.Any = uint32(j.namesNeeded())
	}
	if j.has(optSelect) {
		op.Wants = []gate.Want{{Name: searchNames[nameP], Mode: op.Wants[0].Mode}}
		op.Select, _ = gate.ParseSelector(nil) // it cannot fail without conditions
	}
	for n := range nameCount {
		if j.namedThrough().contains(n) {
			op.AddThrough(searchNames[n].Text)
		}
	}
	return op
}

package gate

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"

	"lockd/gate/internal/cowtree"
)

// A BuildRecord contains the highest build number that was granted on a reference (rule 31).
type BuildRecord struct {
	Name   Name
	Number uint64
	// Account made the first such grant. The record counts towards its share (share.go).
	Account string
}

// ResetBuildNumber makes a reference forget its build number. It needs the rule break.
type ResetBuildNumber struct{ Name Name }

func (*ResetBuildNumber) isOp() {}

func (op *ResetBuildNumber) validate() error {
	if op.Name.Kind != Reference {
		return errors.New("the build number of a key")
	}
	return op.Name.validate()
}

func (op *Acquire) validateBuildNumber(inSession bool) error {
	if op.BuildNumber == 0 {
		return nil
	}
	exclusiveNode := Want{Name: Name{Reference, op.Wants[0].Name.Text}}
	switch {
	case op.BuildNumber > MaxBuildNumber:
		return fmt.Errorf("build number %d is too high", op.BuildNumber)
	case len(op.Wants) > 1, op.Wants[0] != exclusiveNode, op.Any != 0, !inSession:
		return errors.New("a build number needs one exclusive reference, in a session")
	}
	return nil
}

// checkBuildNumber refuses an acquire whose build is outdated, or whose number the table has no room for.
func (s *state) checkBuildNumber(cmd *Command, r *Request) (refusal Result, ok bool) {
	if r.BuildNumber == 0 {
		return Result{}, true
	}
	from, waiting := s.senderOf(cmd), s.liveRequestOf(r.Owner())
	isPoll := waiting != nil && s.mayJoin(r, waiting) && !s.isDuplicate(from, r) && !s.claimOf(r).held() ||
		s.repeatedBy(r, s.deferredOf(r.Owner(), from, r.opensSession)) != nil
	switch {
	case isPoll && r.Wait > 0: // a refusal would leave its request waiting
		return Result{}, true
	case s.builds.isOutdated(r):
		return s.builds.refusal(r), false
	case s.builds.highest(r.Wants[0].Name) == 0 && s.builds.isFullFor(cmd.account()):
		return Result{Code: TooManyBuildNumbers, Run: r.Run}, false
	}
	return Result{}, true
}

func (t *Table) resetBuildNumber(op *ResetBuildNumber) Result {
	if !t.policy.MayBreak(t.caller.User, op.Name) {
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	}
	result := Result{Code: BuildNumberReset}
	if old := t.builds.remove(op.Name); old != nil {
		result.BuildNumber = old.Number
		t.note(Note{Kind: "build_number_reset", Build: old})
	}
	return result
}

// buildIndex contains each BuildRecord in both of its trees.
type buildIndex struct {
	byName    cowtree.Tree[string, *BuildRecord]
	byAccount cowtree.Tree[buildKey, *BuildRecord]
	// hash is the sum of the hashes of the records.
	hash uint64
}

type buildKey struct{ account, ref string }

var (
	buildsByName = &cowtree.Order[string, *BuildRecord]{
		Rank:    rankOfString,
		Compare: func(b *BuildRecord, ref string) int { return strings.Compare(b.Name.Text, ref) },
	}
	buildsByAccount = &cowtree.Order[buildKey, *BuildRecord]{
		Rank: func(k buildKey) uint64 { return rankOfString(k.account) },
		Compare: func(b *BuildRecord, k buildKey) int {
			return cmp.Or(strings.Compare(b.Account, k.account), strings.Compare(b.Name.Text, k.ref))
		},
	}
)

func newBuildIndex(epoch *cowtree.Epoch) buildIndex {
	return buildIndex{byName: cowtree.New(epoch, buildsByName), byAccount: cowtree.New(epoch, buildsByAccount)}
}

// highest returns the build number of n, or zero.
func (x *buildIndex) highest(n Name) uint64 {
	if b, found := x.byName.Get(n.Text); found && b.Name == n {
		return b.Number
	}
	return 0
}

func (x *buildIndex) isOutdated(r *Request) bool {
	return r.BuildNumber != 0 && r.BuildNumber < x.highest(r.Wants[0].Name)
}

func (x *buildIndex) isRaisedBy(r *Request) bool {
	return r.BuildNumber != 0 && r.BuildNumber > x.highest(r.Wants[0].Name)
}

// refusal returns the result of a request that is outdated.
func (x *buildIndex) refusal(r *Request) Result {
	return Result{Code: Superseded, Run: r.Run, BuildNumber: x.highest(r.Wants[0].Name)}
}

// isFullFor reports whether another record would be too many for the table or for the account.
func (x *buildIndex) isFullFor(account string) bool {
	ofAccount := x.byAccount.Count(buildKey{account: account}, buildKey{account: textAfter(account)})
	return exceeds(x.byName.Len(), 1, MaxBuildRecords, account, uint32(ofAccount))
}

// noteGrant remembers the build number of r if it is the highest.
func (x *buildIndex) noteGrant(r *Request) {
	if !x.isRaisedBy(r) {
		return
	}
	b := &BuildRecord{Name: r.Wants[0].Name, Number: r.BuildNumber, Account: accountOf(r.Caller.User, r.Client)}
	if old := x.remove(b.Name); old != nil {
		b.Account = old.Account
	}
	x.add(b)
}

func (x *buildIndex) add(b *BuildRecord) {
	x.byName.Set(b.Name.Text, b)
	x.byAccount.Set(buildKey{b.Account, b.Name.Text}, b)
	x.hash += hashBuildRecord(b)
}

// remove returns the record that it has removed, or nil.
func (x *buildIndex) remove(n Name) *BuildRecord {
	b, found := x.byName.Delete(n.Text)
	if !found {
		return nil
	}
	x.byAccount.Delete(buildKey{b.Account, n.Text})
	x.hash -= hashBuildRecord(b)
	return b
}

func hashBuildRecord(b *BuildRecord) uint64 {
	return hashStart.word(13).name(b.Name).word(b.Number).text(b.Account).sum()
}

// BuildNumber returns the highest build number that was granted on n since its last reset, or zero.
//
//go:noinline
func (v *View) BuildNumber(n Name) uint64 { return stateIn(v).builds.highest(n) }

// AllBuildRecords yields the build numbers, by name. It ignores what the reader may read.
//
//go:noinline
func (v *View) AllBuildRecords() iter.Seq[*BuildRecord] { return stateIn(v).builds.byName.All }

// BuildRecord adds the build number of a reference.
func (l *Loader) BuildRecord(b *BuildRecord) { l.table.builds.add(b) }

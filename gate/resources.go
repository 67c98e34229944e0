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

// A Resource is a reference that selectors can find (rule 26).
type Resource struct {
	Name   Name
	Labels Labels
}

// SetResource adds a resource, replaces its labels, or removes it.
type SetResource struct {
	Resource
	Remove bool
	// Merge keeps the stored labels that Labels does not name, except those in Unset.
	Merge bool
	Unset List
	// SetsExpect makes Expect that of the resource's track record.
	SetsExpect bool
	Expect     time.Duration
}

func (*SetResource) isOp() {}

func (op *SetResource) validate() error {
	switch {
	case op.Name.Kind != Reference:
		return errors.New("a key as a resource")
	case op.Remove && (op.Merge || op.SetsExpect):
		return errors.New("a removal with a change")
	case op.Unset != "" && !op.Merge, len(op.Unset) > MaxLabels*(MaxKeyBytes+1):
		return errors.New("labels to unset without a merge, or too many")
	case op.Expect != 0 && !op.SetsExpect:
		return errors.New("an expectation that is not to be set")
	}
	return cmp.Or(op.Name.validate(), op.Labels.validate(), validateDuration("expectation", op.Expect, 0, MaxExpect))
}

var resourceOfText = &cowtree.Order[string, *Resource]{
	Rank:    rankOfString,
	Compare: func(x *Resource, text string) int { return strings.Compare(x.Name.Text, text) },
}

func hashResource(x *Resource) uint64 {
	return hashStart.word(10).name(x.Name).text(string(x.Labels)).sum()
}

func (s *state) putResource(x *Resource) {
	s.resources.Set(x.Name.Text, x)
	s.labelled.add(x)
	s.updateUntaken(x.Name)
	s.hash += hashResource(x)
}

func (s *state) dropResource(x *Resource) {
	s.resources.Delete(x.Name.Text)
	s.labelled.remove(x)
	s.untaken.remove(x)
	s.hash -= hashResource(x)
}

// resource returns the resource with that name, or nil.
func (s *state) resource(n Name) *Resource {
	if n.Kind != Reference || s.resources.Len() == 0 {
		return nil
	}
	x, _ := s.resources.Get(n.Text)
	return x
}

// resourcesBelow yields the resources below a reference, by name.
func (s *state) resourcesBelow(ref string) iter.Seq[*Resource] {
	return func(yield func(*Resource) bool) {
		prefix := ref + "/"
		s.resources.Ascend(prefix, func(x *Resource) bool { return strings.HasPrefix(x.Name.Text, prefix) && yield(x) })
	}
}

func (t *Table) setResource(op *SetResource) Result {
	old := t.resource(op.Name)
	switch {
	case !t.policy.MayBreak(t.caller.User, op.Name):
		return Result{Code: Forbidden, Missing: []Name{op.Name}}
	case op.Remove && old == nil:
		return Result{Code: Done}
	case op.Remove:
		t.setTrackRecord(TrackRecord{Name: op.Name})
		t.note(Note{Kind: "resource_removed", Resource: old})
		t.replaceResource(old, nil)
		return Result{Code: Done, Count: 1}
	case old == nil && t.resources.Len() >= MaxResources:
		return Result{Code: TooManyResources}
	}

	x := new(op.Resource)
	if op.Merge && old != nil {
		labels, ok := old.Labels.merged(op.Labels, op.Unset)
		if !ok {
			return Result{Code: LabelsDoNotFit}
		}
		x.Labels = labels
	}
	changesLabels := old == nil || *old != *x
	changesExpect := op.SetsExpect && op.Expect != t.trackRecord(op.Name).Expect
	if !changesLabels && !changesExpect {
		return Result{Code: Done}
	}
	if changesExpect {
		t.expect(op.Name, op.Expect)
	}
	t.note(Note{Kind: "resource_set", Resource: x, Expect: t.trackRecord(op.Name).Expect})
	if changesLabels {
		t.replaceResource(old, x)
	}
	return Result{Code: Done, Count: 1}
}

// replaceResource puts x in the place of old. One of the two may be nil.
func (t *Table) replaceResource(old, x *Resource) {
	if old != nil {
		t.dropResource(old)
	}
	if x != nil {
		t.putResource(x)
	}
	if t.hasSelectors() {
		t.changePools(cmp.Or(x, old).Name)
	}
	if old != nil && t.deferred.Len() > 0 { // a deferred selector may no longer match what its run holds there
		for _, h := range t.holdsCovering(old.Name) {
			t.noteRun(h.worker())
		}
	}
}

// changePools notes that a name may have joined or left the pools of waiting requests. Those may now wait for
// its holders, which must then stand ahead of them (rule 5).
func (t *Table) changePools(n Name) {
	t.free(Want{Name: n})
	t.woken.service = append(t.woken.service, Want{Name: n})
	for _, h := range t.holdsCovering(n) {
		r := t.requestOf(h.Owner())
		if r == nil {
			continue
		}
		t.budget.search.chargeHold()
		if !t.budget.search.isSpent() {
			t.lineUpAgain(r)
		}
	}
}

// holdsCovering returns the first MaxListed holds on a reference and on the trees above it, by token.
func (s *state) holdsCovering(n Name) (holds []*Hold) {
	s.holds[Reference].conflicting(Want{Name: n}, func(h *Hold) bool {
		holds = append(holds, h)
		return len(holds) < MaxListed
	})
	slices.SortFunc(holds, func(a, b *Hold) int { return a.indexKey().place.compare(b.indexKey().place) })
	return holds
}

// Resource adds a resource.
func (l *Loader) Resource(x *Resource) { l.table.putResource(x) }

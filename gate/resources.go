package gate

import (
	"iter"
	"slices"
	"strings"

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
}

func (*SetResource) isOp() {}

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
	case op.Remove && old == nil, !op.Remove && old != nil && *old == op.Resource:
		return Result{Code: Done}
	case old == nil && t.resources.Len() >= MaxResources:
		return Result{Code: TooManyResources}
	}
	if old != nil {
		t.dropResource(old)
	}
	if op.Remove {
		t.note(Note{Kind: "resource_removed", Resource: old})
	} else {
		t.putResource(new(op.Resource))
		t.note(Note{Kind: "resource_set", Resource: &op.Resource})
	}
	if t.hasSelectors() {
		t.changePools(op.Name)
	}
	return Result{Code: Done, Count: 1}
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

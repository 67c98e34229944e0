package readmodel

import (
	"iter"
	"slices"
	"strings"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
)

// ancestors yields the text before each slash of text, shortest first.
func ancestors(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range len(text) {
			if text[i] == '/' && !yield(text[:i]) {
				return
			}
		}
	}
}

// unreadableAncestors returns the references with the prefix that the caller may not read, but that are
// above a name that the caller may read. A list must show their tree locks (rule 16). They are sorted.
func (t *tableReader) unreadableAncestors(prefix string) (refs []string) {
	for _, rule := range t.rules {
		if rule.Name.Kind == gate.Reference {
			refs = slices.AppendSeq(refs, ancestors(rule.Name.Text))
		}
	}
	slices.Sort(refs)
	return slices.DeleteFunc(slices.Compact(refs), func(ref string) bool {
		_, isReadable := t.rules.Allows(access.Read, gate.Name{Kind: gate.Reference, Text: ref})
		return isReadable || !strings.HasPrefix(ref, prefix)
	})
}

// visibleNames yields the names of a list, sorted: those in use that the caller may read, and the references
// whose tree locks cover such a name. The second value is true for the former.
func (t *tableReader) visibleNames(q *Query) iter.Seq2[gate.Name, bool] {
	var above []string
	if q.Kind == gate.Reference {
		above = slices.DeleteFunc(t.unreadableAncestors(q.Text), func(ref string) bool {
			l := t.view.TreeLock(ref, 0)
			return ref <= q.After || l.HolderCount+l.WaiterCount == 0
		})
	}
	return func(yield func(name gate.Name, isReadable bool) bool) {
		left := above
		for name := range t.view.Names(q.Kind, q.Text, q.After) {
			for ; len(left) > 0 && left[0] < name.Text; left = left[1:] {
				if !yield(gate.Name{Kind: gate.Reference, Text: left[0]}, false) {
					return
				}
			}
			if !yield(name, true) {
				return
			}
		}
		for _, ref := range left {
			if !yield(gate.Name{Kind: gate.Reference, Text: ref}, false) {
				return
			}
		}
	}
}

// treeLock describes a reference that the caller may not read, by its first tree holds and tree requests.
func (t *tableReader) treeLock(name gate.Name) api.LockState {
	l := t.view.TreeLock(name.Text, partSize)
	for i, w := range l.Waiters {
		l.Waiters[i].Blockers = t.view.BlockedBy(w.Request)
	}
	t.countBytes(name.Text)
	return api.LockState{Ref: name.Text, HoldersAndWaiters: api.HoldersAndWaiters{
		Holders: t.holds(l.Holders), Waiters: t.waiters(l.Waiters),
		HolderCount: l.HolderCount, WaiterCount: l.WaiterCount,
	}}
}

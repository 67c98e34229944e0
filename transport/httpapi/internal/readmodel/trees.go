package readmodel

import (
	"iter"
	"slices"
	"strings"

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

package gate

import (
	"slices"
	"strings"
)

func keyOfPair(pair string) string {
	key, _, _ := strings.Cut(pair, "=")
	return key
}

// merged returns l without the keys in unset, and with all pairs of set. ok is false if those are more than
// MaxLabels, or if two would be the same variable. Unlike ParseLabels, it needs no Unicode table.
func (l Labels) merged(set Labels, unset List) (result Labels, ok bool) {
	pairs := slices.Collect(set.Pairs())
	for old := range l.Pairs() {
		key := keyOfPair(old)
		i := slices.IndexFunc(pairs, func(pair string) bool { return VariableOf(keyOfPair(pair)) == VariableOf(key) })
		switch {
		case unset.Has(key):
		case i < 0:
			pairs = append(pairs, old)
		case keyOfPair(pairs[i]) != key:
			return "", false
		}
	}
	slices.SortFunc(pairs, func(a, b string) int { return strings.Compare(keyOfPair(a), keyOfPair(b)) })
	return Labels(joinLines(pairs)), len(pairs) <= MaxLabels
}

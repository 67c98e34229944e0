package readmodel

import (
	"cmp"
	"strings"
	"testing"
)

func TestNamesHaveTheirNaturalOrderAfterAnyCommonBeginning(t *testing.T) {
	ordered := []string{"", "1", "2", "10", "19a", "100", "100a", "100a2", "100a10", "1000", "a"}
	for length := range 40 {
		beginning := strings.Repeat("x", length)
		for i, a := range ordered {
			for j, b := range ordered {
				if got := compareNaturally(beginning+a, beginning+b); got != cmp.Compare(i, j) {
					t.Errorf("%q and %q after %d bytes: %d", a, b, length, got)
				}
			}
		}
	}
}

func BenchmarkCompareLongNames(b *testing.B) {
	beginning := strings.Repeat("eu-west-1/rack/", 30)
	first, second := beginning+"dev-2", beginning+"dev-10"
	for b.Loop() {
		compareNaturally(first, second)
	}
}

package locks

import (
	"slices"
	"testing"

	"lockd/api"
)

func TestAPrefixKeepsItsUnfinishedSegment(t *testing.T) {
	for prefix, want := range map[string]string{"/prod//d": "prod/d", "prod/": "prod/", "a/./.": "a/.", "/": ""} {
		if got := CleanPrefix(prefix); got != want {
			t.Errorf("%q: %q, want %q", prefix, got, want)
		}
	}
}

func TestSpellingsOfAReferenceCountOnce(t *testing.T) {
	if got := Distinct([]string{"b/", "/a", "a//", "b/."}); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("%q", got)
	}
}

func TestAReferenceBelowATreeLockIsNotFree(t *testing.T) {
	n := OfLock(&api.LockState{Ref: "a/b", CoveredBy: []api.NamedHold{{Ref: "a", Hold: api.Hold{Token: 7}}}})
	if holds := n.CoveringHolds(); n.Free() || len(holds) != 1 || holds[0].Token != 7 {
		t.Errorf("free %v, covered by %+v", n.Free(), holds)
	}
}

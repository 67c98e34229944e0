package lockenv

import (
	"slices"
	"testing"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

func TestVariablesReplaceInheritedOnes(t *testing.T) {
	env := Env{"A=1", "LOCKD_FENCE=old", "LOCKD_ADDR=x"}
	got := env.With(Variables("me", []string{"a", "b"}, []uint64{7, 8}))
	if want := []string{"A=1", "LOCKD_ADDR=x", "LOCKD_REF=a\nb", "LOCKD_RUN_ID=me", "LOCKD_FENCE=7\n8"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestAnOuterLockCoversOnlyWhatIsNoStronger(t *testing.T) {
	tree := api.NamedHold{Ref: "a/b", Hold: api.Hold{Mode: api.Shared, Scope: api.Tree}}
	for _, c := range []struct {
		want             api.LockWant
		overlaps, covers bool
	}{
		{api.LockWant{Ref: "a/b/c", Mode: api.Shared}, true, true},
		{api.LockWant{Ref: "a/b/c"}, true, false},
		{api.LockWant{Ref: "a", Mode: api.Shared, Scope: api.Tree}, true, false},
		{api.LockWant{Ref: "a/bc", Mode: api.Shared}, false, false},
	} {
		overlaps, covers := compareLocks(tree, locks.Reference, c.want.Ref, c.want, 0)
		if overlaps != c.overlaps || covers != c.covers {
			t.Errorf("%+v: overlaps %v, covers %v", c.want, overlaps, covers)
		}
	}
}

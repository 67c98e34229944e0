package clusterid

import "testing"

func TestOnlyALaterGenerationOfTheSameOriginSupersedes(t *testing.T) {
	first := New()
	second := Next(first, 1)
	for _, c := range []struct {
		id, other string
		want      bool
	}{
		{second, first, true}, {Next(second, 1), first, true}, {Next(first, 2), second, true},
		{first, second, false}, {second, second, false}, {Next(first, 1), second, false}, {second, New(), false}, {second, "", false},
	} {
		if Supersedes(c.id, c.other) != c.want {
			t.Errorf("%s supersedes %s: want %t", c.id, c.other, c.want)
		}
	}
}

func TestOnlyARestoredClusterBindsItsJoinTokens(t *testing.T) {
	first := New()
	restored := Next(first, 1798279200000000)
	for id, want := range map[string]string{first: "", first + ".300.4f2a90c1": "", restored: restored} {
		if got := JoinScope(id); got != want {
			t.Errorf("the scope of %s is %q, want %q", id, got, want)
		}
	}
}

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

package proposer

import "testing"

func TestALaterTermSupersedesForwardedBatches(t *testing.T) {
	for _, x := range []struct {
		name     string
		answered bool
		term     uint64
		leader   string
		want     bool
	}{
		{"an earlier term that is applied late", false, 4, "n1", false},
		{"the term of the call", false, 5, "n2", false},
		{"the same leader again, no answer yet", false, 6, "n2", false},
		{"the same leader again, which forgot who waits", true, 6, "n2", true},
		{"another leader", false, 6, "n3", true},
		{"another leader, after the answer", true, 6, "n3", true},
		{"the term of the answer", true, 5, "n2", false},
	} {
		f := &forwardedBatch{peer: "n2", term: 5, answered: x.answered}
		if got := f.isSuperseded(x.term, x.leader); got != x.want {
			t.Errorf("%s: %t", x.name, got)
		}
	}
}

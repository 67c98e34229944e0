package resource

import (
	"strings"
	"testing"
)

func TestARemovalReadsTheLowestTreeWithAllItsNames(t *testing.T) {
	for refs, want := range map[string]string{
		"lab/a/1": "lab/a/1", "lab/a/1 lab/a/10": "lab/a", "lab/a/1 lab/a": "lab/a", "lab/a lab/b/1 lab/a/2": "lab",
		"lab/a labs/a": "",
	} {
		if got := commonTree(strings.Fields(refs)); got != want {
			t.Errorf("%s: %q, want %q", refs, got, want)
		}
	}
}

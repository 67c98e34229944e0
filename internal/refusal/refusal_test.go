package refusal

import (
	"slices"
	"strings"
	"testing"

	"lockd/api"
)

func TestARefusalSaysThatThereMayBeMoreOnlyIfAListIsFull(t *testing.T) {
	for _, c := range []struct {
		holds, freezes int
		want           bool
	}{
		{holds: maxListed, want: true},
		{freezes: maxListed, want: true},
		{holds: maxListed - 1, freezes: maxListed - 1},
	} {
		holds := slices.Repeat([]api.Hold{{Ref: "a", RunID: "job"}}, c.holds)
		conflict := api.Conflict{Ref: "a", Holders: holds, Freezes: make([]api.Freeze, c.freezes)}
		text := Style{}.Occupied(&api.Problem{Conflicts: []api.Conflict{conflict}})
		if strings.HasSuffix(text, "; there may be more") != c.want {
			t.Errorf("%+v: %s", c, text)
		}
	}
}

package tooold

import (
	"testing"

	"lockd/api"
)

func TestRefusalsOfOldAndNewNodesNameTheirField(t *testing.T) {
	misread := api.UnmarshalRequest([]byte(`{"colour":1}`), new(api.LockAcquire))
	for _, c := range []struct {
		problem             api.Problem
		unknown, aboveLevel string
	}{
		{api.Problem{Detail: "in any words", Field: "through", Level: 3}, "", "through"},
		{api.Problem{Detail: "invalid command: through needs level 3, and the cluster is at level 2"}, "", "through"},
		{api.Problem{Detail: `field "first" is unknown; leave it out or correct its name`}, "first", ""},
		{api.Problem{Detail: misread.Error()}, "colour", ""},
		{api.Problem{Detail: `field "through" is "first needs level 3", and "a" is not below it`}, "", ""},
	} {
		p := &c.problem
		p.Code = api.CodeInvalidRequest
		if UnknownField(p) != c.unknown || FieldAboveLevel(p) != c.aboveLevel {
			t.Errorf("%s: unknown is %q, and above the level %q", p.Detail, UnknownField(p), FieldAboveLevel(p))
		}
	}
}

package operation

import (
	"errors"
	"testing"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
)

func TestARefusalForTheLevelCarriesItsFieldAndLevel(t *testing.T) {
	tooLow := errors.Join(cluster.ErrInvalid, cluster.ErrNeedsUpgrade)
	hotfix := &gate.Acquire{Attributes: gate.Attributes{Through: "prod"}}
	for _, c := range []struct {
		err   error
		op    gate.Op
		field string
		level uint32
	}{
		{tooLow, hotfix, "through", 3},
		{tooLow, &gate.Release{Withdraw: true}, "withdraw", 2},
		{tooLow, &gate.Promote{}, "", 3},
		{cluster.ErrInvalid, hotfix, "", 0},
	} {
		p := NodeProblem(c.err, &gate.Command{Op: c.op})
		if p.Code != api.CodeInvalidRequest || p.Field != c.field || p.Level != c.level {
			t.Errorf("%T: %s has field %q and level %d, want %q and %d", c.op, p.Code, p.Field, p.Level, c.field, c.level)
		}
	}
}

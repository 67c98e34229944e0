package sdk

import (
	"errors"
	"testing"

	"lockd/api"
	"lockd/client"
)

func TestANameOpensWhenItsLastFreezeIsRemoved(t *testing.T) {
	ctx, c := within(t), connect(t)
	running := must[*client.Guard](t)(c.Lock(ctx, "ice/web"))
	set := must[*api.FreezeAnswer](t)
	first := set(c.Freeze(ctx, api.FreezeSet{Ref: "ice", Reason: "one"})).Freeze
	set(c.Freeze(ctx, api.FreezeSet{Ref: "ice", Reason: "two"}))
	if again := set(c.Freeze(ctx, api.FreezeSet{Ref: "ice", ID: first.ID, Reason: "three"})); !again.Replaced {
		t.Errorf("the same id has added %+v", again)
	}
	for ref, want := range map[string]int{"": 2, "ice/db": 2, "water": 0} {
		if list := must[*api.FreezeList](t)(c.FreezeList(ctx, ref)); len(list.Freezes) != want {
			t.Errorf("the freezes of %q are %+v, want %d", ref, list.Freezes, want)
		}
	}
	if work := must[*api.Work](t)(c.Work(ctx, "ice")); work.RunningCount != 1 || work.Running[0].Ref != "ice/web" {
		t.Errorf("the work is %+v", work)
	}
	release(t, running)

	if _, err := c.Unfreeze(ctx, api.FreezeRemove{Ref: "ice"}); !errors.Is(err, client.ErrSeveralFreezes) {
		t.Errorf("Unfreeze without an id: %v", err)
	}
	for _, id := range []string{first.ID, ""} {
		if _, err := c.TryLock(ctx, "ice/web"); !errors.Is(err, client.ErrOccupied) {
			t.Fatalf("TryLock under a freeze: %v", err)
		}
		must[*api.FreezesRemoved](t)(c.Unfreeze(ctx, api.FreezeRemove{Ref: "ice", ID: id}))
	}
	release(t, must[*client.Guard](t)(c.TryLock(ctx, "ice/web")))
}

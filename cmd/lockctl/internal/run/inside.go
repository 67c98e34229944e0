package run

import (
	"cmp"
	"context"
	"syscall"
	"time"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
)

// enterOuterLock is for "run" inside another one. If an outer run holds what CMD needs, CMD
// takes the place of lockctl with --inside, and cannot start without. For a pool, the other references may do.
func (x *execution) enterOuterLock(ctx context.Context) error {
	if x.Where != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(x.waitUntil), 0)+x.Timeout)
	defer cancel()
	if err := advice.CheckNoGroup(ctx, x.cluster, x.Names, x.AnyOf); err != nil {
		return err
	}
	found, err := x.Env.OuterLocks(ctx, x.cluster, x.Kind, locks.Wants(x.Names, x.Want), x.Limit)
	if err != nil || len(found) == 0 {
		return err
	}
	covering := lockenv.Covering(found, cmp.Or(int(x.AnyOf), len(x.Names)))
	switch rest := lockenv.RestOfPool(x.Names, x.AnyOf, found); {
	case covering != nil && x.Inside:
		return x.runInside(covering)
	case rest != nil:
		x.Names = rest
		return nil
	case covering != nil:
		return covering[0].Refusal("To run " + x.Command[0] + " under that lock, add --inside")
	}
	return found[0].Refusal("Let the outer lockctl take everything that the inner one needs")
}

// runInside replaces lockctl with CMD, which gets the variables of the locks.
func (x *execution) runInside(held []lockenv.OuterLock) error {
	tokens, slots := make(map[string]uint64), make(map[string]int)
	for _, l := range held {
		if tokens[l.Name] = l.Token; l.Slot != nil {
			slots[l.Name] = int(*l.Slot)
		}
	}
	names, values := sortedTokens(tokens)
	variables := lockenv.Variables(held[0].Run, names, values)
	if len(slots) > 0 || x.hasSlots() {
		variables = append(variables, lockenv.SlotVariable(names, slots))
	}
	return advice.CannotStart(syscall.Exec(x.path, x.Command, x.Env.With(variables)))
}

package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// With --any N, the references of a command are a pool, and the cluster grants N of them.

// checkPool refuses an --any that the references can never satisfy.
func checkPool(c *cli.Context, refs []string) error {
	if n := len(locks.Distinct(refs)); c.Uint("any") > uint(n) {
		return exit.Usagef("--any %d: choose at most %d, the number of different references", c.Uint("any"), n)
	}
	return nil
}

// restOfPool returns the references of a pool that overlap no outer lock, because a script cannot get
// the others while it runs. It returns nil if fewer than count are left, or if count is zero.
func restOfPool(refs []string, count uint32, outer []outerLock) []string {
	rest := slices.DeleteFunc(locks.Distinct(refs), func(ref string) bool {
		return slices.ContainsFunc(outer, func(l outerLock) bool { return locks.Clean(l.typed) == ref })
	})
	if count == 0 || len(rest) < int(count) {
		return nil
	}
	return rest
}

// mayHoldReferences is mayBeHeld for the error of ask, which may be for a pool. release is the command
// that releases references. isNewRun says that the run holds nothing else.
func mayHoldReferences(err error, ask api.LockAcquire, isNewRun bool, release ...string) error {
	release = append(release, "--run-id", ask.RunID)
	switch {
	case ask.Any == 0:
		for _, want := range ask.Refs {
			release = append(release, want.Ref)
		}
		return mayBeHeld(err, release...)
	case isNewRun:
		return mayBeHeld(err, "runs", "release", ask.RunID)
	case errors.Is(err, client.ErrOutcomeUnknown): // a release of the whole pool would be refused
		return fmt.Errorf("%w\nA part of the pool may be held now. This shows which: lockctl runs show %s",
			err, render.Pasteable(ask.RunID))
	}
	return err
}

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
)

// With --any N, the references of a command are a pool, and the cluster grants N of them.

// checkPool refuses an --any that the references can never satisfy.
func checkPool(c *cli.Context, refs []string) error {
	if n := len(distinctReferences(refs)); c.Uint("any") > uint(n) {
		return usageError("--any %d: choose at most %d, the number of different references", c.Uint("any"), n)
	}
	return nil
}

// distinctReferences returns refs as cleanReference spells them, sorted, and each once.
func distinctReferences(refs []string) []string {
	names := make([]string, len(refs))
	for i, ref := range refs {
		names[i] = cleanReference(ref)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// restOfPool returns the references of a pool that overlap no outer lock, because a script cannot get
// the others while it runs. It returns nil if fewer than count are left, or if count is zero.
func restOfPool(refs []string, count uint32, outer []outerLock) []string {
	rest := slices.DeleteFunc(distinctReferences(refs), func(ref string) bool {
		return slices.ContainsFunc(outer, func(l outerLock) bool { return cleanReference(l.typed) == ref })
	})
	if count == 0 || len(rest) < int(count) {
		return nil
	}
	return rest
}

// wantedText names what a request asks for. count is its --any, or zero.
func wantedText(names []string, count uint32, separator string) string {
	if count == 0 {
		return strings.Join(names, separator)
	}
	return fmt.Sprintf("any %d of %s", count, strings.Join(names, separator))
}

// poolCell describes the pool of a waiting request, if it has one.
func poolCell(w api.Wait) string {
	switch {
	case w.Any == 0:
		return ""
	case w.Parked:
		return fmt.Sprintf("%d of %d, parked", w.Any, w.PoolSize)
	}
	return fmt.Sprintf("%d of %d", w.Any, w.PoolSize)
}

// parkedText explains why a request for count references of a pool is parked.
func parkedText(count uint32) string {
	return fmt.Sprintf("parked: fewer than %d of them are in service, so others may take the free ones", count)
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
			err, pasteable(ask.RunID))
	}
	return err
}

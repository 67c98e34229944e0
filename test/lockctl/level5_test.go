package lockctl

import (
	"slices"
	"testing"

	"lockd/test/real"
)

// Clients are upgraded first, so lockctl meets clusters in which a break frees the name and cancels its min-hold.
func TestABreakSaysWhatItDoesAtLevel5(t *testing.T) {
	t.Parallel()
	i := slices.IndexFunc(real.Releases, func(r real.Release) bool { return r.Version == "0.9.0" })
	_, old := real.Releases[i].Built(t)
	runSteps(t, real.Start(t, old, 1), shellCheck(`
		session=$(lockctl session open --ttl 10m -o plain | cut -f1)
		lockctl lock acquire job --run-id night --session $session --min-hold 1h >log
		lockctl break job --reason hangs --token $(lockctl lock get job -o plain | cut -f5) >log 2>said
		grep -c 'also cancels its --min-hold' said
		grep -c 'stays blocked' said
		lockctl lock acquire job --run-id night --session $session >log 2>&1; echo $?
		lockctl runs release night --session $session -o plain 2>log | cut -f2`, "1\n0\n0\n1"))
}

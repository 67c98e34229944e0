package clients

import (
	"path/filepath"
	"strings"
	"testing"

	"lockd/client"
	"lockd/test/real"
)

// runOutcomeCase runs a case of outcomes.mjs against a new node. The program must exit by itself.
func runOutcomeCase(t *testing.T, args ...string) *trial {
	needDrivers(t)
	t.Parallel()
	x := &trial{T: t, Cluster: real.New(t, binaries, 1)}
	x.StartAll()
	x.connect(client.Config{PlainHTTP: true})
	out := x.shell(filepath.Join(drivers, nodeProject), `timeout 120 node --no-warnings outcomes.mjs "$@"`, args...)
	if !strings.HasSuffix(out, "ok\n") {
		t.Error(out)
	}
	return x
}

func TestNodeRecordsOnlyAClaimedSuccess(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"usingNeedsAClaim", "firstReleaseInABlockDecides", "timeoutDuringABlock", "claimOfALostLockThrowsOnce",
		"blockReturnsAfterClose", "breakAfterClose", "missingAwaitRecordsNothing",
	} {
		t.Run(name, func(t *testing.T) { runOutcomeCase(t, name) })
	}
}

// The block outlasts its TTL, and in the long form a minute.
func TestNodeRenewsTheLockOfABlockAfterClose(t *testing.T) {
	runOutcomeCase(t, "blockOutlastsClose", real.ByLength("65", "5"))
}

func TestNodeExitsAfterCloseAlthoughABlockNeverEnds(t *testing.T) {
	runOutcomeCase(t, "blockNeverEndsAfterClose").wantKept(name, unclaimed)
}

func TestNodeRefusesOnlyWorkThatEscapesItsBlock(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"generatorFunctions", "lazyResults", "finishedResults", "endedResponse"} {
		t.Run(name, func(t *testing.T) { runOutcomeCase(t, name) })
	}
}

package gate

import (
	"fmt"
	"testing"
	"time"
)

func TestOneAccountCannotUseUpTheBuildNumbers(t *testing.T) {
	l := atLevel(t, MaxLevel)
	build := func(address, text string, number uint64) *Acquire {
		op := takeWith(address+text, text, Attributes{BuildNumber: number})
		op.Client.Address, op.Wait = address, time.Minute
		return op
	}
	l.apply(take("holder", 0, "busy"), Acquired)
	l.apply(build("10.0.0.1", "busy", 1), Queued)
	for i := range MaxBuildRecords / Share {
		l.apply(build("10.0.0.1", fmt.Sprint("app/", i), 1), Acquired)
	}
	l.apply(build("10.0.0.1", "new", 1), TooManyBuildNumbers)
	l.apply(build("10.0.0.1", "busy", 1), Queued)
	l.apply(build("10.0.0.1", "app/0", 2), Acquired)
	l.apply(build("10.0.0.10", "other", 1), Acquired)
	l.apply(&ResetBuildNumber{Name: ref("app/0")}, BuildNumberReset)
	l.apply(build("10.0.0.1", "new", 1), Acquired)
	l.check()
}

func TestTrimmingBoundsFailedNamesAndStillTellsTheRetry(t *testing.T) {
	l := atLevel(t, MaxLevel)
	fail := func(text string, keep time.Duration) {
		l.apply(takeWith("job", text, Attributes{KeepOnFailure: keep}), Acquired)
		release := give("job", text)
		release.Failure = "exit 1"
		l.apply(release, Released)
	}
	fail("kept", time.Hour)
	for i := range 20 {
		fail(fmt.Sprint("app/", i), 0)
	}
	if _, names := l.Snapshot().HistorySize(); names != 21 {
		t.Errorf("the node is told of %d names", names)
	}
	l.apply(&TrimHistory{Names: 5}, Done)
	if l.histories.Len() != 5 {
		t.Errorf("%d names have a history", l.histories.Len())
	}
	for _, text := range []string{"kept", "app/19"} {
		if l.apply(take("job", 0, text), Acquired).Result.Grants[0].Failed == nil {
			t.Errorf("the next job on %s is not told of the failure", text)
		}
	}
}

func TestAtLevel4TrimmingKeepsFailedNames(t *testing.T) {
	l := atLevel(t, 4)
	for _, text := range []string{"a", "b"} {
		l.apply(take("job", 0, text), Acquired)
		l.apply(failure("job", text), Released)
	}
	l.apply(&TrimHistory{Names: 1}, Done)
	if l.histories.Len() != 2 {
		t.Errorf("%d names have a history", l.histories.Len())
	}
}

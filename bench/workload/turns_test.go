package workload

import (
	"context"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockd/bench/report"
	"lockd/bench/system"
)

// compare runs compareWithFew so that a snapshot of the fakes falls into its turns.
func compare(t *testing.T, large system.Service) (found report.Report, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(snapshotEvery*2/3 - 4*time.Second)
		b := &bench{Round: Round{
			Config: smallConfig(), Service: large, Report: found.Add, Progress: func(string, ...any) {},
			StartSecond: func(context.Context) (system.Service, error) { return newFake(faults{}), nil },
		}}
		err = b.compareWithFew(t.Context(), 500)
	})
	return found, err
}

func TestTurnsCompareTwoServicesBetweenSnapshots(t *testing.T) {
	large := newFake(faults{})
	large.extra = callTime
	found, err := compare(t, large)
	if err != nil {
		t.Fatal(err)
	}
	for metric, want := range map[string]float64{"cycles/s ratio": 0.5, "p99 ratio": 2} {
		if got := value(t, found, "500 held / 10 held, in turns", metric); math.Abs(got-want) > want/50 {
			t.Errorf("%s is %v, want %v", metric, got, want)
		}
	}
}

type alwaysWriting struct{ *fake }

func (alwaysWriting) Snapshots(int) (begun int, writing bool, err error) { return 1, true, nil }

func TestTurnsEndIfSnapshotsNeverDo(t *testing.T) {
	if _, err := compare(t, alwaysWriting{newFake(faults{})}); err == nil || !strings.Contains(err.Error(), "only 0 of") {
		t.Errorf("%v", err)
	}
}

package othercluster

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

func TestEachCallerInEachState(t *testing.T) {
	states := [...]state{
		{isRestored: true},
		{isRestored: true, isFromBackup: true},
		{isRestored: true, remembersCaller: true},
		{isRestored: true, isThawed: true},
		{isThawed: true},
		{isThawed: true, isAlone: true},
	}
	for call, want := range map[Call][len(states)]Verdict{
		{IsOld: true, IsEmpty: true}:    {Stop, Stop, Ignore, Stop, Stop, Stop},
		{IsEmpty: true}:                 {Ignore, Ignore, Ignore, Ignore, Ignore, Ignore},
		{IsOld: true}:                   {Remember, Remember, Remember, Stop, Stop, Stop},
		{IsOld: true, IsStarting: true}: {Stop, Remember, Remember, Stop, Stop, Stop},
		{HasOtherKey: true}:             {Remember, Remember, Remember, Report, Ignore, Report},
		{}:                              {Remember, Remember, Remember, Report, Report, Report},
	} {
		for i, s := range states {
			if got := decide(call, s); got != want[i] {
				t.Errorf("%+v calls %+v: verdict %d, want %d", call, s, got, want[i])
			}
		}
	}
}

func open(file, cluster string, isThawed bool) *Guard {
	return Open(Config{
		File: file, ClusterID: cluster,
		HasAppliedThaw: func() bool { return isThawed }, IsAlone: func() bool { return true },
	})
}

func TestCallersAreRememberedUntilTheThaw(t *testing.T) {
	file := filepath.Join(t.TempDir(), "callers")
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for _, step := range []struct {
		name, cluster   string
		showsThaw       bool
		calls, remember int
	}{
		{"first start", "a.1.x", false, 2, 2},
		{"restart", "a.1.x", false, 0, 2},
		{"unrelated cluster", "b.1.x", false, 0, 0},
		{"second recovery", "a.2.x", false, 1, 2},
		{"many callers", "a.2.x", false, 100, maxCallers},
		{"thaw", "a.2.x", true, 0, 0},
		{"restart before the log is replayed", "a.2.x", false, 1, 0},
		{"later recovery", "a.3.x", false, 1, 1},
	} {
		g := open(file, step.cluster, step.showsThaw)
		for i := range step.calls {
			g.Judge(Call{From: strconv.Itoa(i), IsOld: true})
		}
		g.Run(stopped, func(err error) { t.Error(err) })
		if got := g.Callers(); len(got) != step.remember {
			t.Fatalf("%s: callers %q, want %d", step.name, got, step.remember)
		}
	}
}

func TestADamagedFileCountsAsACallerUntilTheThaw(t *testing.T) {
	file := filepath.Join(t.TempDir(), "callers")
	if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	before, after := open(file, "a.1.x", false).Callers(), open(file, "a.1.x", true).Callers()
	if len(before) != 1 || len(after) != 0 {
		t.Errorf("callers %q before the thaw, and %q after it", before, after)
	}
}

package gate

import (
	"fmt"
	"testing"
	"time"
)

// A backup may lack the sessions of jobs that began after it.
func TestAThawOutwaitsAJobWithTheDefaultTTL(t *testing.T) {
	for known, want := range map[time.Duration]time.Duration{
		0: 2 * time.Minute, 15 * time.Second: 2 * time.Minute, time.Hour: time.Hour,
	} {
		table := New()
		if known > 0 {
			table.Apply(&Command{Op: &OpenSession{TTL: known}}, 1)
		}
		if err := table.JumpAndFreeze(Jump); err != nil {
			t.Fatal(err)
		}
		if got := table.thaw(&Thaw{}).Wait; got != want {
			t.Errorf("with a session of %v, the thaw waits %v", known, got)
		}
	}
}

// BenchmarkFastestGrants uses up tokens as fast as a table can: one run takes and releases MaxWants short
// names at once. Restores rely on this staying well below a million a second (DESIGN.md).
func BenchmarkFastestGrants(b *testing.B) {
	t, id := filled(0)
	acquire, release := &Acquire{Run: "r"}, &Release{Run: "r"}
	for i := range MaxWants {
		name := Name{Reference, fmt.Sprint("a", i)}
		acquire.Wants = append(acquire.Wants, Want{name, Exclusive, Node})
		release.Gives = append(release.Gives, Give{Name: name})
	}
	for b.Loop() {
		t.Apply(&Command{Session: id, Op: acquire}, 0)
		t.Apply(&Command{Session: id, Op: release}, 0)
	}
	b.ReportMetric(float64(t.counters.Token)/b.Elapsed().Seconds(), "tokens/s")
}

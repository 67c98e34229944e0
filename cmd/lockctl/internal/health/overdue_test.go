package health

import (
	"testing"
	"time"

	"lockd/api"
)

func TestAJobIsOnTimeOnlyIfThisMachinesClockAgrees(t *testing.T) {
	now := time.Now()
	for due, isOnTime := range map[time.Duration]bool{
		-time.Hour: false, -time.Second: true, time.Hour + time.Second: true, 2 * time.Hour: false,
	} {
		why := whyOverdue(api.TrackRecord{Expect: api.Duration(time.Hour), DueAt: now.Add(due)}, now)
		if (why == "") != isOnTime {
			t.Errorf("due in %v: %q", due, why)
		}
	}
}

package turns

import (
	"sync"
	"testing"
	"testing/synctest"
)

func TestTheClientsOfOneAddressTakeTurnsAndLeaveOthersAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newTurns(2)
		var mu sync.Mutex
		working := make(map[string]int)
		release := make(chan struct{})
		var all sync.WaitGroup
		busy, other, proxied := "10.0.0.1", "10.0.0.2", ""
		for turns.GroupOf(other) == turns.GroupOf(busy) {
			other += "0"
		}
		for _, client := range []string{busy, busy, busy, busy, other, proxied, proxied, proxied} {
			all.Go(func() {
				turns.Take(client, func() {
					mu.Lock()
					working[client]++
					mu.Unlock()
					<-release
				})
			})
		}
		synctest.Wait()
		if working[busy] != 2 || working[other] != 1 || working[proxied] != 3 {
			t.Errorf("working at the same time: %v, want 2, 1 and 3", working)
		}
		close(release)
		all.Wait()
		if working[busy] != 4 || len(turns.groups[turns.GroupOf(busy)]) != 0 {
			t.Errorf("%d of 4 had their turn, and %d still have it", working[busy], len(turns.groups[turns.GroupOf(busy)]))
		}
	})
}

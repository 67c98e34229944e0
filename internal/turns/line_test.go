package turns

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestAllClientsShareALineAndNoneFillsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line := &Line{turns: newTurns(1), front: make(chan struct{}, 1)}
		busy, other, proxied := "10.0.0.1", "10.0.0.2", ""
		for line.turns.GroupOf(other) == line.turns.GroupOf(busy) {
			other += "0"
		}
		line.front <- struct{}{}
		var admitted atomic.Int32
		for _, client := range []string{busy, busy, busy, other, proxied} {
			go func() {
				line.Wait(client)
				admitted.Add(1)
			}()
		}
		synctest.Wait()
		inLine := func(client string) int { return len(line.turns.groups[line.turns.GroupOf(client)]) }
		if admitted.Load() != 0 || inLine(busy) != 1 || inLine(other) != 1 {
			t.Errorf("%d have passed, and %d and %d are in line, want 0, 1 and 1",
				admitted.Load(), inLine(busy), inLine(other))
		}
		<-line.front
		if synctest.Wait(); admitted.Load() != 5 {
			t.Errorf("%d of 5 have passed", admitted.Load())
		}
	})
}

package metrics

import (
	"math"
	"testing"

	"lockd/gate"
)

func TestATimeInTheFutureHasNoSmallAge(t *testing.T) {
	for at, want := range map[gate.Wall]float64{0: 0, 98_500: 1.5, 101_000: 0, 200_000: math.Inf(1)} {
		if got := ageSeconds(at, 100_000); got != want {
			t.Errorf("%d: %v, want %v", at, got, want)
		}
	}
}

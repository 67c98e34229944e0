package twocores

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAllItemsComeInTheirOrder(t *testing.T) {
	for _, n := range []int{0, 1, batchItems - 1, batchItems, batchItems + 1, 3 * batchItems * waitingBatches} {
		var want []int
		for i := range n {
			want = append(want, i)
		}
		if got := slices.Collect(Ahead(slices.Values(want))); !slices.Equal(got, want) {
			t.Errorf("%d items: got %d, or another order", n, len(got))
		}
	}
}

func TestAnEndlessSequenceIsAheadByABoundAndEndsWithTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		made, returned := 0, false
		endless := func(yield func(int) bool) {
			for made = 1; yield(made); made++ {
			}
			returned = true
		}
		for range Ahead(endless) {
			synctest.Wait()
			if most := (waitingBatches + 2) * batchItems; made <= batchItems || made > most {
				t.Errorf("%d items were made, want more than %d and at most %d", made, batchItems, most)
			}
			break
		}
		if !returned {
			t.Error("the sequence still runs after the loop")
		}
	})
}

func TestRunWaitsForTwoFunctionsThatNeedEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		meeting, finished := make(chan struct{}), false
		Run(func() {
			<-meeting
			time.Sleep(time.Second)
			finished = true
		}, func() { meeting <- struct{}{} })
		if !finished {
			t.Error("Run returned before its first function")
		}
	})
}

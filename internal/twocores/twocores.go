package twocores

import (
	"iter"
	"sync"
)

const (
	// batchItems is how many items are handed over at once. To hand over each would cost more than it saves.
	batchItems = 256
	// waitingBatches bounds how far the sequence is ahead.
	waitingBatches = 4
)

// Ahead yields the items of seq in their order, and runs seq in another goroutine. So seq must not share
// variables with the loop's body, or change an item that it has yielded. When the loop ends, seq has returned.
func Ahead[T any](seq iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		batches, stop := make(chan []T, waitingBatches), make(chan struct{})
		go produce(seq, batches, stop)
		defer func() {
			close(stop)
			for range batches {
			}
		}()
		for batch := range batches {
			for _, x := range batch {
				if !yield(x) {
					return
				}
			}
		}
	}
}

// produce sends the items of seq until stop is closed, and then closes batches.
func produce[T any](seq iter.Seq[T], batches chan<- []T, stop <-chan struct{}) {
	defer close(batches)
	var batch []T
	for x := range seq {
		if batch = append(batch, x); len(batch) < batchItems {
			continue
		}
		batches <- batch
		select {
		case <-stop:
			return
		default:
			batch = make([]T, 0, batchItems)
		}
	}
	batches <- batch
}

// Run runs a and b at the same time, and returns when both have returned.
func Run(a, b func()) {
	var other sync.WaitGroup
	other.Go(a)
	b()
	other.Wait()
}

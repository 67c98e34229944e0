package cluster

import (
	"context"
	"slices"
	"testing"
	"time"
)

func numbers(batch []*proposal) (numbers []int) {
	for _, p := range batch {
		numbers = append(numbers, p.nth)
	}
	return numbers
}

func TestClientsTakeTurns(t *testing.T) {
	b, _ := testBatcher()
	flood, other := "10.0.0.1", "10.0.0.2"
	for i := range 2 * MaxBatchCommands {
		b.put(&proposal{client: flood, nth: i})
	}
	b.put(&proposal{client: other, nth: 1001}, &proposal{client: other, nth: 1002})
	b.put(&proposal{forwarded: true, nth: 2001}, &proposal{forwarded: true, nth: 2002}, &proposal{forwarded: true, nth: 2003})
	first := numbers(b.take())
	if want := []int{2001, 0, 2002, 1001, 2003, 1, 1002, 2, 3}; !slices.Equal(first[:len(want)], want) {
		t.Errorf("got %v, want %v", first[:len(want)], want)
	}
	rest := first[9:]
	for b.queue.commands > 0 {
		rest = append(rest, numbers(b.take())...)
	}
	if len(rest) != 2*MaxBatchCommands-4 || !slices.IsSorted(rest) {
		t.Errorf("%d more commands, in the wrong order or not all: %v", len(rest), rest)
	}
}

func TestEachNameCountsTowardsTheShareOfABatch(t *testing.T) {
	b, _ := testBatcher()
	b.put(&proposal{client: "10.0.0.2"})
	for range 10 {
		b.put(&proposal{client: "10.0.0.1", names: 32})
	}
	if got := len(b.take()); got != 3 {
		t.Errorf("the batch has %d commands, want the small one and two with 32 names", got)
	}
	b.batchEnded(3, 3*slowBatch)
	if got := len(b.take()); got != 1 {
		t.Errorf("after a slow batch the next has %d commands, want 1", got)
	}
}

func TestOneClientFillsHalfOfTheQueue(t *testing.T) {
	b, _ := testBatcher()
	flood, other := "10.0.0.1", "10.0.0.2"
	for _, size := range []int{0, 1 << 10} {
		put := func(client string) (err error) {
			b.put(&proposal{client: client, command: append([]byte("acquire"), make([]byte, size)...), done: func(_ int, a attemptResult) { err = a.err }})
			return err
		}
		taken := 0
		for put(flood) == nil {
			taken++
		}
		for range taken {
			if err := put(other); err != nil {
				t.Fatalf("another client is refused: %v", err)
			}
		}
		for b.take() != nil {
		}
	}
}

func TestCommandsKeepTheirClient(t *testing.T) {
	client := "10.0.0.1"
	if got := ClientOf(WithClient(context.Background(), client)); got != client {
		t.Errorf("got %v", got)
	}
	if got := ClientOf(context.Background()); got != "" {
		t.Errorf("got %v of no client", got)
	}
}

func TestAFloodHasShortBatchesWhileOthersWork(t *testing.T) {
	now := time.Now()
	b := newBatcher(func() time.Time { return now }, nil, nil, nil, nil)
	for range 4 * MaxBatchCommands {
		b.put(&proposal{client: "flood"})
	}
	alone := len(b.take())
	b.put(&proposal{client: "other"})
	b.take()
	contended := len(b.take())
	now = now.Add(contentionLasts)
	if later := len(b.take()); alone != MaxBatchCommands || contended > MaxBatchCommands/batchShare+1 || later != alone {
		t.Errorf("batches of %d alone, %d beside another client, and %d later", alone, contended, later)
	}
}

package batcher

import (
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

func numbers(batch []*Proposal) (numbers []int) {
	for _, p := range batch {
		numbers = append(numbers, p.Nth)
	}
	return numbers
}

func TestClientsTakeTurns(t *testing.T) {
	b, _ := testBatcher()
	flood, other := "10.0.0.1", "10.0.0.2"
	for i := range 2 * MaxCommands {
		b.Put(&Proposal{Client: flood, Nth: i, Command: new(gate.Command)})
	}
	b.Put(&Proposal{Client: other, Nth: 1001, Command: new(gate.Command)}, &Proposal{Client: other, Nth: 1002, Command: new(gate.Command)})
	b.Put(&Proposal{Forwarded: true, Nth: 2001}, &Proposal{Forwarded: true, Nth: 2002}, &Proposal{Forwarded: true, Nth: 2003})
	first := numbers(b.take())
	if want := []int{2001, 0, 2002, 1001, 2003, 1, 1002, 2, 3}; !slices.Equal(first[:len(want)], want) {
		t.Errorf("got %v, want %v", first[:len(want)], want)
	}
	rest := first[9:]
	for b.queue.commands > 0 {
		rest = append(rest, numbers(b.take())...)
	}
	if len(rest) != 2*MaxCommands-4 || !slices.IsSorted(rest) {
		t.Errorf("%d more commands, in the wrong order or not all: %v", len(rest), rest)
	}
}

func TestEachNameCountsTowardsTheShareOfABatch(t *testing.T) {
	b, _ := testBatcher()
	b.Put(&Proposal{Client: "10.0.0.2", Command: new(gate.Command)})
	for range 10 {
		b.Put(&Proposal{Client: "10.0.0.1", Command: &gate.Command{Op: &gate.Acquire{Wants: make([]gate.Want, 32)}}})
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
			b.Put(&Proposal{Client: client, Command: commandOf("acquire"), Encoded: make([]byte, 7+size),
				Done: func(_ int, a Result) { err = a.Err }})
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

func TestAFloodHasShortBatchesWhileOthersWork(t *testing.T) {
	now := time.Now()
	b := New(func() time.Time { return now }, nil, nil)
	for range 4 * MaxCommands {
		b.Put(&Proposal{Client: "flood", Command: new(gate.Command)})
	}
	alone := len(b.take())
	b.Put(&Proposal{Client: "other", Command: new(gate.Command)})
	b.take()
	contended := len(b.take())
	now = now.Add(contentionLasts)
	if later := len(b.take()); alone != MaxCommands || contended > MaxCommands/batchShare+1 || later != alone {
		t.Errorf("batches of %d alone, %d beside another client, and %d later", alone, contended, later)
	}
}

package workload

import (
	"context"
	"fmt"
	"time"

	"lockd/bench/system"
)

// A refTable is many held references, in trees of treeSize. Each belongs to a run of its own.
type refTable struct {
	bench   *bench
	holders clients
	holds   []system.Hold
}

// newRefTable connects the holders. The caller must call abandon.
func (b *bench) newRefTable(ctx context.Context) (*refTable, error) {
	options := system.ClientOptions{TTL: sessionTTL, Shared: true, References: true}
	all, err := b.dial(ctx, min(fillers, b.Large), "holder", options)
	return &refTable{bench: b, holders: all}, err
}

// grow acquires references until size are held.
func (t *refTable) grow(ctx context.Context, size int) error {
	begun, from, step := time.Now(), len(t.holds), len(t.holders)
	t.holds = append(t.holds, make([]system.Hold, size-from)...)
	err := each(ctx, step, step, func(ctx context.Context, i int) (err error) {
		for n := from + i; n < size && err == nil; n += step {
			t.holds[n], err = t.holders[i].TryLock(ctx, fmt.Sprintf("held/t%05d/n%07d", n/treeSize, n))
		}
		return err
	})
	t.bench.Progress("%s: %d held, after %.1f s", t.bench.workload.ID, size, time.Since(begun).Seconds())
	return err
}

// abandon leaves the locks to their sessions. Releasing them one by one would take minutes.
func (t *refTable) abandon() {
	for _, client := range t.holders {
		client.Abandon()
	}
}

package raftstore

import (
	"errors"
	"path/filepath"
	"testing"

	"lockd/cluster/datadir"

	"github.com/hashicorp/raft"
)

// openChecksumLog opens a log of its own, without a directory around it.
func openChecksumLog(t *testing.T, dir string) *checksumLog {
	t.Helper()
	state, err := openState(dir)
	must(t, err)
	log, err := openLog(filepath.Join(dir, datadir.LogFolder), state, 0, single(t, dir).Logger)
	must(t, err)
	return log
}

func TestTheNotedEndIsNeverBeyondTheLog(t *testing.T) {
	log := openChecksumLog(t, t.TempDir())
	defer log.Close()
	noted := func(want uint64) {
		t.Helper()
		if got := log.state.read().LogEnd; got != want {
			t.Errorf("entry %d is noted, want %d", got, want)
		}
	}
	for _, entry := range entries(1, endInterval+10, 1) {
		must(t, log.StoreLog(entry))
	}
	noted(endInterval)
	must(t, log.DeleteRange(1, 100)) // which a snapshot has
	noted(endInterval)
	must(t, log.DeleteRange(endInterval-50, endInterval+10)) // which contradicts the leader
	noted(0)
	must(t, log.StoreLogs(entries(endInterval-50, endInterval-40, 2)))
	noted(0)
	must(t, log.StoreLogs(entries(endInterval-39, endInterval, 2)))
	noted(endInterval)
	must(t, log.DeleteRange(101, endInterval)) // a snapshot of the leader's replaces the log
	noted(0)
	must(t, log.StoreLogs(entries(5000, 5000, 2)))
	noted(5000)
}

func TestACrashAfterTheLogWasClearedIsNoDamage(t *testing.T) {
	dir := t.TempDir()
	log := openChecksumLog(t, dir)
	must(t, log.StoreLogs(entries(1, endInterval+10, 1)))
	must(t, log.DeleteRange(1, endInterval+10))
	crashed := readFiles(t, dir)
	must(t, log.Close())
	crashed.restore(t)
	must(t, openChecksumLog(t, dir).Close())
}

// A snapshot of the leader's is complete before it is restored and the log is cleared.
// For a large table that takes seconds.
func TestACrashBeforeTheLogWasClearedLeavesALogThatTakesEntries(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 50)
	stores := open(t, dir)
	takeSnapshot(t, stores, 1000)
	must(t, stores.Close())
	stores = open(t, dir)
	defer stores.Close()
	must(t, stores.Log.StoreLogs(entries(1001, 1001, 8)))
	if first, _ := stores.Log.FirstIndex(); first != 1001 {
		t.Errorf("the log begins with entry %d", first)
	}
}

// Before raft-wal v0.4.1, a log whose end was truncated could not be read after the next
// start (hashicorp/raft-wal#31).
func TestALogWhoseEndWasTruncatedIsReadAfterARestart(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 200)
	stores := open(t, dir)
	must(t, stores.Log.DeleteRange(150, 200))
	must(t, stores.Log.StoreLogs(entries(150, 150, 8)))
	must(t, stores.Close())
	got, err := readContents(t, dir)
	must(t, err)
	if last := got.entries[len(got.entries)-1]; last.Index != 150 || last.Term != 8 {
		t.Errorf("the last entry is %d of term %d", last.Index, last.Term)
	}
}

func TestDeletedEntriesAreGone(t *testing.T) {
	log := openChecksumLog(t, t.TempDir())
	defer log.Close()
	must(t, log.StoreLogs(entries(1, 20, 1)))
	must(t, log.DeleteRange(15, 20))
	must(t, log.DeleteRange(1, 5))
	for _, index := range []uint64{1, 5, 15, 20} {
		if err := log.GetLog(index, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("entry %d: %v", index, err)
		}
	}
}

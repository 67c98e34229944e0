package raftstore

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"lockd/internal/setaside"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// watchdog ends the process when a write to disk fails or hangs.
//
// A failed write must not be tried again: after a failed fsync the kernel may have
// dropped the pages, and report success the next time. A write that hangs may yet
// succeed, so the limit should be minutes.
type watchdog struct {
	limit time.Duration
	fatal func(error)
	// onAppend and measure may be nil.
	onAppend func(time.Duration)
	measure  func(fsyncs int, write func() error) error
	logger   hclog.Logger
	failed   atomic.Bool
}

// measured is write for a write that usually makes that many fsyncs, see Config.Watch.
func (w *watchdog) measured(what string, fsyncs int, write func() error) error {
	if w.measure == nil {
		return w.write(what, write)
	}
	return w.measure(fsyncs, func() error { return w.write(what, write) })
}

// write runs a write that must end within the limit.
func (w *watchdog) write(what string, write func() error) error {
	var done atomic.Bool
	timer := w.watch(what, &done, timerSteps)
	defer func() {
		done.Store(true)
		timer.Stop()
	}()
	return w.try(what, write)
}

// try runs a write that may take any time. After the first failure it refuses every other
// write.
func (w *watchdog) try(what string, write func() error) error {
	if w.failed.Load() {
		return fmt.Errorf("%w: an earlier write failed", ErrWriteFailed)
	}
	err := write()
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w: %s: %w; %s", ErrWriteFailed, what, err, restartRemedy)
	w.fail(err)
	return err
}

// trySnapshot is try, except that a lack of descriptors fails this snapshot only. Raft
// cuts its log when a snapshot is complete, and not before.
func (w *watchdog) trySnapshot(what string, write func() error) error {
	var missing error
	err := w.try(what, func() error {
		err := write()
		if outOfDescriptors(err) {
			missing, err = err, nil
		}
		return err
	})
	return cmp.Or(err, missing)
}

// timerSteps is in how many steps the watchdog counts the time of a write. A process
// that was stopped finds at most one step over when it goes on, however long it was
// stopped, and does not blame the disk for that time.
const timerSteps = 8

// watch fails after that many steps, unless the write is done.
func (w *watchdog) watch(what string, done *atomic.Bool, steps int) *time.Timer {
	return time.AfterFunc(w.limit/timerSteps, func() {
		switch {
		case done.Load():
		case steps > 1:
			w.watch(what, done, steps-1)
		default:
			w.fail(fmt.Errorf("%w: %s hangs for more than %s; %s", ErrWriteFailed, what, w.limit, restartRemedy))
		}
	})
}

func (w *watchdog) fail(err error) {
	if w.failed.CompareAndSwap(false, true) {
		w.logger.Error("cannot continue", "error", err)
		w.fatal(err)
	}
}

// watched returns the stores with the watchdog over each write.
func watched(s *Stores, dog *watchdog) *Stores {
	next := *s
	next.Log, next.Stable, next.Snapshots = &watchedLog{s.Log, dog}, &watchedStable{s.Stable, dog}, &watchedSnapshots{s.Snapshots, dog}
	return &next
}

type watchedLog struct {
	raft.LogStore
	dog *watchdog
}

// GetLog does not return if the entry is damaged or unreadable: raft would panic, or go on without it.
func (l *watchedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	if errors.Is(err, ErrDamaged) {
		l.dog.fail(fmt.Errorf("log: %w; %s", err, setaside.Remedy))
		select {}
	}
	if errors.Is(err, errUnreadable) {
		l.dog.fail(err)
		select {}
	}
	return err
}

func (l *watchedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *watchedLog) StoreLogs(entries []*raft.Log) error {
	if l.dog.onAppend != nil {
		defer func(began time.Time) { l.dog.onAppend(time.Since(began)) }(time.Now())
	}
	fsyncs := 1
	if files, ok := l.LogStore.(*checksumLog); ok && files.notesEnd(entries) {
		fsyncs += VoteSyncs
	}
	return l.dog.measured("appending to the log", fsyncs, func() error { return l.LogStore.StoreLogs(entries) })
}

func (l *watchedLog) DeleteRange(from, to uint64) error {
	return l.dog.measured("truncating the log", 0, func() error { return l.LogStore.DeleteRange(from, to) })
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *watchedLog) IsMonotonic() bool { return monotonic(l.LogStore) }

// watchedStable does not return from a failed write: raft would panic before the
// process could end in order. It ends the calling goroutine, which is raft's main loop.
type watchedStable struct {
	raft.StableStore
	dog *watchdog
}

func (s *watchedStable) Set(key, value []byte) error {
	if s.dog.measured("storing a vote", VoteSyncs, func() error { return s.StableStore.Set(key, value) }) != nil {
		runtime.Goexit()
	}
	return nil
}

func (s *watchedStable) SetUint64(key []byte, value uint64) error {
	if s.dog.measured("storing the term", VoteSyncs, func() error {
		return s.StableStore.SetUint64(key, value)
	}) != nil {
		runtime.Goexit()
	}
	return nil
}

func (s *watchedStable) saveVote(v Vote) error {
	return s.dog.measured("storing the term", VoteSyncs, func() error { return SaveVote(s.StableStore, v) })
}

// watchedSnapshots sets no limit: the fsync of a large snapshot takes seconds. A disk that
// hangs shows itself at the next entry of the log.
type watchedSnapshots struct {
	raft.SnapshotStore
	dog *watchdog
}

func (s *watchedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (sink raft.SnapshotSink, err error) {
	err = s.dog.trySnapshot("beginning a snapshot", func() error {
		sink, err = s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &watchedSink{sink, s.dog}, nil
}

type watchedSink struct {
	raft.SnapshotSink
	dog *watchdog
}

func (s *watchedSink) Write(b []byte) (n int, err error) {
	err = s.dog.try("writing a snapshot", func() error {
		n, err = s.SnapshotSink.Write(b)
		return err
	})
	return n, err
}

func (s *watchedSink) Close() error {
	return s.dog.trySnapshot("completing a snapshot", s.SnapshotSink.Close)
}

package env

import (
	"slices"
	"sync"
	"time"
)

const (
	// slowSync is the time from which an fsync counts towards DiskFigures.SlowFor.
	slowSync = 80 * time.Millisecond
	// MostSyncs is how many fsyncs one write may take, those of a new file of the log included.
	MostSyncs = 12
)

// DiskFigures describe the disk at one moment.
type DiskFigures struct {
	// Sync is how long an fsync takes: the median of the last three writes. It is zero before the second.
	Sync time.Duration
	// Waiting is the age of the oldest write in progress, zero if there is none.
	Waiting time.Duration
	// SlowFor adds up Waiting and the time of the slow writes since the last fast one.
	SlowFor time.Duration
}

// IsStalled reports whether a write is overdue by more than tolerance, even for a disk of this speed.
func (f DiskFigures) IsStalled(tolerance time.Duration) bool {
	return f.Waiting > tolerance+MostSyncs*f.Sync
}

// DiskMonitor measures how long the disk takes, by the writes that the node makes anyway. The zero
// value is ready to use, by any goroutine.
type DiskMonitor struct {
	mu sync.Mutex
	// began has the start of each write in progress, the oldest first.
	began []time.Time
	// recent has the time of one fsync in the last writes, the newest first.
	recent  [3]time.Duration
	slowFor time.Duration
}

// Watch runs a write that makes that many fsyncs, and returns its error. With zero fsyncs, the write
// counts only while it is in progress.
func (m *DiskMonitor) Watch(fsyncs int, write func() error) error {
	m.mu.Lock()
	began := time.Now()
	m.began = append(m.began, began)
	m.mu.Unlock()
	defer m.finish(began, fsyncs)
	return write()
}

func (m *DiskMonitor) finish(began time.Time, fsyncs int) {
	took := time.Since(began)
	m.mu.Lock()
	defer m.mu.Unlock()
	at := slices.Index(m.began, began)
	m.began = slices.Delete(m.began, at, at+1)
	if fsyncs == 0 {
		return
	}
	each := took / time.Duration(fsyncs)
	m.recent = [3]time.Duration{each, m.recent[0], m.recent[1]}
	if m.slowFor += took; each < slowSync {
		m.slowFor = 0
	}
}

// Figures returns the present figures.
func (m *DiskMonitor) Figures() DiskFigures {
	m.mu.Lock()
	defer m.mu.Unlock()
	sorted := m.recent
	slices.Sort(sorted[:])
	f := DiskFigures{Sync: sorted[1]}
	if len(m.began) > 0 {
		f.Waiting = time.Since(m.began[0])
	}
	f.SlowFor = m.slowFor + f.Waiting
	return f
}

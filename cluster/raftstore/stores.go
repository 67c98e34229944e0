package raftstore

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// The errors of this package. The message says what the operator has to do.
var (
	// ErrDamaged: the disk returns other bytes than were stored.
	ErrDamaged = errors.New("stored bytes are damaged")
	// ErrWriteFailed: a write failed or hangs. The process must end.
	ErrWriteFailed = errors.New("write to the data directory failed")
)

// errUnreadable is the failure of a read, after which the process must end, too.
var errUnreadable = errors.New("the log cannot be read")

// restartRemedy is what an operator has to do after a failed write.
const restartRemedy = "the process exits so that the other members can continue; " +
	"check the disk (space, health, mount), then start the node again"

const (
	// snapshotsKept is how many snapshots stay on disk.
	snapshotsKept = 2
	// minSegmentBytes and maxSegmentBytes bound the size of a file of the log. It is
	// allocated at once. Each new file holds up the entries after it for a moment.
	minSegmentBytes = 4 << 20
	maxSegmentBytes = 16 << 20
	// endInterval is how many entries the log grows by before its end is noted.
	endInterval = 256
	// filesCheck is the time between two checks that the open files are still in the directory.
	filesCheck = 3 * time.Second
	// descriptorPause is the time between two attempts to create a file while too many
	// are open.
	descriptorPause = 500 * time.Millisecond
)

// Stores are the three stores that raft.NewRaft takes.
type Stores struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	// Discard removes a snapshot, which must not be the only one that this node can
	// restore. It may be nil.
	Discard func(snapshot string) error
	// Close is called when nothing uses the stores any more; it may be nil.
	Close func() error
}

// Config says whose stores to open.
type Config struct {
	// Dir is the data directory. Open creates it if need be.
	Dir string
	// Lock is what datadir.Lock has returned for Dir. Without it, Open locks Dir itself. It is
	// closed with the stores.
	Lock io.Closer
	// Stores replace the files in Dir, for tests.
	Stores *Stores
	// Node is this member's id, and ClusterID that of its cluster.
	Node, ClusterID string
	// Voters are the members that a new log begins with. If it is empty, a new log stays
	// empty: the leader sends everything.
	Voters []string
	// SnapshotBytes is how many bytes of entries are stored between two snapshots. If
	// that is little, the log has smaller files: it deletes whole files only.
	SnapshotBytes uint64
	// WriteTimeout is how long a single write may take.
	WriteTimeout time.Duration
	// OnFatal is called once, on any goroutine, when the process has to end: the
	// error wraps ErrWriteFailed, ErrDamaged or datadir.ErrIncomplete, or is that of a failed read.
	OnFatal func(error)
	// OnAppend, if it is not nil, is told how long each write to the log took, fsync included.
	OnAppend func(took time.Duration)
	// Watch, if it is not nil, runs each write to the log and to the votes, and returns its error. fsyncs
	// is how many the write usually makes, or zero if that varies.
	Watch  func(fsyncs int, write func() error) error
	Logger hclog.Logger
}

// Open opens the stores, reads everything that raft will rely on, and writes the
// first log entry if this node begins a cluster. The errors wrap one of those above or of datadir, or come
// from the disk. Open sets the umask of the process to 077.
func Open(c Config) (*Stores, error) {
	stores := c.Stores
	if stores == nil {
		var err error
		if stores, err = openFiles(&c); err != nil {
			return nil, err
		}
	}
	if err := c.prepare(stores); err != nil {
		if stores.Close != nil {
			err = errors.Join(err, stores.Close())
		}
		return nil, err
	}
	dog := &watchdog{limit: c.WriteTimeout, fatal: c.OnFatal, onAppend: c.OnAppend, measure: c.Watch, logger: c.Logger}
	if log, ok := stores.Log.(*checksumLog); ok {
		log.inUse.watch(dog.fail)
	}
	return watched(stores, dog), nil
}

// openFiles locks the directory and opens the stores in it.
func openFiles(c *Config) (*Stores, error) {
	if err := datadir.Create(c.Dir); err != nil {
		return nil, err
	}
	lock := c.Lock
	if lock == nil {
		var err error
		if lock, err = datadir.Lock(c.Dir); err != nil {
			return nil, err
		}
	}
	if err := datadir.MakePrivate(c.Dir, c.Logger); err != nil {
		return nil, errors.Join(fmt.Errorf("data directory: %w", err), lock.Close())
	}
	state, err := repairAndOpenState(c.Dir)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	snapshots, err := openSnapshots(c.Dir, c.Logger.Named("snapshot"))
	if err != nil {
		err = fmt.Errorf("open snapshots in %s: %w", c.Dir, withRemedy(err))
		return nil, errors.Join(err, state.Close(), lock.Close())
	}
	log, err := openLog(filepath.Join(c.Dir, datadir.LogFolder), state, c.SnapshotBytes, c.Logger.Named("wal"))
	if err != nil {
		return nil, errors.Join(err, state.Close(), lock.Close())
	}
	log.inUse.add(filepath.Join(c.Dir, datadir.StateFile))
	closeAll := func() error {
		log.inUse.stopWatching()
		return errors.Join(log.Close(), lock.Close())
	}
	return &Stores{Log: log, Stable: state, Snapshots: snapshots, Discard: snapshots.remove, Close: closeAll}, nil
}

// prepare checks what a former process has left, or begins a new cluster.
func (c *Config) prepare(s *Stores) error {
	used, err := s.used()
	if err != nil {
		return fmt.Errorf("read the stores: %w", err)
	}
	if c.Stores == nil {
		if err := c.checkIdentity(used); err != nil {
			return err
		}
	}
	switch {
	case used:
		err = c.verify(s)
	case len(c.Voters) > 0:
		err = bootstrap(s, c.Voters)
	default: // a new member, which has nothing to lose yet
		if c.Stores == nil {
			s.Stable = &firstTerm{StableStore: s.Stable, begun: func() error { return c.writeIdentity(true) }}
		}
		return nil
	}
	if err != nil || c.Stores != nil {
		return err
	}
	return c.writeIdentity(true)
}

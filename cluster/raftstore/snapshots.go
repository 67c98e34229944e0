package raftstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"lockd/cluster/datadir"
	"lockd/internal/atomicfile"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// unfinished ends the name of a snapshot that raft has not completed.
const unfinished = ".tmp"

// The files that raft writes into the folder of a snapshot.
const (
	descriptionFile = "meta.json"
	contentFile     = "state.bin"
)

// snapshotName matches the names that raft gives to snapshots: term, index and time.
var snapshotName = regexp.MustCompile(`^\d+-\d+-\d+(\.tmp)?$`)

// snapshotStore is raft's own, which fsyncs the files of a new snapshot but not the
// directory that they are in: a power cut could leave that empty after the log was
// truncated.
type snapshotStore struct {
	*raft.FileSnapshotStore
	folder string

	mu      sync.Mutex
	writing int // snapshots that are neither complete nor given up
}

func openSnapshots(dir string, logger hclog.Logger) (*snapshotStore, error) {
	store, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return nil, err
	}
	s := &snapshotStore{FileSnapshotStore: store, folder: filepath.Join(dir, datadir.SnapshotsFolder)}
	if names, _, _ := snapshotNames(s.folder); len(names) > 0 {
		// A crash may have come between a snapshot's rename and its fsync, and the log is about to rely
		// on that snapshot.
		if err := atomicfile.SyncDirectory(s.folder); err != nil {
			return nil, err
		}
	}
	return s, s.removeLeftovers()
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writing == 0 {
		// Raft needs a descriptor to remove a snapshot that it could not complete.
		if err := s.removeLeftovers(); err != nil {
			return nil, err
		}
	}
	sink, err := s.FileSnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	if err := atomicfile.SyncDirectory(filepath.Join(s.folder, sink.ID()+unfinished)); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	s.writing++
	return &snapshotSink{sink, sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.writing--
	})}, nil
}

type snapshotSink struct {
	raft.SnapshotSink
	ended func()
}

func (s *snapshotSink) Close() error {
	defer s.ended()
	return s.SnapshotSink.Close()
}

func (s *snapshotSink) Cancel() error {
	defer s.ended()
	return s.SnapshotSink.Cancel()
}

// removeLeftovers removes what was not completed or not removed, for example by a killed
// process: unfinished snapshots, and all but the newest.
func (s *snapshotStore) removeLeftovers() error {
	names, _, err := snapshotNames(s.folder)
	if err != nil {
		return err
	}
	kept := keptSnapshots(names)
	for _, name := range names {
		if slices.Contains(kept, name) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(s.folder, name)); err != nil {
			return err
		}
	}
	return nil
}

// keptSnapshots returns the names that are no leftovers, the newest first.
func keptSnapshots(names []string) []string {
	isUnfinished := func(name string) bool { return strings.HasSuffix(name, unfinished) }
	complete := slices.DeleteFunc(slices.Clone(names), isUnfinished)
	slices.SortFunc(complete, func(a, b string) int { return compareSnapshots(b, a) })
	return complete[:min(len(complete), snapshotsKept)]
}

// remove removes a snapshot, if it exists. It marks the snapshot as unfinished first: after a crash,
// one that has lost some of its files would count as damaged.
func (s *snapshotStore) remove(name string) error {
	s.mu.Lock() // against removeLeftovers
	defer s.mu.Unlock()
	path := filepath.Join(s.folder, name)
	if err := os.Rename(path, path+unfinished); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := atomicfile.SyncDirectory(s.folder); err != nil {
		return err
	}
	return os.RemoveAll(path + unfinished)
}

// snapshotNames lists the snapshots, and the foreign folders beside them, such as an operator's copy.
// A copy of a data directory may lack the folder if that was empty.
func snapshotNames(folder string) (names, foreign []string, err error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	for _, entry := range entries {
		switch {
		case !entry.IsDir():
		case snapshotName.MatchString(entry.Name()):
			names = append(names, entry.Name())
		default:
			foreign = append(foreign, entry.Name())
		}
	}
	return names, foreign, err
}

// compareSnapshots orders names by age: raft makes them of the term, the index and the
// time.
func compareSnapshots(a, b string) int {
	var x, y [3]uint64
	_, _ = fmt.Sscanf(a, "%d-%d-%d", &x[0], &x[1], &x[2])
	_, _ = fmt.Sscanf(b, "%d-%d-%d", &y[0], &y[1], &y[2])
	return cmp.Or(slices.Compare(x[:], y[:]), cmp.Compare(a, b))
}

func (s *snapshotStore) checkDescriptions() error { return checkDescriptions(s.folder, s) }

// checkDescriptions makes sure that raft can read the description of each snapshot, and
// that it is that of this snapshot. Raft passes over one that it cannot read, and would
// go on with an older state.
func checkDescriptions(folder string, store raft.SnapshotStore) error {
	names, foreign, err := snapshotNames(folder)
	if err != nil {
		return withRemedy(err)
	}
	if len(foreign) > 0 {
		return fmt.Errorf("lockd did not write %s, and could mistake it for a snapshot: "+
			"move it out of the data directory",
			filepath.Join(folder, foreign[0]))
	}
	found, err := store.List()
	if err != nil {
		return withRemedy(err)
	}
	for _, name := range keptSnapshots(names) {
		if _, err := os.ReadFile(filepath.Join(folder, name, descriptionFile)); isSystemFailure(err) {
			return fmt.Errorf("snapshot: %w", withRemedy(err))
		}
		at := slices.IndexFunc(found, func(m *raft.SnapshotMeta) bool { return m.ID == name })
		if at < 0 || !describes(found[at]) {
			return fmt.Errorf("%w: %s: meta.json is invalid", ErrDamaged, filepath.Join(datadir.SnapshotsFolder, name))
		}
	}
	return nil
}

// describes reports whether the description fits the snapshot's name and has members.
func describes(m *raft.SnapshotMeta) bool {
	return strings.HasPrefix(m.ID, fmt.Sprintf("%d-%d-", m.Term, m.Index)) && m.ConfigurationIndex <= m.Index && CheckConfiguration(m.Configuration) == nil
}

// CheckConfiguration returns an error if raft could not work with the configuration, or if a
// member's address is not its id.
func CheckConfiguration(configuration raft.Configuration) error {
	voters := 0
	seen := make(map[raft.ServerID]bool)
	for _, server := range configuration.Servers {
		if server.ID == "" || string(server.ID) != string(server.Address) || seen[server.ID] {
			return fmt.Errorf("a configuration with the member %q at %q", server.ID, server.Address)
		}
		seen[server.ID] = true
		if server.Suffrage == raft.Voter {
			voters++
		}
	}
	if voters == 0 {
		return errors.New("a configuration without voters")
	}
	return nil
}

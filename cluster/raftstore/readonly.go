package raftstore

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

var errReadOnly = errors.New("the stores are open for reading only")

// OpenCopy opens the stores in dir for reading, and shows them as Open would. It writes no file, there or
// elsewhere: what Open would repair changes in memory only. The caller must have locked dir, and must
// call Close. The errors are those of Open.
func OpenCopy(dir string) (*Stores, error) {
	state, err := readState(dir)
	if err != nil {
		return nil, err
	}
	folder, logger := filepath.Join(dir, datadir.LogFolder), hclog.NewNullLogger()
	repair := tailRepair{
		folder: folder, files: segment.NewFiler(folder, new(readOnlySegments)), state: state,
		logEnd: state.read().LogEnd, nextBytes: minSegmentBytes, logger: logger, readOnly: true,
	}
	entries, err := openWAL(&repair, state)
	if err != nil {
		return nil, err
	}
	s := &Stores{
		Log:    &checksumLog{WAL: entries, state: state, failure: new(firstError)},
		Stable: state, Snapshots: readOnlySnapshots{filepath.Join(dir, datadir.SnapshotsFolder)}, Close: entries.Close,
	}
	if err := (&Config{Dir: dir}).verify(s); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// readState returns a store with the content of the state file. Its changes stay in memory.
func readState(dir string) (*stateStore, error) {
	path := filepath.Join(dir, datadir.StateFile)
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, stateMissing(dir)
	case err == nil && info.Size() == 0: // BoltDB would try to write its first pages
		return nil, stateError(path, errors.New("the file is empty"))
	}
	bolt, text, err := openBolt(path, true)
	if bolt != nil {
		err = errors.Join(err, bolt.Close())
	}
	s := new(stateStore)
	if err == nil {
		err = s.parse(text)
	}
	if err != nil {
		return nil, stateError(path, err)
	}
	return s, nil
}

// readOnlySegments are the files of the log. Raft-wal creates and deletes files when it opens or clears a
// log, so those calls succeed without effect.
type readOnlySegments struct{ walfs.FS }

// OpenWriter implements types.VFS.
func (*readOnlySegments) OpenWriter(dir, name string) (types.WritableFile, error) {
	return os.Open(filepath.Join(dir, name))
}

// Create implements types.VFS.
func (*readOnlySegments) Create(string, string, uint64) (types.WritableFile, error) {
	return emptySegment{}, nil
}

// Delete implements types.VFS.
func (*readOnlySegments) Delete(string, string) error { return nil }

type emptySegment struct{}

func (emptySegment) ReadAt([]byte, int64) (int, error)  { return 0, io.EOF }
func (emptySegment) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }
func (emptySegment) Sync() error                        { return nil }
func (emptySegment) Close() error                       { return nil }

// readOnlySnapshots reads the files of raft.FileSnapshotStore, which cannot be opened without a write.
type readOnlySnapshots struct{ folder string }

// snapshotDescription is the content of descriptionFile.
type snapshotDescription struct {
	raft.SnapshotMeta
	// CRC is the CRC-64 (ECMA) of contentFile.
	CRC []byte
}

func (s readOnlySnapshots) describe(id string) (*snapshotDescription, error) {
	file, err := os.Open(filepath.Join(s.folder, id, descriptionFile))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	description := new(snapshotDescription)
	return description, json.NewDecoder(file).Decode(description)
}

// List implements raft.SnapshotStore. Like raft's store, it leaves out a snapshot with a damaged description.
func (s readOnlySnapshots) List() ([]*raft.SnapshotMeta, error) {
	names, _, err := snapshotNames(s.folder)
	if err != nil {
		return nil, err
	}
	var found []*raft.SnapshotMeta
	for _, name := range keptSnapshots(names) {
		switch description, err := s.describe(name); {
		case isSystemFailure(err):
			return nil, err
		case err == nil && description.Version <= raft.SnapshotVersionMax:
			found = append(found, &description.SnapshotMeta)
		}
	}
	return found, nil
}

// Open implements raft.SnapshotStore. It verifies the content first.
func (s readOnlySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	description, err := s.describe(id)
	if err != nil {
		return nil, nil, err
	}
	file, err := os.Open(filepath.Join(s.folder, id, contentFile))
	if err != nil {
		return nil, nil, err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	if _, err = io.Copy(sum, file); err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err == nil && !bytes.Equal(sum.Sum(nil), description.CRC) {
		err = errors.New("wrong checksum")
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return &description.SnapshotMeta, file, nil
}

// Create implements raft.SnapshotStore.
func (readOnlySnapshots) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport,
) (raft.SnapshotSink, error) {
	return nil, errReadOnly
}

func (s readOnlySnapshots) checkDescriptions() error { return checkDescriptions(s.folder, s) }

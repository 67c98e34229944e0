package raftstore

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/atomicfile"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The layout of a file of the log, which raft-wal documents but does not export. Frames follow the
// file's header. A frame has its type in byte 0 and a number in bytes 4 to 7: the length of its
// padded payload or, in a commit frame, the checksum of all bytes since the previous commit frame.
const (
	fileHeaderBytes  = 32
	frameHeaderBytes = 8
)

// chunkBytes is how much of a file the repair reads or clears at once.
const chunkBytes = 1 << 20

// droppedRemedy is part of each warning about the end of the log. Damage there looks like an interrupted write.
const droppedRemedy = "none after a crash, a power cut or a full disk, which can interrupt a write; " +
	"otherwise check the disk. The leader sends the entries that the cluster has kept"

// tailRepair brings the last file of the log, the tail, into a state from which raft-wal can go on.
// It changes no entry, and may be interrupted at any write. DESIGN.md has the reasons.
type tailRepair struct {
	folder string
	files  *segment.Filer
	state  types.MetaStore
	// logEnd is an entry that the log has reached.
	logEnd uint64
	// nextBytes is the size of a new file.
	nextBytes uint32
	logger    hclog.Logger
	// readOnly says that the tail is only verified.
	readOnly bool
}

// A batch is what one append has written, up to the end of its commit frame.
type batch struct {
	start, end int64
	// indexStart is where the index of the file begins. It is 0 unless this batch filled the file.
	indexStart int64
}

// run must be called before wal.Open. It does not touch a log that lacks entries: the caller
// refuses that log.
func (r *tailRepair) run() error {
	list, err := r.state.Load(r.folder)
	if err != nil || len(list.Segments) == 0 {
		return err
	}
	tail := list.Segments[len(list.Segments)-1]
	recovered, err := r.files.RecoverTail(tail)
	if errors.Is(err, fs.ErrNotExist) {
		r.logger.Warn("the last file of the log is missing, so any entries in it are dropped", "file",
			segment.FileName(tail), "first_dropped_index", tail.BaseIndex, "remedy", droppedRemedy)
		return nil // wal.Open creates the file
	}
	if err != nil {
		return err
	}
	last := max(recovered.LastIndex(), tail.BaseIndex-1)
	if err := recovered.Close(); err != nil || last < r.logEnd {
		return err
	}
	indexStart, err := r.restoreFile(tail, last)
	if err != nil || indexStart == 0 {
		return err
	}
	r.logger.Info("finishing an interrupted rotation of the log", "file", segment.FileName(tail), "last_index", last)
	if err := r.state.CommitState(rotated(list, last, indexStart, r.nextBytes)); err != nil {
		return err
	}
	return r.run() // the interrupted rotation may have left the next file
}

// restoreFile leaves the tail with the entries up to last on disk and, unless it is full, with
// zeros from there to its full size. It returns the indexStart of the last batch.
func (r *tailRepair) restoreFile(tail types.SegmentInfo, last uint64) (indexStart int64, err error) {
	mode := os.O_RDWR
	if r.readOnly {
		mode = os.O_RDONLY
	}
	file, err := os.OpenFile(filepath.Join(r.folder, segment.FileName(tail)), mode, 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	b, content, err := readLastBatch(file, last+1-tail.BaseIndex)
	if err != nil || r.readOnly {
		return b.indexStart, err
	}
	if b.indexStart == 0 {
		if err := r.clearRest(file, b.end, int64(tail.SizeLimit), last); err != nil {
			return 0, err
		}
	}
	if b.end == 0 {
		// The process that created the file may not have fsynced its name.
		return 0, atomicfile.SyncDirectory(r.folder)
	}
	if last == r.logEnd {
		return b.indexStart, nil // the end is noted after its fsync
	}
	// The batch may be in the page cache only. After a failed fsync the kernel takes those pages for
	// clean, so another fsync alone would not write them.
	if _, err := file.WriteAt(content, b.start); err != nil {
		return 0, err
	}
	return b.indexStart, file.Sync()
}

// readLastBatch finds and verifies the batch that ends with the file's entry number count. It
// returns a zero batch if count is 0.
func readLastBatch(file *os.File, count uint64) (b batch, content []byte, err error) {
	if count == 0 {
		return batch{}, nil, nil
	}
	if b, err = findBatch(file, count); err != nil {
		return batch{}, nil, err
	}
	content = make([]byte, b.end-b.start)
	if _, err := file.ReadAt(content, b.start); err != nil {
		return batch{}, nil, err
	}
	// Raft-wal does not verify a batch that another write follows, because that batch was complete.
	// With the other write cleared, it would take a damaged batch for a torn one and drop it.
	frames, commit := content[:len(content)-frameHeaderBytes], content[len(content)-frameHeaderBytes:]
	if crc32.Checksum(frames, castagnoli) != binary.LittleEndian.Uint32(commit[4:]) {
		return batch{}, nil, fmt.Errorf("%s: the entries at byte %d have a wrong checksum", file.Name(), b.start)
	}
	return b, content, nil
}

func findBatch(file *os.File, count uint64) (batch, error) {
	frames := bufio.NewReader(file)
	var b batch
	var header [frameHeaderBytes]byte
	for skip := fileHeaderBytes; ; {
		if _, err := frames.Discard(skip); err != nil {
			return batch{}, err
		}
		if _, err := io.ReadFull(frames, header[:]); err != nil {
			return batch{}, err
		}
		b.end += int64(skip) + frameHeaderBytes
		length := int(binary.LittleEndian.Uint32(header[4:]))
		skip = (length + frameHeaderBytes - 1) / frameHeaderBytes * frameHeaderBytes
		switch header[0] {
		case segment.FrameEntry:
			count--
		case segment.FrameIndex:
			b.indexStart = b.end
		case segment.FrameCommit:
			if count == 0 {
				return b, nil
			}
			b.start, skip = b.end, 0
		default:
			return batch{}, fmt.Errorf("%s: no frame before byte %d", file.Name(), b.end)
		}
	}
}

// clearRest makes sure that the file has only zeros after end, where entry last ends, and at least size bytes.
func (r *tailRepair) clearRest(file *os.File, end, size int64, last uint64) error {
	used, length, err := measureRest(file, end)
	if err != nil || used == 0 && length >= size {
		return err
	}
	fields := []any{"file", filepath.Base(file.Name()), "last_kept_index", last, "offset", end}
	if used > 0 {
		r.logger.Warn("dropping the incomplete or damaged end of the log", append(fields,
			"dropped_bytes", used, "dropped_entries_at_least", countEntries(file, end), "remedy", droppedRemedy)...)
	} else {
		r.logger.Warn("the last file of the log is too short, so any later entries are dropped", append(fields,
			"missing_bytes", size-length, "remedy", droppedRemedy)...)
	}
	zeros := make([]byte, chunkBytes)
	// One truncation removes all of that write. Until the zeros are complete the file is too short,
	// which brings the next start here again.
	if err := file.Truncate(end); err != nil {
		return err
	}
	for at := end; at < size; at += chunkBytes {
		if _, err := file.WriteAt(zeros[:min(chunkBytes, size-at)], at); err != nil {
			return err
		}
	}
	return file.Sync()
}

// measureRest returns the number of bytes from end to the last byte that is not zero, and the length of the file.
func measureRest(file *os.File, end int64) (used, length int64, err error) {
	zeros, chunk := make([]byte, chunkBytes), make([]byte, chunkBytes)
	for at := end; ; {
		n, err := file.ReadAt(chunk, at)
		if err != nil && err != io.EOF {
			return 0, 0, err
		}
		if !bytes.Equal(chunk[:n], zeros[:n]) {
			used = at + int64(len(bytes.TrimRight(chunk[:n], "\x00"))) - end
		}
		at += int64(n)
		if err == io.EOF {
			return used, at, nil
		}
	}
}

// countEntries returns the number of entries from the offset at up to the first frame that it cannot read.
func countEntries(file *os.File, at int64) (count int) {
	var header [frameHeaderBytes]byte
	for at = max(at, fileHeaderBytes); ; at += frameHeaderBytes {
		if _, err := file.ReadAt(header[:], at); err != nil {
			return count
		}
		switch header[0] {
		case segment.FrameEntry:
			count++
			length := int64(binary.LittleEndian.Uint32(header[4:]))
			at += (length + frameHeaderBytes - 1) / frameHeaderBytes * frameHeaderBytes
		case segment.FrameCommit:
		default:
			return count
		}
	}
}

// rotated returns the list of files that raft-wal stores when entry last has filled the tail.
func rotated(list types.PersistentState, last uint64, indexStart int64, nextBytes uint32) types.PersistentState {
	now := time.Now()
	segments := slices.Clone(list.Segments)
	full := &segments[len(segments)-1]
	full.MaxIndex, full.IndexStart, full.SealTime = last, uint64(indexStart), now
	next := types.SegmentInfo{
		ID: list.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1,
		Codec: full.Codec, SizeLimit: nextBytes, CreateTime: now,
	}
	return types.PersistentState{NextSegmentID: next.ID + 1, Segments: append(segments, next)}
}

// boltFirstPages is how many pages BoltDB writes when it creates its file.
const boltFirstPages = 4

// repairAndOpenState is openState, but first removes a state file that BoltDB could not finish
// creating, and would never open. That file cannot have had a vote: the folders of the log and the
// snapshots are created after it, and before any vote.
func repairAndOpenState(dir string) (*stateStore, error) {
	path := filepath.Join(dir, datadir.StateFile)
	info, err := os.Stat(path)
	isShort := err == nil && info.Size() < int64(boltFirstPages*os.Getpagesize())
	hasFolders := datadir.Exists(filepath.Join(dir, datadir.LogFolder)) ||
		datadir.Exists(filepath.Join(dir, datadir.SnapshotsFolder))
	if isShort && !hasFolders {
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("open the votes: %w; %s", err, diskRemedy(err))
		}
	}
	return openState(dir)
}

package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// smallFileBytes is the size of the first file of a small log. Entries 1 to 40 fit, 1 to 100 do not.
const smallFileBytes = 8 << 10

// fillSmall creates a directory with the entries 1 to 40, in a file that is soon full.
func fillSmall(t *testing.T, dir string) {
	t.Helper()
	state, err := openState(dir)
	must(t, err)
	first := types.SegmentInfo{BaseIndex: 1, MinIndex: 1, Codec: wal.CodecBinaryV1, SizeLimit: smallFileBytes}
	must(t, state.CommitState(types.PersistentState{NextSegmentID: 1, Segments: []types.SegmentInfo{first}}))
	must(t, state.Close())
	fill(t, dir, 40)
}

// writeToTail writes to the last file of the log as raft-wal does in version 0.1.0, and stops before
// the list of files changes.
func writeToTail(t *testing.T, dir string, write func(types.SegmentWriter) error) {
	t.Helper()
	state, err := openState(dir)
	must(t, err)
	list := state.read().Segments.Segments
	tail, err := segment.NewFiler(filepath.Join(dir, datadir.LogFolder), walfs.New()).RecoverTail(list[len(list)-1])
	must(t, errors.Join(err, state.Close()))
	must(t, errors.Join(write(tail), tail.Close()))
}

func appendToTail(t *testing.T, dir string, from, to uint64) {
	t.Helper()
	var encoded []types.LogEntry
	for _, entry := range entries(from, to, 7) {
		var data bytes.Buffer
		entry.Extensions = appendChecksum(entry)
		must(t, new(wal.BinaryCodec).Encode(entry, &data))
		encoded = append(encoded, types.LogEntry{Index: entry.Index, Data: data.Bytes()})
	}
	writeToTail(t, dir, func(tail types.SegmentWriter) error { return tail.Append(encoded) })
}

// editTail changes the only file of the log. edit gets it without the zeros at its end.
func editTail(t *testing.T, dir string, edit func([]byte) []byte) {
	t.Helper()
	path := logFile(t, dir)
	was := readFiles(t, dir)[path]
	content := edit(was.bytes)
	writeSized(t, path, content, max(smallFileBytes, int64(len(content))))
}

func withoutCommit(content []byte) []byte {
	return content[:(len(content)-1)/frameHeaderBytes*frameHeaderBytes]
}

// What summary returns for a small log, before and after its file was filled.
const (
	forty   = "term 7: 2-40"
	hundred = "term 7: 2-100"
)

// leftovers are states in which version 0.1.0 leaves a small log.
var leftovers = map[string]struct {
	leave func(t *testing.T, dir string)
	want  string
}{
	"a full file": {func(t *testing.T, dir string) { appendToTail(t, dir, 41, 100) }, hundred},
	"an index without a commit": {func(t *testing.T, dir string) {
		appendToTail(t, dir, 41, 100)
		editTail(t, dir, withoutCommit)
	}, forty},
	"a seal without the truncation": {func(t *testing.T, dir string) {
		writeToTail(t, dir, func(tail types.SegmentWriter) error {
			_, err := tail.ForceSeal()
			return err
		})
	}, forty},
	"a full file and an empty one that is not listed": {func(t *testing.T, dir string) {
		appendToTail(t, dir, 41, 100)
		name := segment.FileName(types.SegmentInfo{ID: 1, BaseIndex: 101})
		must(t, os.WriteFile(filepath.Join(dir, datadir.LogFolder, name), nil, 0o600))
	}, hundred},
}

// summary verifies the newest snapshot and the commands of the log, and lists them:
// "snapshot 20, term 7: 11-40, term 8: 41-45".
func summary(t *testing.T, s *Stores) string {
	t.Helper()
	var parts []string
	snapshots, err := s.Snapshots.List()
	if must(t, err); len(snapshots) > 0 {
		_, content, err := s.Snapshots.Open(snapshots[0].ID)
		must(t, err)
		must(t, content.Close())
		parts = append(parts, fmt.Sprint("snapshot ", snapshots[0].Index))
	}
	first, _ := s.Log.FirstIndex()
	last, _ := s.Log.LastIndex()
	var from raft.Log
	for i := max(first, 2); i <= last; i++ { // entry 1 lists the voters
		var entry raft.Log
		must(t, s.Log.GetLog(i, &entry))
		if !bytes.Equal(entry.Data, entries(i, i, 0)[0].Data) {
			t.Errorf("entry %d has other data", i)
		}
		if entry.Term != from.Term {
			from, parts = entry, append(parts, "")
		}
		parts[len(parts)-1] = fmt.Sprintf("term %d: %d-%d", entry.Term, from.Index, i)
	}
	return strings.Join(parts, ", ")
}

// goesOn checks that the open stores take an entry, and closes them. It then reads and extends the
// log without the repair, as version 0.1.0 does.
func goesOn(t *testing.T, dir string, s *Stores) {
	t.Helper()
	last, _ := s.Log.LastIndex()
	if snapshots, _ := s.Snapshots.List(); len(snapshots) > 0 {
		last = max(last, snapshots[0].Index)
	}
	must(t, s.Log.StoreLogs(entries(last+1, last+1, 20)))
	want := summary(t, s)
	must(t, s.Close())

	state, err := openState(dir)
	must(t, err)
	plain, err := wal.Open(filepath.Join(dir, datadir.LogFolder), wal.WithMetaStore(state))
	must(t, err)
	defer plain.Close()
	log := &checksumLog{WAL: plain, state: state}
	if got := summary(t, &Stores{Log: log, Snapshots: s.Snapshots}); got != want {
		t.Errorf("after the next start: %q, want %q", got, want)
	}
	must(t, plain.StoreLogs(entries(last+2, last+2, 20)))
	for _, file := range state.read().Segments.Segments {
		info, err := os.Stat(filepath.Join(dir, datadir.LogFolder, segment.FileName(file)))
		if must(t, err); file.SealTime.IsZero() && info.Size() < int64(file.SizeLimit) {
			t.Errorf("%s has %d of its %d bytes", info.Name(), info.Size(), file.SizeLimit)
		}
	}
}

func TestWhatTheFirstReleaseLeftIsRepaired(t *testing.T) {
	for name, leftover := range leftovers {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			fillSmall(t, dir)
			leftover.leave(t, dir)
			writeToTail(t, dir, func(tail types.SegmentWriter) error {
				if sealed, _, err := tail.Sealed(); err != nil || !sealed {
					t.Fatal("raft-wal needs no repair for this state")
				}
				return nil
			})

			before := readFiles(t, dir)
			copied, err := OpenCopy(dir)
			must(t, err)
			if got := summary(t, copied); got != leftover.want {
				t.Errorf("the copy has %q, want %q", got, leftover.want)
			}
			must(t, copied.Close())
			if !reflect.DeepEqual(readFiles(t, dir), before) {
				t.Error("OpenCopy has changed the directory")
			}

			stores := open(t, dir)
			if got := summary(t, stores); got != leftover.want {
				t.Errorf("%q, want %q", got, leftover.want)
			}
			goesOn(t, dir, stores)
		})
	}
}

func TestTheRepairHidesNoDamage(t *testing.T) {
	flip := func(index uint64) func([]byte) []byte {
		return func(content []byte) []byte {
			content[bytes.Index(content, entries(index, index, 7)[0].Data)+10] ^= 1
			return content
		}
	}
	for name, damage := range map[string]func(t *testing.T, dir string){
		"an early entry of a full file": func(t *testing.T, dir string) {
			appendToTail(t, dir, 41, 100)
			editTail(t, dir, flip(20))
		},
		"an entry before a torn write": func(t *testing.T, dir string) {
			appendToTail(t, dir, 41, 42)
			appendToTail(t, dir, 43, 100)
			editTail(t, dir, withoutCommit)
			editTail(t, dir, flip(42))
		},
		"the noted end of the log": func(t *testing.T, dir string) { editTail(t, dir, flip(40)) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			fillSmall(t, dir)
			damage(t, dir)
			path := logFile(t, dir)
			before := readFiles(t, dir)[path]
			for range 2 {
				if _, err := Open(single(t, dir)); !errors.Is(err, ErrDamaged) {
					t.Fatalf("not refused as damaged: %v", err)
				}
			}
			if !reflect.DeepEqual(readFiles(t, dir)[path], before) {
				t.Error("the damaged file was changed")
			}
		})
	}
}

func TestTheDroppedEndOfTheLogIsLogged(t *testing.T) {
	dir := t.TempDir()
	fillSmall(t, dir)
	start := func() string {
		var log bytes.Buffer
		c := single(t, dir)
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Warn})
		stores, err := Open(c)
		must(t, err)
		must(t, stores.Close())
		return log.String()
	}
	appendToTail(t, dir, 41, 43)
	editTail(t, dir, func(content []byte) []byte {
		content[bytes.Index(content, entries(42, 42, 7)[0].Data)+10] ^= 1
		return content
	})
	said := start()
	for _, words := range []string{"damaged end of the log", "last_kept_index=40", "dropped_entries_at_least=3"} {
		if !strings.Contains(said, words) {
			t.Errorf("the log lacks %q: %s", words, said)
		}
	}
	if said := start(); said != "" {
		t.Errorf("an intact log: %s", said)
	}
	must(t, os.Truncate(logFile(t, dir), smallFileBytes-8))
	if said := start(); !strings.Contains(said, "missing_bytes=8") {
		t.Errorf("a short file: %s", said)
	}
}

// Raft-wal writes over a torn batch and leaves the rest of it, which a later start reads as frames.
func TestTheRestOfATornWriteIsNotTakenForEntries(t *testing.T) {
	dir := t.TempDir()
	fillSmall(t, dir)
	editTail(t, dir, func(content []byte) []byte {
		content = append(content, make([]byte, -len(content)&(frameHeaderBytes-1))...)
		content = append(content, segment.FrameEntry, 0, 0, 0, 0, 8, 0, 0) // an entry of 2 KiB
		payload := []byte{segment.FrameEntry, 0, 0, 0, 0, 0, 0, 0, segment.FrameCommit, 0, 0, 0, 1, 0, 0, 0}
		return append(content, bytes.Repeat(payload, 100)...)
	})
	goesOn(t, dir, open(t, dir))
}

func TestAShortStateFileBesideALogIsDamaged(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 10)
	path := filepath.Join(dir, datadir.StateFile)
	must(t, os.Truncate(path, 100))
	if _, err := Open(single(t, dir)); !errors.Is(err, ErrDamaged) || !datadir.Exists(path) {
		t.Errorf("%v; the file exists: %t", err, datadir.Exists(path))
	}
}

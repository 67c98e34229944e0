package raftstore

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"lockd/cluster/datadir"

	"github.com/hashicorp/raft"
)

// files are the contents of a directory. Segments of the log are allocated at once: the
// zeros at their ends are left out.
type files map[string]file

type file struct {
	bytes []byte
	size  int64
}

func readFiles(t *testing.T, dir string) files {
	t.Helper()
	all := files{}
	must(t, filepath.Walk(dir, func(path string, status os.FileInfo, err error) error {
		if err != nil || status.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = file{bytes: bytes.TrimRight(b, "\x00"), size: status.Size()}
		return err
	}))
	return all
}

// restore writes the files as they were.
func (f files) restore(t *testing.T) {
	t.Helper()
	for path, was := range f {
		writeSized(t, path, was.bytes, was.size)
	}
}

// writeSized replaces the file. BoltDB may still hold a lock on the former one, if it
// panicked.
func writeSized(t *testing.T, path string, b []byte, size int64) {
	t.Helper()
	must(t, errors.Join(os.RemoveAll(path), os.WriteFile(path, b, 0o600), os.Truncate(path, size)))
}

// logFile returns the only file of the log.
func logFile(t *testing.T, dir string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, datadir.LogFolder, "*.wal"))
	if err != nil || len(found) != 1 {
		t.Fatal(found, err)
	}
	return found[0]
}

// contents is what raft would read in a directory.
type contents struct {
	term    uint64
	vote    string
	entries []raft.Log
}

func readContents(t *testing.T, dir string) (*contents, error) {
	stores, err := Open(single(t, dir))
	if err != nil {
		return nil, err
	}
	defer stores.Close()
	c := new(contents)
	c.term, _ = stores.Stable.GetUint64([]byte(currentTerm))
	vote, _ := stores.Stable.Get([]byte("LastVoteCand"))
	c.vote = string(vote)
	first, _ := stores.Log.FirstIndex()
	last, _ := stores.Log.LastIndex()
	for i := first; i <= last; i++ {
		var entry raft.Log
		must(t, stores.Log.GetLog(i, &entry))
		entry.AppendedAt = time.Time{} // no checksum covers it
		c.entries = append(c.entries, entry)
	}
	return c, nil
}

func TestAFlippedBitIsNeverTakenForTheTruth(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 200)
	want, err := readContents(t, dir)
	must(t, err)
	before := readFiles(t, dir)
	random := rand.New(rand.NewPCG(3, 4))
	anywhere := func(size int) int { return random.IntN(size) }
	// The pages of the votes' file are mostly empty: flip what stands at their beginnings.
	startOfPage := func(size int) int { return random.IntN((size+4095)/4096)*4096 + random.IntN(200) }
	places := map[string]func(size int) int{logFile(t, dir): anywhere}
	// BoltDB follows a damaged offset into memory that is not its own, which the race detector reports.
	// It only reads there, and what it finds fails the checksum.
	if !raceDetector {
		places[filepath.Join(dir, datadir.StateFile)] = startOfPage
	}
	for path, place := range places {
		refused, flips := 0, 200
		if testing.Short() {
			flips = 50
		}
		for range flips {
			before.restore(t)
			at, bit := place(len(before[path].bytes)), byte(1)<<random.IntN(8)
			flipped := append(bytes.Clone(before[path].bytes), make([]byte, 4096)...)
			flipped[at] ^= bit
			writeSized(t, path, flipped, before[path].size)
			got, err := readContents(t, dir)
			switch {
			case err != nil:
				refused++
				if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "lockd set-aside") {
					t.Errorf("%s, byte %d, bit %#x: the message names neither place nor remedy: %v", filepath.Base(path), at, bit, err)
				}
			case !reflect.DeepEqual(got, want):
				t.Errorf("%s, byte %d, bit %#x: not noticed", filepath.Base(path), at, bit)
			}
		}
		if refused < flips/10 {
			t.Errorf("%s: only %d of %d flipped bits were noticed", filepath.Base(path), refused, flips)
		}
	}
}

func TestALogCutShortIsRefused(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 200)
	before := readFiles(t, dir)
	path := logFile(t, dir)
	whole := before[path]
	for _, left := range []int{0, 10, 100, 5000, len(whole.bytes) / 2, len(whole.bytes) - 1} {
		before.restore(t)
		writeSized(t, path, whole.bytes[:left], whole.size)
		if _, err := Open(single(t, dir)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%d of %d bytes left: %v", left, len(whole.bytes), err)
		}
	}
	before.restore(t)
	must(t, os.Remove(path))
	if _, err := Open(single(t, dir)); !errors.Is(err, ErrDamaged) {
		t.Errorf("removed: %v", err)
	}
}

// takeSnapshot completes a snapshot of the entries up to index.
func takeSnapshot(t *testing.T, stores *Stores, index uint64) (name string) {
	t.Helper()
	members := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
	_, trans := raft.NewInmemTransport("n1")
	sink, err := stores.Snapshots.Create(1, index, 7, members, 1, trans)
	must(t, err)
	_, err = sink.Write(bytes.Repeat([]byte("state"), 100))
	must(t, errors.Join(err, sink.Close()))
	return sink.ID()
}

func TestADamagedSnapshotIsRefused(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 50)
	stores := open(t, dir)
	name := takeSnapshot(t, stores, 23)
	must(t, stores.Close())
	for file, old := range map[string]string{"state.bin": "state", "meta.json": `"Index":23`} {
		path := filepath.Join(dir, datadir.SnapshotsFolder, name, file)
		content, err := os.ReadFile(path)
		must(t, err)
		for what, damaged := range map[string][]byte{
			"cut short": content[:len(content)/2],
			"empty":     {},
			"changed":   bytes.Replace(content, []byte(old), []byte(old[:len(old)-1]+"4"), 1),
		} {
			must(t, os.WriteFile(path, damaged, 0o600))
			if _, err := Open(single(t, dir)); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s %s: %v", file, what, err)
			}
		}
		must(t, os.WriteFile(path, content, 0o600))
	}
	must(t, open(t, dir).Close())
}

func TestWhatAKilledProcessLeavesOfSnapshotsIsRemoved(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 50)
	stores := open(t, dir)
	first := takeSnapshot(t, stores, 9)
	folder := filepath.Join(dir, datadir.SnapshotsFolder)
	half := filepath.Join(folder, first) // removing it had begun
	saved := t.TempDir()
	must(t, os.CopyFS(saved, os.DirFS(half)))
	second, third := takeSnapshot(t, stores, 20), takeSnapshot(t, stores, 30)
	must(t, stores.Close())
	must(t, os.CopyFS(half, os.DirFS(saved)))
	must(t, os.Remove(filepath.Join(half, "meta.json")))
	must(t, os.Mkdir(filepath.Join(folder, "7-40-1"+unfinished), 0o700))

	must(t, open(t, dir).Close())
	left, err := filepath.Glob(filepath.Join(folder, "*"))
	if want := []string{filepath.Join(folder, second), filepath.Join(folder, third)}; err != nil || !reflect.DeepEqual(left, want) {
		t.Errorf("%v, %v; want %v", left, err, want)
	}
}

func TestAnOperatorsFolderAmongTheSnapshotsIsNamedAndKept(t *testing.T) {
	for _, suffix := range []string{".bak", " (copy)", "-old.tmp"} {
		dir := t.TempDir()
		fill(t, dir, 50)
		stores := open(t, dir)
		original := filepath.Join(dir, datadir.SnapshotsFolder, takeSnapshot(t, stores, 9))
		copied := original + suffix
		must(t, os.CopyFS(copied, os.DirFS(original)))
		for _, index := range []uint64{20, 30, 40} {
			takeSnapshot(t, stores, index)
		}
		must(t, stores.Close())

		_, err := Open(single(t, dir))
		if err == nil || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), copied) {
			t.Fatalf("with %s: %v; want an error that names the folder and is no damage", copied, err)
		}
		must(t, os.Rename(copied, filepath.Join(t.TempDir(), "moved")))
		must(t, open(t, dir).Close())
	}
}

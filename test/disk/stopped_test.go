//go:build linux

package disk

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"lockd/test/real"
)

// A damage changes the files of a stopped node.
type damage struct {
	name string
	// what changes the files in the directory.
	what func(t *testing.T, dir string)
	// says has words of the message with which the node refuses to start.
	says []string
	// selected damages are part of an ordinary test run.
	selected bool
}

// resync is the remedy for every damage.
const resync = "run `lockd set-aside` here, and `lockctl member replace"

func damages() []damage {
	log, votes, stored := filepath.Join("wal", "*.wal"), "raft.db", "stored bytes are damaged"
	snapshot := func(file string) string { return filepath.Join("snapshots", "*", file) }
	return []damage{
		// The name of a run in an entry: the entry is still a valid command, of another run.
		{name: "a flipped bit in an entry", what: flip(log, "run-"), says: []string{stored, "entry"}, selected: true},
		{name: "a log of half its length", what: cut(log, 2), says: []string{stored, "the log ends at entry"}, selected: true},
		{name: "an empty log", what: cut(log, 0), says: []string{stored, "wal"}},
		{name: "no log", what: erase(log), says: []string{stored, "the log ends at entry 0"}},
		{name: "a flipped bit in the votes", what: flip(votes, "CurrentTerm"), says: []string{stored, "votes", "wrong checksum"}, selected: true},
		{name: "no votes", what: erase(votes), says: []string{"data directory is incomplete", votes}},
		{name: "a flipped bit in the snapshot", what: flip(snapshot("state.bin"), "run-"), says: []string{stored, "snapshot"}, selected: true},
		{name: "a snapshot of half its length", what: cut(snapshot("state.bin"), 2), says: []string{stored, "snapshot"}},
		{name: "a flipped bit in the snapshot's description", what: flip(snapshot("meta.json"), `"Index":`), says: []string{stored, "snapshot"}},
		{name: "a snapshot without a description", what: cut(snapshot("meta.json"), 0), says: []string{stored, "snapshot"}},
		{name: "no snapshot", what: erase(snapshot("")), says: []string{stored, "no snapshot has the entries"}},
		{name: "a flipped bit in cluster.json", what: flip("cluster.json", `"id": `), says: []string{"cluster.json"}, selected: true},
	}
}

func TestADamagedNodeRefusesToStartAndIsWholeAfterItsRemedy(t *testing.T) {
	needs(t)
	x := newTrial(t, "--snapshot-entries=30", "--trailing-logs=10", "--snapshot-interval=100ms")
	x.StartAll()
	x.holdMany(20, x.Nodes...)
	for i, d := range damages() {
		if !real.Long() && !d.selected {
			continue
		}
		victim := x.Nodes[i%len(x.Nodes)]
		t.Run(d.name, func(t *testing.T) {
			x.t = t
			x.isRefusedAndResyncs(victim, d)
		})
	}
}

func (x *trial) isRefusedAndResyncs(victim *real.Node, d damage) {
	others := x.others(victim)
	x.holdMany(40, x.Nodes...)
	x.Await(agreeTime, "there is a snapshot", func() bool {
		found, _ := filepath.Glob(filepath.Join(victim.Dir, "snapshots", "*", "state.bin"))
		return len(found) > 0
	})
	if code := victim.Stop(); code != 0 {
		x.t.Fatalf("exit code %d", code)
	}
	d.what(x.t, victim.Dir)
	x.serves(others...)
	launchAndEnd(x.t, victim, append(d.says, victim.Dir, resync)...)
	x.holdMany(20, others...)

	// Follow the message: the other nodes are up and agree, so set the data aside.
	x.AwaitEqualTables(agreeTime, others...)
	if out, err := exec.Command(binaries.Lockd(), "set-aside", "--data-dir", victim.Dir).CombinedOutput(); err != nil {
		x.t.Fatalf("%v: %s", err, out)
	}
	victim.Start()
	x.Replace(victim)
	x.AwaitReady(x.Nodes...)
	// The node serves before it votes. Until then, the next damage would leave one voter of three.
	x.Await(agreeTime, "the node votes in place of its predecessor", func() bool {
		status, err := victim.Status()
		return err == nil && len(status.Members) == len(x.Nodes) && victim.Voters() == len(x.Nodes)
	})
	x.serves(x.Nodes...)
	x.nothingLost(victim)
	x.AwaitEqualTables(agreeTime, x.Nodes...)
}

// change rewrites all files in the directory that match the pattern.
func change(t *testing.T, dir, pattern string, how func(content []byte) []byte) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	for _, path := range found {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, how(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// flip flips a bit behind each occurrence of the mark.
func flip(pattern, mark string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		change(t, dir, pattern, func(content []byte) []byte {
			parts := bytes.SplitAfter(content, []byte(mark))
			if len(parts) == 1 {
				t.Fatalf("no %q in %s", mark, pattern)
			}
			for _, part := range parts[1:] {
				part[0] ^= 1
			}
			return content
		})
	}
}

// cut truncates a file to its first half if parts is 2, and to nothing if parts is 0. It
// ignores the zeros at the end of a log file, which is allocated at once.
func cut(pattern string, parts int) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		change(t, dir, pattern, func(content []byte) []byte {
			if parts == 0 {
				return nil
			}
			return content[:len(bytes.TrimRight(content, "\x00"))/parts]
		})
	}
}

func erase(pattern string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("no %s in %s: %v", pattern, dir, err)
		}
		for _, path := range found {
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
		}
	}
}

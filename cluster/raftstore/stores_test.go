package raftstore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// single is the configuration of a cluster of one node.
func single(t testing.TB, dir string) Config {
	return Config{
		Dir: dir, Node: "n1", ClusterID: "c1", Voters: []string{"n1"}, WriteTimeout: time.Minute, Logger: hclog.NewNullLogger(),
		OnFatal: func(err error) { t.Errorf("fatal: %v", err) },
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, dir string) *Stores {
	t.Helper()
	stores, err := Open(single(t, dir))
	must(t, err)
	return stores
}

// entries returns commands with these indexes.
func entries(from, to, term uint64) (all []*raft.Log) {
	for i := from; i <= to; i++ {
		all = append(all, &raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: bytes.Repeat([]byte{byte(i)}, int(50+i%200))})
	}
	return all
}

// fill creates a directory whose log has that many entries, and closes it.
func fill(t testing.TB, dir string, last uint64) {
	t.Helper()
	stores := open(t, dir)
	must(t, stores.Stable.SetUint64([]byte(currentTerm), 7))
	must(t, stores.Stable.Set([]byte("LastVoteCand"), []byte("n1")))
	must(t, stores.Log.StoreLogs(entries(2, last, 7)))
	must(t, stores.Close())
}

func TestADirectoryServesOneMemberOfOneCluster(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 10)
	for name, change := range map[string]func(*Config){
		"another cluster": func(c *Config) { c.ClusterID = "c2" },
		"another member":  func(c *Config) { c.Node = "n2" },
	} {
		c := single(t, dir)
		change(&c)
		if _, err := Open(c); !errors.Is(err, datadir.ErrForeign) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if found, err := datadir.ReadIdentity(dir); err != nil || *found != (datadir.Identity{Format: 1, ID: "n1", Cluster: "c1", HasLog: true}) {
		t.Errorf("identity %+v, %v", found, err)
	}
}

func TestADirectoryThatLacksAFileIsRefused(t *testing.T) {
	for name, want := range map[string]error{datadir.IdentityFile: datadir.ErrIncomplete, datadir.StateFile: datadir.ErrIncomplete, datadir.LogFolder: ErrDamaged} {
		dir := t.TempDir()
		fill(t, dir, 10)
		must(t, os.RemoveAll(filepath.Join(dir, name)))
		if _, err := Open(single(t, dir)); !errors.Is(err, want) {
			t.Errorf("without %s: %v", name, err)
		}
	}
}

func TestADirectoryServesOneProcess(t *testing.T) {
	dir := t.TempDir()
	stores := open(t, dir)
	if _, err := Open(single(t, dir)); !errors.Is(err, datadir.ErrInUse) || !strings.Contains(err.Error(), dir) {
		t.Errorf("opened twice: %v", err)
	}
	must(t, stores.Close())
	must(t, open(t, dir).Close())
}

func TestACrashDuringBootstrapIsMadeUpFor(t *testing.T) {
	dir := t.TempDir()
	c := single(t, dir)
	files, err := openFiles(&c)
	must(t, err)
	must(t, c.writeIdentity(false))
	must(t, files.Stable.SetUint64([]byte(currentTerm), 1)) // raft stores it before the first entry
	must(t, files.Close())

	stores := open(t, dir)
	defer stores.Close()
	var first raft.Log
	if err := stores.Log.GetLog(1, &first); err != nil || first.Type != raft.LogConfiguration {
		t.Errorf("entry 1: %+v, %v", first, err)
	}
}

// openJoining opens the directory for a member that joins a cluster.
func openJoining(t *testing.T, dir string) (*Stores, error) {
	c := single(t, dir)
	c.Voters = nil
	return Open(c)
}

func TestAMemberThatJoinsHasNothingToLoseBeforeItsFirstTerm(t *testing.T) {
	dir := t.TempDir()
	for range 3 {
		stores, err := openJoining(t, dir)
		must(t, err)
		if last, err := stores.Log.LastIndex(); err != nil || last > 0 {
			t.Errorf("the log ends at %d, %v", last, err)
		}
		must(t, stores.Stable.SetUint64([]byte(currentTerm), 0)) // raft does so at each start
		must(t, stores.Close())
	}
}

func TestAMemberThatJoinedKeepsWhatItPromised(t *testing.T) {
	for name, crash := range map[string]bool{"after an orderly stop": false, "after a crash at its first term": true} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			stores, err := openJoining(t, dir)
			must(t, err)
			if crash {
				must(t, stores.Close())
				c := single(t, dir)
				stores, err = openFiles(&c) // nothing follows the write of the term
				must(t, err)
			}
			must(t, stores.Stable.SetUint64([]byte(currentTerm), 7))
			must(t, stores.Close())
			if found, err := datadir.ReadIdentity(dir); err != nil || found.HasLog == crash {
				t.Errorf("identity %+v, %v", found, err)
			}
			stores, err = openJoining(t, dir)
			must(t, err)
			if term, err := stores.Stable.GetUint64([]byte(currentTerm)); err != nil || term != 7 {
				t.Errorf("term %d, %v", term, err)
			}
			must(t, stores.Close())

			for _, lost := range []string{datadir.StateFile, datadir.LogFolder, datadir.SnapshotsFolder} {
				must(t, os.RemoveAll(filepath.Join(dir, lost)))
			}
			if _, err := openJoining(t, dir); !errors.Is(err, datadir.ErrIncomplete) {
				t.Errorf("without its log: %v", err)
			}
		})
	}
}

func TestDiskSpaceIsMeasured(t *testing.T) {
	if total, free, ok := datadir.DiskSpace(t.TempDir()); !ok || total == 0 || free > total {
		t.Errorf("%d of %d bytes are free, %t", free, total, ok)
	}
	if _, _, ok := datadir.DiskSpace(filepath.Join(t.TempDir(), "missing")); ok {
		t.Error("a directory that does not exist has a size")
	}
}

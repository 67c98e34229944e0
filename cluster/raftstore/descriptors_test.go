//go:build linux || darwin || freebsd

package raftstore

import (
	"path/filepath"
	"sync"
	"testing"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// exhaust has every attempt to open a file fail until restore is called.
func exhaust(t *testing.T) (restore func()) {
	t.Helper()
	var limit unix.Rlimit
	must(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	none := limit
	none.Cur = 0
	must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &none))
	restore = sync.OnceFunc(func() { must(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) })
	t.Cleanup(restore)
	return restore
}

// Any fatal error fails the test, see single.
func TestALackOfDescriptorsFailsASnapshotOnly(t *testing.T) {
	dir := t.TempDir()
	fill(t, dir, 50)
	stores := open(t, dir)
	defer stores.Close()
	members := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
	_, trans := raft.NewInmemTransport("n1")
	begun, err := stores.Snapshots.Create(1, 20, 7, members, 1, trans)
	must(t, err)

	restore := exhaust(t)
	if _, err := stores.Snapshots.Create(1, 30, 7, members, 1, trans); !outOfDescriptors(err) {
		t.Errorf("begun: %v", err)
	}
	if err := begun.Close(); !outOfDescriptors(err) {
		t.Errorf("completed: %v", err)
	}
	must(t, stores.Log.StoreLogs(entries(51, 60, 7)))
	restore()

	name := takeSnapshot(t, stores, 40)
	if left, _ := filepath.Glob(filepath.Join(dir, datadir.SnapshotsFolder, "*")); len(left) != 1 || filepath.Base(left[0]) != name {
		t.Errorf("snapshots on disk: %v", left)
	}
}

// firstMessage is closed when something is logged.
type firstMessage struct{ close func() }

func (m firstMessage) Write(b []byte) (int, error) {
	m.close()
	return len(b), nil
}

func TestTheNextFileOfTheLogWaitsForADescriptor(t *testing.T) {
	dir, warned := t.TempDir(), make(chan struct{})
	fill(t, dir, 50)
	config := single(t, dir)
	config.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: firstMessage{sync.OnceFunc(func() { close(warned) })}})
	stores, err := Open(config)
	must(t, err)
	defer stores.Close()
	restore := exhaust(t)
	done := make(chan error, 1)
	go func() { done <- stores.Log.DeleteRange(1, 50) }() // which begins another file
	select {
	case <-warned:
	case err := <-done:
		t.Fatalf("did not wait: %v", err)
	}
	restore()
	must(t, <-done)
	defer exhaust(t)()
	must(t, stores.Log.StoreLogs(entries(51, 60, 7)))
}

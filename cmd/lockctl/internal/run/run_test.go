package run

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
)

// refusal returns the exit code and the status file of an Execute that must not reach the cluster.
func refusal(t *testing.T, o *Options) (code int, status statusFile) {
	t.Helper()
	o.Names, o.Command, o.StatusFile = []string{"db"}, []string{"/bin/sh"}, filepath.Join(t.TempDir(), "status")
	o.TTL = time.Minute
	code = exit.Code(t.Context(), Execute(t.Context(), Host{
		Out: &render.Printer{Stderr: t.Output()},
		// An empty line, unlike an empty value, hides a "lockctl run" around the tests.
		Env: lockenv.Env{lockenv.OuterRuns + "=\n"},
		Connect: func(func(*client.Config)) (*client.Client, lockenv.Cluster, error) {
			none := lockenv.Cluster{Addrs: []string{"unix:" + filepath.Join(t.TempDir(), "none")}}
			cluster, err := client.New(none.Config())
			return cluster, none, err
		},
	}, o))
	text, err := os.ReadFile(o.StatusFile)
	if err = cmp.Or(err, json.Unmarshal(text, &status)); err != nil {
		t.Fatal(err)
	}
	return code, status
}

func TestALockedFileRefusesTheRunBeforeItAsksTheCluster(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	code, status := refusal(t, &Options{Flock: file.Name(), ExitCodeIfOccupied: 3})
	if code != 3 || status.State != stateRefused || !strings.HasPrefix(status.Error, "occupied: ") {
		t.Errorf("exit code %d, %+v", code, status)
	}
}

func TestCleanupOutlastsASignalButNotASilentCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		cleanup, cancel := forCleanup(ctx, DefaultTimeout, maxReleaseTime)
		defer cancel()
		began := time.Now()
		interrupt()
		if <-cleanup.Done(); time.Since(began) != DefaultTimeout {
			t.Errorf("it has lasted %v", time.Since(began))
		}
	})
}

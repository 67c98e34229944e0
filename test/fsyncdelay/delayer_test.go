package fsyncdelay

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// fileVariable makes the test binary a child that fsyncs the named file once.
const fileVariable = "LOCKD_FSYNCDELAY_FILE"

func TestMain(m *testing.M) {
	path := os.Getenv(fileVariable)
	if path == "" {
		os.Exit(m.Run())
	}
	file, err := os.Create(path)
	if err == nil {
		err = file.Sync()
	}
	if err != nil {
		panic(err)
	}
}

func TestAnFsyncOfAChildSucceedsAfterTheDelay(t *testing.T) {
	if err := Probe(); err != nil {
		t.Skip(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var d Delayer
	detach, err := d.Attach()
	if err != nil {
		t.Fatal(err)
	}
	defer detach()
	for want, delay := range []time.Duration{0, 500 * time.Millisecond} {
		d.Delay(delay)
		child := exec.Command(self)
		child.Env = append(os.Environ(), fileVariable+"="+filepath.Join(t.TempDir(), "file"))
		began := time.Now()
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if took := time.Since(began); took < delay || d.Delayed() != int64(want) {
			t.Errorf("with a delay of %v: %d calls delayed in %v, want %d", delay, d.Delayed(), took, want)
		}
	}
}

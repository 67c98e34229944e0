package real

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Binaries is a folder that contains lockd and lockctl.
type Binaries string

// Build brings lockd and lockctl up to date in a folder below build/. All suites share that folder,
// also at the same time, so the programs are linked once. race turns on the race detector.
func Build(race bool) (Binaries, error) {
	dir := filepath.Join(Root(), "build", "programs")
	if race {
		dir += "-race"
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer folder.Close() // releases the lock
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	cmd := exec.Command("go", "build", fmt.Sprint("-race=", race), "-o", dir+"/", "./cmd/lockd", "./cmd/lockctl")
	cmd.Dir = Root()
	if race {
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	syscall.Sync() // else the first fsyncs of the nodes wait for all that the build has written
	return Binaries(dir), nil
}

// Lockd returns the path of the server. It is that in LOCKD_BINARY, if that is set: the tests then
// try another build.
func (b Binaries) Lockd() string {
	return cmp.Or(os.Getenv("LOCKD_BINARY"), filepath.Join(string(b), "lockd"))
}

// Lockctl returns the path of the command line tool. It is that in LOCKCTL_BINARY, if that is set.
func (b Binaries) Lockctl() string {
	return cmp.Or(os.Getenv("LOCKCTL_BINARY"), filepath.Join(string(b), "lockctl"))
}

// Root returns the root folder of this module: the nearest folder with cmd/lockd, from the
// working directory upwards.
func Root() string {
	folder, err := os.Getwd()
	if err != nil {
		panic("real: " + err.Error())
	}
	for {
		if _, err := os.Stat(filepath.Join(folder, "cmd", "lockd")); err == nil {
			return folder
		}
		parent := filepath.Dir(folder)
		if parent == folder {
			panic("real: no cmd/lockd above the working directory")
		}
		folder = parent
	}
}

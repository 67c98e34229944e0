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

// Build builds lockd and lockctl into dir. race turns on the race detector.
func Build(dir string, race bool) (Binaries, error) {
	args := []string{"build", "-o", dir + string(filepath.Separator)}
	if race {
		args = append(args, "-race")
	}
	cmd := exec.Command("go", append(args, "./cmd/lockd", "./cmd/lockctl")...)
	cmd.Dir = Root()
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

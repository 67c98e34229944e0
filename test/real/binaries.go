package real

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Binaries is a folder that contains lockd and lockctl.
type Binaries string

// programs are those of Binaries, each with the variable that chooses another build of it.
var programs = []struct{ name, variable string }{{"lockd", "LOCKD_BINARY"}, {"lockctl", "LOCKCTL_BINARY"}}

// Build brings lockd and lockctl up to date in a folder below build/. All suites share that folder,
// also at the same time, so the programs are linked once. race turns on the race detector.
//
// If LOCKD_BINARY or LOCKCTL_BINARY names another build, Build returns a folder of its own with a
// link to that file. A test therefore gets the same programs by their paths and through PATH.
func Build(race bool) (Binaries, error) {
	chosen, err := chosenPrograms()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(Root(), "build", "programs")
	if race {
		dir += "-race"
	}
	if len(chosen) > 0 {
		dir += fmt.Sprintf("-%.8x", sha256.Sum256(fmt.Append(nil, chosen)))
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
	var packages []string
	for _, p := range programs {
		if chosen[p.name] == "" {
			packages = append(packages, "./cmd/"+p.name)
			continue
		}
		if err := os.Symlink(chosen[p.name], filepath.Join(dir, p.name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	return Binaries(dir), errors.Join(compile(dir, race, packages), leaveToOwner(dir))
}

// leaveToOwner gives dir and its parent to the owner of the source tree, if root runs the tests.
// Otherwise that user could not build there after "sudo make disk".
func leaveToOwner(dir string) error {
	tree, err := os.Stat(Root())
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := tree.Sys().(*syscall.Stat_t)
	uid, gid := int(owner.Uid), int(owner.Gid)
	return errors.Join(os.Lchown(filepath.Dir(dir), uid, gid), os.Lchown(dir, uid, gid))
}

// chosenPrograms returns the absolute paths that the variables name, by program. A relative path
// starts at Root, where make runs, because each package's tests run in a folder of their own.
func chosenPrograms() (map[string]string, error) {
	chosen := make(map[string]string)
	for _, p := range programs {
		path := os.Getenv(p.variable)
		if path == "" {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(Root(), path)
		}
		if _, err := exec.LookPath(path); err != nil {
			return nil, fmt.Errorf("%s must name a program, by an absolute path or one from the repository's root: %w",
				p.variable, err)
		}
		chosen[p.name] = path
	}
	return chosen, nil
}

// compile writes the programs of packages to dir.
func compile(dir string, race bool, packages []string) error {
	if len(packages) == 0 {
		return nil
	}
	cmd := exec.Command("go", append([]string{"build", fmt.Sprint("-race=", race), "-o", dir + "/"}, packages...)...)
	cmd.Dir = Root()
	if race {
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	syscall.Sync() // else the first fsyncs of the nodes wait for all that the build has written
	return nil
}

// Lockd returns the path of the server.
func (b Binaries) Lockd() string { return filepath.Join(string(b), "lockd") }

// Lockctl returns the path of the command line tool.
func (b Binaries) Lockctl() string { return filepath.Join(string(b), "lockctl") }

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

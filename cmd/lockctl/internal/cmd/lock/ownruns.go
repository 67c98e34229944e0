package lock

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// Each "lockctl hold" is a run of its own. People share accounts, and machines share host
// names, so USER@HOST could be two people who both believe that they hold the lock. The
// home directory has a file for each run, by which "lockctl release" finds it again.

// newRememberedRun returns the id of a new run, which "lockctl release" will find.
func newRememberedRun(c *cmdutil.Call) string {
	run := newRun()
	folder, err := runsFolder(c)
	if err == nil {
		err = os.MkdirAll(folder, 0o700)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, run), nil, 0o600)
	}
	if err != nil {
		c.Out.Say("this hold is not remembered: %v. To release the lock, you will need --run-id %s",
			err, render.Pasteable(run))
	}
	return run
}

// runsFolder has an empty file for each run of "lockctl hold". It follows the XDG Base
// Directory Specification.
func runsFolder(c *cmdutil.Call) (string, error) {
	state := c.Env.Get("XDG_STATE_HOME")
	if state == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "lockctl", "runs"), nil
}

func rememberedRuns(c *cmdutil.Call) (runs []string) {
	folder, err := runsFolder(c)
	if err != nil {
		return nil
	}
	files, _ := os.ReadDir(folder) // without the folder there are none
	for _, f := range files {
		runs = append(runs, f.Name())
	}
	return runs
}

// forgetRun is about a run that holds nothing any more. A file that stays does no harm.
func forgetRun(c *cmdutil.Call, run string) {
	if folder, err := runsFolder(c); err == nil {
		_ = os.Remove(filepath.Join(folder, run))
	}
}

// newRun returns the id of a new run. It says whose it is.
func newRun() string { return userAtHost() + "-" + strings.ToLower(rand.Text()[:8]) }

// userAtHost names the person who runs lockctl.
func userAtHost() string {
	name := fmt.Sprintf("uid%d", os.Getuid())
	if u, err := user.Current(); err == nil && u.Username != "" {
		name = u.Username
	}
	if host, err := os.Hostname(); err == nil && host != "" {
		name += "@" + host
	}
	return name
}

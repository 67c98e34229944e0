package fence

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/supervise"
)

// job is the content of a job's file. It has no arguments, which may be secret.
type job struct {
	Claim
	Program string `json:"program"`
	// PID and UID are those of its lockctl.
	PID int `json:"pid"`
	UID int `json:"uid"`

	// path is where the file is.
	path string
}

func (j job) String() string {
	account := strconv.Itoa(j.UID)
	if u, err := user.LookupId(account); err == nil {
		account = u.Username
	}
	processes := supervise.DescribeJob(j.PID, j.path)
	if j.isOrphaned() {
		return fmt.Sprintf("the children of %s with token %d (user %s): %s",
			j.Program, j.Token, account, cmp.Or(processes, "processes that have "+j.path+" open"))
	}
	if processes != "" {
		return fmt.Sprintf("%s of the job with token %d (user %s)", processes, j.Token, account)
	}
	return fmt.Sprintf("%s or its children with token %d (user %s, below pid %d)", j.Program, j.Token, account, j.PID)
}

// isOrphaned reports whether the job's lockctl has exited, and so cannot stop it for a higher token.
func (j job) isOrphaned() bool { return errors.Is(syscall.Kill(j.PID, 0), syscall.ESRCH) }

// describe lists jobs that are in the way, and says how to stop those whose lockctl has exited.
func describe(jobs []job) string {
	text := render.Joined(jobs, ", ")
	if slices.ContainsFunc(jobs, job.isOrphaned) {
		text += ". Their lockctl has exited; if they keep running and may be cut short, stop them with: kill PID"
	}
	return text
}

// wake continues the job's lockctl, which cannot notice a higher token while it is paused.
func (j job) wake() {
	if j.PID > 0 {
		_ = syscall.Kill(j.PID, syscall.SIGCONT) // it may belong to another account
	}
}

// addJob lets j count as alive until remove is called, or until this process and all that inherit its file
// have exited. So even if both lockctl and its supervisor are killed, the next job waits for the workers.
func (s *store) addJob(j job) (remove func(), err error) {
	file, err := s.writeDraft(j)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if _, err := tryFlock(file); err != nil { // no other process has the new file
		return nil, err
	}
	name := s.hash + ".job." + rand.Text()
	if err := s.dir.Rename(s.draft(), name); err != nil {
		return nil, err
	}
	const firstNumber = 20 // scripts use the low ones. The copy is not closed on exec.
	inherited, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD, firstNumber)
	if err != nil {
		return nil, err
	}
	return func() {
		_ = s.dir.Remove(name)                        // or else the next job does so
		_ = syscall.Flock(inherited, syscall.LOCK_UN) // also for a daemon that has the file
		_ = syscall.Close(inherited)
	}, nil
}

// jobs returns the jobs that are alive, and removes the files of the others.
func (s *store) jobs() (alive []job, err error) {
	entries, err := fs.ReadDir(s.dir.FS(), ".")
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), s.hash+".job.") {
			continue
		}
		j, isAlive, err := s.readJob(entry.Name())
		switch {
		case errors.Is(err, fs.ErrNotExist): // it has just finished
		case err != nil:
			return nil, err
		case isAlive:
			alive = append(alive, j)
		default:
			_ = s.dir.Remove(entry.Name()) // it does no harm if it stays
		}
	}
	return alive, nil
}

func (s *store) readJob(name string) (j job, isAlive bool, err error) {
	file, err := s.dir.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return j, false, err
	}
	defer file.Close()
	if isFree, err := tryFlock(file); isFree || err != nil {
		return j, false, err
	}
	j.path = filepath.Join(s.dir.Name(), name)
	if err := json.NewDecoder(file).Decode(&j); err != nil {
		return j, true, fmt.Errorf("%s: %w", name, err)
	}
	return j, true, nil
}

package service

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
)

// Service describes the installed service. It may be absent from this machine.
type Service struct {
	// User is the user that the service runs as.
	User string
	// UnitFiles are the possible paths of the unit file.
	UnitFiles []string
	// SystemdDir exists while systemd runs.
	SystemdDir string
	// Stdout gets the output of systemctl, and the progress of Restart.
	Stdout io.Writer
}

// Default returns the service that the packages install.
func Default(stdout io.Writer) *Service {
	return &Service{
		User: "lockd", SystemdDir: "/run/systemd/system", Stdout: stdout,
		UnitFiles: []string{
			"/etc/systemd/system/lockd.service",
			"/usr/lib/systemd/system/lockd.service",
			"/lib/systemd/system/lockd.service",
		},
	}
}

// Manages reports whether the node with the configuration c is to run as the service.
func (s *Service) Manages(c *config.Config) bool { return c.Source.Installed && s.exists() }

// exists reports whether systemd runs and has the unit.
func (s *Service) exists() bool {
	return slices.ContainsFunc(s.UnitFiles, datadir.Exists) && datadir.Exists(s.SystemdDir)
}

// IsRunning reports whether the node with the configuration c runs as the service now.
func (s *Service) IsRunning(c *config.Config) bool { return s.Manages(c) && s.isActive() }

// Start gives the data directory of c to the service's user, closes the caller's lock on the directory,
// and enables and starts the service.
func (s *Service) Start(c *config.Config, dirLock io.Closer) error {
	if err := s.giveFiles(c.DataDir); err != nil {
		return err
	}
	if err := dirLock.Close(); err != nil {
		return err
	}
	err := s.systemctl("enable", "--now")
	if err == nil && !s.isActive() { // systemd skips a unit whose conditions fail, without an error
		err = errors.New("systemd has not started the service")
	}
	if installation := c.Source.Installation; err != nil && c.DataDir != installation.DataDir {
		return fmt.Errorf("%w; the comment on data-dir in %s says what the unit needs for %s",
			err, installation.ConfigFile, c.DataDir)
	}
	return err
}

// Stop stops the service, and keeps it from starting with the machine.
func (s *Service) Stop() error { return s.systemctl("disable", "--now") }

// Creates reports whether systemd creates the directory when it starts the service.
func (s *Service) Creates(dir string) bool {
	return slices.Contains([]string{"/var/lib/lockd", "/var/log/lockd", "/run/lockd"}, dir) && s.exists()
}

// BecomeUser makes this process run as the service's user, with that user's groups, if root runs it for
// the installed node. It reports whether it has. Unlike DropPrivileges it changes no file.
func (s *Service) BecomeUser(c *config.Config) (bool, error) {
	owner, err := user.Lookup(s.User)
	if err != nil || !c.Source.Installed || os.Geteuid() != 0 {
		return false, nil
	}
	groups, err := owner.GroupIds()
	var ids []int
	for _, text := range append([]string{owner.Uid, owner.Gid}, groups...) {
		id, parseErr := strconv.Atoi(text)
		ids, err = append(ids, id), cmp.Or(err, parseErr)
	}
	if err == nil {
		err = cmp.Or(syscall.Setgroups(ids[1:]), syscall.Setgid(ids[1]), syscall.Setuid(ids[0]))
	}
	if err != nil {
		return false, fmt.Errorf("become the user %s: %w", s.User, err)
	}
	return true, nil
}

func (s *Service) isActive() bool { return s.systemctl("is-active", "--quiet") == nil }

func (s *Service) systemctl(args ...string) error {
	command := exec.Command("systemctl", append(args, "lockd.service")...)
	command.Stdout, command.Stderr = s.Stdout, os.Stderr
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w: see 'journalctl -u lockd'", strings.Join(command.Args, " "), err)
	}
	return nil
}

// DropPrivileges makes this process run as the service's user, if root runs the installed node in the
// foreground. The service could not read the files that root would write. In all other cases it does
// nothing.
func (s *Service) DropPrivileges(c *config.Config) error {
	if _, err := user.Lookup(s.User); err != nil || !c.Source.Installed || os.Geteuid() != 0 {
		return nil
	}
	if err := s.giveFiles(c.DataDir); err != nil {
		return err
	}
	_, err := s.BecomeUser(c)
	return err
}

// giveFiles makes the service's user the owner of the data directory.
func (s *Service) giveFiles(dataDir string) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("give the files in %s to the user %s: %w", dataDir, s.User, err)
		}
	}()
	owner, err := user.Lookup(s.User)
	if err != nil {
		return err
	}
	uid, uidErr := strconv.Atoi(owner.Uid)
	gid, gidErr := strconv.Atoi(owner.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return err
	}
	return filepath.WalkDir(dataDir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, uid, gid))
	})
}

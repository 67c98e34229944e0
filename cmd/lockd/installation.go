package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/internal/unixsocket"
)

// installation says where an installed lockd has its files.
type installation struct {
	config, dataDir, socket string
	// user is the user that the service runs as.
	user string
	// units are the places where the unit file of the service may be, and systemd a directory that
	// exists while systemd runs.
	units   []string
	systemd string
}

func defaultInstallation() installation {
	return installation{
		config: "/etc/lockd/lockd.yaml", dataDir: "/var/lib/lockd", socket: "/run/lockd/lockd.sock", user: "lockd",
		units:   []string{"/etc/systemd/system/lockd.service", "/usr/lib/systemd/system/lockd.service", "/lib/systemd/system/lockd.service"},
		systemd: "/run/systemd/system",
	}
}

// hasUnit reports whether lockd is installed as a service of a systemd that runs.
func (i *installation) hasUnit() bool {
	return slices.ContainsFunc(i.units, datadir.Exists) && datadir.Exists(i.systemd)
}

// hasService reports whether the node with these settings is to run as the installed service.
func (o *options) hasService() bool { return o.installed && o.installation.hasUnit() }

// startService starts the installed service with the data directory that this command has written.
func (p *program) startService() error {
	if _, _, err := p.installation.giveFiles(p.node.DataDir); err != nil {
		return fmt.Errorf("give the files in %s to the user %s: %w", p.node.DataDir, p.installation.user, err)
	}
	if err := p.dataDirLock.Close(); err != nil { // the service needs it now
		return err
	}
	if err := p.systemctl("enable", "--now"); err != nil {
		return err
	}
	if p.systemctl("is-active", "--quiet") != nil { // systemd skips a unit whose conditions fail, without an error
		return fmt.Errorf("systemd has not started the service: the comment on data-dir in %s says what the unit needs for %s",
			p.installation.config, p.node.DataDir)
	}
	return nil
}

func (p *program) systemctl(args ...string) error {
	command := exec.Command("systemctl", append(args, "lockd.service")...)
	command.Stdout, command.Stderr = p.stdout, os.Stderr
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w: see 'journalctl -u lockd'", strings.Join(command.Args, " "), err)
	}
	return nil
}

// becomeServiceUser is for an installed node that root runs in the foreground. The service could not
// read the files that root would write.
func (o *options) becomeServiceUser() error {
	if _, err := user.Lookup(o.installation.user); err != nil || !o.installed || os.Geteuid() != 0 {
		return nil
	}
	uid, gid, err := o.installation.giveFiles(o.node.DataDir)
	if err == nil {
		err = cmp.Or(syscall.Setgroups(nil), syscall.Setgid(gid), syscall.Setuid(uid))
	}
	if err != nil {
		return fmt.Errorf("become the user %s: %w", o.installation.user, err)
	}
	return nil
}

// giveFiles makes the service's user the owner of the data directory, and returns the user's ids.
func (i *installation) giveFiles(dataDir string) (uid, gid int, err error) {
	owner, err := user.Lookup(i.user)
	if err != nil {
		return 0, 0, err
	}
	uid, uidErr := strconv.Atoi(owner.Uid)
	gid, gidErr := strconv.Atoi(owner.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return 0, 0, err
	}
	return uid, gid, filepath.WalkDir(dataDir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, uid, gid))
	})
}

// useInstalledConfig reads the installed configuration file if it exists and lockd was started
// without flags. With init, join and recover, --name and --peer-advertise do not count, because the data
// directory stores them. Other flags are an error, because the service would not know them.
func (o *options) useInstalledConfig(command string, flags []string) error {
	isSetup := command == "init" || command == "join" || command == "recover"
	if isSetup {
		flags = slices.DeleteFunc(flags, func(name string) bool {
			return name == "name" || name == "peer-advertise" || slices.Contains(commandFlags, name)
		})
	}
	switch {
	case o.configFile != "" || !datadir.Exists(o.installation.config):
	case len(flags) == 0:
		o.configFile, o.isBare = o.installation.config, true
	case isSetup && !slices.Contains(flags, "data-dir"):
		return fmt.Errorf("the service reads %s and would not know --%s: write that setting into the file, or give --data-dir for a node apart from the service",
			o.installation.config, flags[0])
	}
	o.installed = o.configFile == o.installation.config
	return nil
}

// useInstalledFolder is for a node whose configuration does not name its directory.
func (o *options) useInstalledFolder(c *cli.Context) {
	if o.installed && !c.IsSet("data-dir") {
		o.node.DataDir = o.installation.dataDir
	}
}

// socketPaths returns the places for the Unix socket, the best one first.
func (o *options) socketPaths() []string {
	if o.socket != "" {
		return []string{o.socket}
	}
	return []string{o.installation.socket, filepath.Join(o.node.DataDir, datadir.SocketFile)}
}

// listenLocal makes the Unix socket and returns its path. Without --socket, the node also runs if
// it can have no socket: listenLocal then returns nil. The data directory must exist.
func (o *options) listenLocal(logger hclog.Logger) (net.Listener, string, error) {
	var failed error
	for _, path := range o.socketPaths() {
		l, err := unixsocket.Listen(path, logger)
		if err == nil {
			return l, path, nil
		}
		failed = errors.Join(failed, err)
	}
	if o.socket != "" {
		return nil, "", failed
	}
	logger.Warn("no Unix socket for administrators: name one with --socket", "error", failed)
	return nil, "", nil
}

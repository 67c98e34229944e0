package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/unixsocket"
)

// defaultSockets are the Unix sockets of an installed node with and without systemd, and of one that was started
// in this directory.
var defaultSockets = []string{"/run/lockd/lockd.sock", "/var/lib/lockd/lockd.sock", "lockd-data/lockd.sock"}

// ErrNeedsSocket is in the error of FindSocket if the user has named a cluster in another way.
var ErrNeedsSocket = errors.New("this command works only through the Unix socket of a node, " +
	"not through LOCKD_ADDR or credentials")

// FindSocket returns the path of the socket to use. A socket that is there and does not work must
// not make lockctl change another cluster.
func (l *Link) FindSocket(ctx context.Context) (string, error) {
	named, err := l.Named()
	if err != nil {
		return "", err
	}
	paths := defaultSockets
	if path, found := strings.CutPrefix(strings.Join(named.Addrs, ","), "unix:"); found {
		paths = []string{path}
	}
	if l.Socket != "" {
		paths = []string{l.Socket}
	}
	for _, path := range paths {
		if len(paths) > 1 && !filepath.IsAbs(path) && !l.trusts(path) {
			continue
		}
		conn, err := unixsocket.Dial(ctx, path)
		switch {
		case err == nil:
			return path, conn.Close()
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, fs.ErrPermission):
			return "", exit.With(exit.Denied,
				fmt.Errorf("%s is only for root and the user of lockd. Run: sudo %s", path, l.line.String()))
		case errors.Is(err, syscall.ECONNREFUSED):
			return "", exit.With(exit.NoQuorum, fmt.Errorf("lockd is not running: nothing is listening on %s. "+
				"Start it, or run this on another member", path))
		}
		return "", exit.With(exit.NoQuorum, err)
	}
	err = fmt.Errorf("there is no %s. Run this on a member of the cluster, "+
		"or name the socket of its lockd with --socket", strings.Join(paths, " and no "))
	if dir := l.stoppedNode(paths); dir != "" {
		err = errors.New(startNode(dir))
	}
	isRemote := len(named.Addrs) > 0 || named.Credentials != ""
	if len(paths) > 1 && isRemote {
		err = fmt.Errorf("%w: %w", ErrNeedsSocket, err)
	}
	return "", exit.With(exit.NoQuorum, err)
}

// stoppedNode returns the data directory of a node that would listen on one of these sockets, or "".
func (l *Link) stoppedNode(sockets []string) string {
	for _, socket := range sockets {
		dir := filepath.Dir(socket)
		if socket == defaultSockets[0] {
			dir = filepath.Dir(defaultSockets[1])
		}
		hasData := func(file string) bool {
			_, err := os.Stat(filepath.Join(dir, file))
			return err == nil
		}
		if slices.ContainsFunc(nodeFiles, hasData) && l.trusts(dir) {
			return dir
		}
	}
	return ""
}

// nodeFiles are files of package datadir. A directory with one of them belongs to a node.
var nodeFiles = []string{"cluster.json", "raft.db"}

func startNode(dir string) string {
	command := ""
	if dir == filepath.Dir(defaultSockets[1]) {
		command = ` with "sudo systemctl start lockd"`
	}
	return fmt.Sprintf("the node with its data in %s is not running. Start it%s, or run this on another member",
		dir, command)
}

// explainStoppedNode returns the message for err if the command was meant for a node on this machine that has
// stopped. Otherwise it returns "".
func (l *Link) explainStoppedNode(err error) string {
	isDown := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
	if !isDown || !errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrNoLeader) {
		return ""
	}
	var sockets []string
	if l.isUnconfigured {
		sockets = defaultSockets
	} else if path, found := strings.CutPrefix(strings.Join(l.Config.Addrs, ","), "unix:"); found {
		sockets = []string{path}
	}
	if dir := l.stoppedNode(sockets); dir != "" {
		return render.ErrorText(err) + "\nlockctl: " + startNode(dir)
	}
	return ""
}

// ExplainUnreachable adds to err why there is no cluster on this machine, if lockctl has fallen back to that.
func (l *Link) ExplainUnreachable(err error) error {
	if l.isUnconfigured && errors.Is(err, client.ErrUnreachable) {
		if dir := l.stoppedNode(defaultSockets); dir != "" {
			return fmt.Errorf("%w; %s", err, startNode(dir))
		}
		return fmt.Errorf("%w; neither LOCKD_CREDENTIALS nor LOCKD_ADDR is set", err)
	}
	return err
}

// trusts reports whether a file belongs to root or to the person who runs lockctl. In a directory such as
// /tmp, another account could offer a socket that grants every lock.
func (l *Link) trusts(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return true // no connection can be made, and that error says why
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid() || strconv.Itoa(owner) == l.env.Get("SUDO_UID")
}

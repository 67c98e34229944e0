package main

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

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/unixsocket"
)

// defaultSockets are the Unix sockets of an installed node with and without systemd, and of one that was started
// in this directory.
var defaultSockets = []string{"/run/lockd/lockd.sock", "/var/lib/lockd/lockd.sock", "lockd-data/lockd.sock"}

// errNeedsSocket is in the error of findSocket if the user has named a cluster in another way.
var errNeedsSocket = errors.New("this command works only through the Unix socket of a node, " +
	"not through LOCKD_ADDR or credentials")

// localCommand completes a command that works only through the Unix socket of a node on this machine.
func (a *app) localCommand(c *cli.Command, least, most int, do func(context.Context, *request) error) *cli.Command {
	c.Flags = append(c.Flags, &cli.StringFlag{
		Name: "socket", Usage: "the Unix socket `PATH` of a node on this machine (default: " +
			strings.Join(defaultSockets, ", else ") + ")",
	})
	c.BashComplete = a.complete(nil)
	c.Action = a.requestOver(func(c *cli.Context) (*client.Client, error) {
		path, err := a.findSocket(c)
		if err != nil {
			return nil, err
		}
		if c.IsSet("token-file") {
			return nil, exit.Usagef("--token-file has no effect, because %s: leave it out", socketNeedsNoToken)
		}
		return a.connect(c, func(config *client.Config) {
			config.Addrs, config.Credentials, config.TokenFile = []string{"unix:" + path}, "", ""
		})
	}, least, most, func(ctx context.Context, r *request) error {
		if err := a.checkNamedCluster(ctx, r); err != nil {
			return err
		}
		if onlyReads(r) { // the time to compare does not count
			var cancel context.CancelFunc
			ctx, cancel = withTimeout(r.Context.Context, r.Context, 0)
			defer cancel()
		}
		return do(ctx, r)
	})
	return c
}

// onlyReads reports whether a localCommand changes nothing, and so must work without a quorum.
func onlyReads(r *request) bool { return r.Command.Name == "list" || r.Command.Name == "ca" }

// findSocket returns the path of the socket to use. A socket that is there and does not work must
// not make lockctl change another cluster.
func (a *app) findSocket(c *cli.Context) (string, error) {
	named, err := a.namedCluster(c)
	if err != nil {
		return "", err
	}
	paths := defaultSockets
	if path, found := strings.CutPrefix(strings.Join(named.Addrs, ","), "unix:"); found {
		paths = []string{path}
	}
	if path := c.String("socket"); path != "" {
		paths = []string{path}
	}
	for _, path := range paths {
		if len(paths) > 1 && !filepath.IsAbs(path) && !a.trusts(path) {
			continue
		}
		conn, err := unixsocket.Dial(c.Context, path)
		switch {
		case err == nil:
			return path, conn.Close()
		case errors.Is(err, fs.ErrNotExist):
			continue
		case errors.Is(err, fs.ErrPermission):
			return "", exit.With(exit.Denied,
				fmt.Errorf("%s is only for root and the user of lockd. Run: sudo %s", path, a.line.String()))
		case errors.Is(err, syscall.ECONNREFUSED):
			return "", exit.With(exit.NoQuorum, fmt.Errorf("lockd is not running: nothing is listening on %s. "+
				"Start it, or run this on another member", path))
		}
		return "", exit.With(exit.NoQuorum, err)
	}
	err = fmt.Errorf("there is no %s. Run this on a member of the cluster, "+
		"or name the socket of its lockd with --socket", strings.Join(paths, " and no "))
	if dir := a.stoppedNode(paths); dir != "" {
		err = errors.New(startNode(dir))
	}
	isRemote := len(named.Addrs) > 0 || named.Credentials != ""
	if len(paths) > 1 && isRemote {
		err = fmt.Errorf("%w: %w", errNeedsSocket, err)
	}
	return "", exit.With(exit.NoQuorum, err)
}

// stoppedNode returns the data directory of a node that would listen on one of these sockets, or "".
func (a *app) stoppedNode(sockets []string) string {
	for _, socket := range sockets {
		dir := filepath.Dir(socket)
		if socket == defaultSockets[0] {
			dir = filepath.Dir(defaultSockets[1])
		}
		hasData := func(file string) bool {
			_, err := os.Stat(filepath.Join(dir, file))
			return err == nil
		}
		if slices.ContainsFunc(nodeFiles, hasData) && a.trusts(dir) {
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
func (a *app) explainStoppedNode(err error) string {
	isDown := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, fs.ErrNotExist)
	if !isDown || !errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrNoLeader) {
		return ""
	}
	var sockets []string
	if a.isUnconfigured {
		sockets = defaultSockets
	} else if path, found := strings.CutPrefix(strings.Join(a.config.Addrs, ","), "unix:"); found {
		sockets = []string{path}
	}
	if dir := a.stoppedNode(sockets); dir != "" {
		return render.ErrorText(err) + "\nlockctl: " + startNode(dir)
	}
	return ""
}

// trusts reports whether a file belongs to root or to the person who runs lockctl. In a directory such as
// /tmp, another account could offer a socket that grants every lock.
func (a *app) trusts(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return true // no connection can be made, and that error says why
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid() || strconv.Itoa(owner) == a.env.Get("SUDO_UID")
}

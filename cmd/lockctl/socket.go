package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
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
		return a.connect(c, func(config *client.Config) {
			config.Addrs, config.Credentials, config.TokenFile = []string{"unix:" + path}, "", ""
		})
	}, least, most, func(ctx context.Context, r *request) error {
		if err := a.checkNamedCluster(ctx, r); err != nil {
			return err
		}
		return do(ctx, r)
	})
	return c
}

// findSocket returns the path of the socket to use. A socket that is there and does not work must
// not make lockctl change another cluster.
func (a *app) findSocket(c *cli.Context) (string, error) {
	paths := defaultSockets
	if path, found := strings.CutPrefix(cmp.Or(c.String("addr"), a.env.Get("LOCKD_ADDR")), "unix:"); found {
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
	err := fmt.Errorf("there is no %s. Run this on a member of the cluster, "+
		"or name the socket of its lockd with --socket", strings.Join(paths, " and no "))
	remote := c.String("addr") + a.env.Get("LOCKD_ADDR") + c.String("credentials") + a.env.Get("LOCKD_CREDENTIALS")
	if len(paths) > 1 && remote != "" {
		err = fmt.Errorf("%w: %w", errNeedsSocket, err)
	}
	return "", exit.With(exit.NoQuorum, err)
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

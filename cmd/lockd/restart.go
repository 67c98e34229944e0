package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/cmd/lockd/internal/service"
	"lockd/internal/memberid"
)

func (p *program) restartCommand() *cli.Command {
	loader := &config.Loader{Installation: p.installation}
	return &cli.Command{
		Name: "restart",
		Usage: "restart the running node once the others can continue without it; " +
			"exit code 75 if they cannot within a minute, or up to four on slow disks",
		Flags: loader.Flags(), OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			n, err := p.load(c, loader)
			if err != nil {
				return err
			}
			return p.restart(c.Context, n)
		},
	}
}

func (p *program) restart(ctx context.Context, n *node) error {
	c, installed := n.config, p.installedConfig()
	socket, err := findNamedNode(ctx, n, installed)
	if err != nil {
		return err
	}
	if isVague(c) && !hasMember(c.DataDir) {
		fmt.Fprintf(p.stdout, "Warning: %s does not say where the node's data is, so this restarts the node at %s.\n",
			c.Source.File, socket)
	}
	// A variable may name another node, although lockd has read the installed file.
	isOtherNode := c.Source.Installed && !isInstalledNode(ctx, socket, installed)
	var checkCertificate func() error
	if c.Source.File != "" && !isOtherNode { // the node will read that file, too
		if err := p.checkBeforeRestart(ctx, c); err != nil {
			return err
		}
		checkCertificate = n.checkCertificate
	}
	for _, name := range c.Source.Flags {
		if !slices.Contains([]string{"config", "data-dir", "socket", "name"}, name) {
			fmt.Fprintf(p.stdout, "Warning: the node restarts with its own flags, so --%s has no effect.\n", name)
		}
	}
	return p.service.Restart(ctx, socket, p.service.Manages(c) && !isOtherNode, checkCertificate)
}

// findNamedNode returns the socket of the node that the operator has named. Several nodes may run on this
// machine, and any of them may have the installed socket.
func findNamedNode(ctx context.Context, n *node, installed *config.Config) (socket string, err error) {
	c := n.config
	if !namesDirectory(c, installed) {
		return service.FindNode(ctx, c.SocketPaths(), describedBy(c))
	}
	identity, err := datadir.ReadIdentity(c.DataDir)
	switch {
	case err != nil:
		return "", err
	case identity == nil:
		return "", fmt.Errorf("%s has no data of a node, so nothing was restarted: "+
			"give the --data-dir or the --config with which the node runs", c.DataDir)
	case c.NameGiven && c.Name != memberid.Name(identity.ID):
		return "", fmt.Errorf("%s has the data of %s, not of %s, so nothing was restarted: correct --name or --data-dir",
			c.DataDir, memberid.Name(identity.ID), c.Name)
	case !n.dir.IsInUse():
		return "", fmt.Errorf("found no running node: start it. No process uses %s", c.DataDir)
	}
	return findNodeOf(ctx, c, identity)
}

// isVague reports whether c comes from a file other than the installed one, and names no socket.
func isVague(c *config.Config) bool {
	return c.Source.File != "" && c.Socket == "" && !host.IsSameFile(c.Source.File, c.Source.Installation.ConfigFile)
}

// describedBy returns the name and the peer address that the operator has given. The address counts only as a last
// resort, because a restart may be meant to change it.
func describedBy(c *config.Config) (wanted service.Wanted) {
	isNameOfOtherFile := c.NameGiven && !c.Source.Installed
	if isNameOfOtherFile || slices.Contains(c.Source.Given(), "name") {
		wanted.Name = c.Name
	}
	if isVague(c) {
		wanted.PeerAddr = cmp.Or(c.Peer.Advertise, c.Peer.Listen)
	}
	return wanted
}

// namesDirectory reports whether the operator has selected a node by its data directory, and not left that to
// the installed file.
func namesDirectory(c, installed *config.Config) bool {
	if c.Source.Installed {
		return installed == nil || c.DataDir != installed.DataDir
	}
	// The node may have started in another working directory, or with a flag that overrides its file.
	isGiven := slices.Contains(c.Source.Given(), "data-dir")
	isRelative, hasSocket := !filepath.IsAbs(c.DataDir), c.Socket != ""
	switch {
	case hasMember(c.DataDir):
		return isGiven || c.Source.File != ""
	case isGiven:
		return !isRelative || !hasSocket
	}
	return !isRelative && !hasSocket
}

// findNodeOf returns the socket of the node with that identity, which runs in the data directory of c.
func findNodeOf(ctx context.Context, c *config.Config, identity *datadir.Identity) (socket string, err error) {
	sockets := c.SocketPaths()
	slices.Reverse(sockets) // only this node can have the one in its directory
	return service.FindNode(ctx, sockets, service.Wanted{MemberID: identity.ID})
}

// isInstalledNode reports whether the node at socket has the socket or the data of the installed file. Its unit
// may override one of them.
func isInstalledNode(ctx context.Context, socket string, installed *config.Config) bool {
	isThatSocket := func(path string) bool { return host.IsSameFile(path, socket) }
	if installed == nil || slices.ContainsFunc(installed.SocketPaths(), isThatSocket) {
		return true
	}
	identity, err := datadir.ReadIdentity(installed.DataDir)
	if err != nil || identity == nil {
		return false
	}
	_, err = service.FindNode(ctx, []string{socket}, service.Wanted{MemberID: identity.ID})
	return err == nil
}

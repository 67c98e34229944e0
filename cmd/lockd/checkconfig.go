package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/cmd/lockd/internal/service"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
)

// expiryWarning is how long before a certificate expires check-config warns, as lockctl check does.
const expiryWarning = 14 * 24 * time.Hour

func (p *program) checkConfigCommand() *cli.Command {
	loader := &config.Loader{Installation: p.installation}
	return &cli.Command{
		Name:  "check-config",
		Usage: "check the settings and the files that they name; start nothing and write nothing",
		Description: "check-config reads the same flags, variables and file as lockd, " +
			"and may run while the node does. " +
			"The exit code is 64 for a mistake in the settings, and 1 if the data directory prevents a start.",
		Flags: append(loader.Flags(), loader.DevFlag()), OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			settings, err := loader.Load(c, p.env)
			if err != nil {
				return err
			}
			return p.checkConfig(c.Context, p.newNode(settings))
		},
	}
}

// checkConfig reports all mistakes that it can find at once, also those of which a node only warns. If
// there is none, it prints the addresses that lockd has derived.
func (p *program) checkConfig(ctx context.Context, n *node) error {
	c := n.config
	if err := c.RequireFiles("cluster-key"); err != nil {
		return errors.Join(err, n.loadCertificate())
	}
	fmt.Fprintf(p.stdout, "data directory: %s\ncluster key:    %s\n", c.DataDir, c.KeyPath())
	var problems []error
	for _, mistake := range c.Warnings { // first, because an ignored setting may cause the others
		problems = append(problems, fmt.Errorf("%w: %s", config.ErrUsage, mistake))
	}
	identity, err := n.dir.Inspect()
	problems = append(problems, err, host.CheckPaths(c, p.service.Creates))
	if err := n.loadCertificate(); err != nil {
		problems = append(problems, err)
	} else if err := n.certificate.CheckValidity(); err != nil {
		problems = append(problems, fmt.Errorf("%w: %w", config.ErrUsage, err))
	}
	for _, address := range c.Peer.Contacts {
		if err := host.CheckDestination(address); err != nil {
			problems = append(problems,
				fmt.Errorf("%w: %s in --peer or --initial-cluster: %w", config.ErrUsage, address, err))
		}
	}
	var warnings []error
	if c.Client.URL != "" { // the addresses are resolved
		for _, err := range host.CheckPorts(c) {
			switch {
			case errors.Is(err, syscall.EADDRNOTAVAIL) && len(host.Candidates()) == 0 && n.dir.IsInUse():
				warnings = append(warnings, err) // rpm runs a package's scripts without the node's network
			case !errors.Is(err, syscall.EADDRINUSE):
				problems = append(problems, err)
			case !n.dir.IsInUse(): // a draft of the file may name another directory than the running node has
				warnings = append(warnings, err)
			}
		}
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	warnings = append(warnings, n.checkCertificateNames(), n.certificate.CheckExpiry(expiryWarning))
	if identity != nil && n.dir.IsInUse() {
		if socket, err := findNodeOf(ctx, c, identity); err == nil {
			warnings = append(warnings, service.Obstacles(ctx, socket)...)
		}
	}
	if err := p.checkAsServiceUser(n, identity != nil); err != nil {
		return err
	}
	member := "none yet"
	if identity == nil && n.dir.NeedsSetup() {
		member += ", so the first start must be 'lockd init' or 'lockd join'"
	}
	if identity != nil && identity.HasBegun() {
		member = fmt.Sprintf("%s of cluster %s", memberid.Name(identity.ID), identity.Cluster)
	}
	fmt.Fprintf(p.stdout, "member:         %s\nclients:        %s (listens on %s)\nother nodes:    %s (listens on %s)\n",
		member, c.Client.URL, c.Client.Listen, c.Peer.Advertise, c.Peer.Listen)
	warnings = append(warnings, findDoubts(ctx, c)...)
	for _, warning := range warnings {
		if warning != nil {
			fmt.Fprintln(p.stdout, "Warning:", warning)
		}
	}
	fmt.Fprintln(p.stdout, "The settings are valid.")
	return nil
}

// findDoubts returns warnings about settings that may be intended. The addresses must be resolved.
func findDoubts(ctx context.Context, c *config.Config) (doubts []error) {
	for _, doubt := range c.Doubts {
		doubts = append(doubts, errors.New(doubt))
	}
	if host.IsForeign(c.Peer.Advertise) {
		doubts = append(doubts, fmt.Errorf("no interface of this machine has the address of --peer-advertise %s: "+
			"that works only if a router forwards it", c.Peer.Advertise))
	}
	return slices.Concat(doubts, host.FindLoopback(ctx, c), host.FindOtherPorts(ctx, c))
}

// checkAsServiceUser checks the files again as the user of the installed service, because root can read
// all. The process stays that user.
func (p *program) checkAsServiceUser(n *node, hasData bool) error {
	c := n.config
	if became, err := p.service.BecomeUser(c); err != nil || !became {
		return err
	}
	problems := []error{n.loadCertificate()}
	if _, err := os.ReadFile(c.Source.Installation.ConfigFile); err != nil {
		problems = append(problems, fmt.Errorf("%w: %w", config.ErrUsage, err))
	}
	if hasData { // until then the directory may belong to root: init and join hand it over
		_, err := n.dir.Inspect()
		problems = append(problems, err, host.CheckPaths(c, p.service.Creates))
	} else {
		problems = append(problems, p.checkOutsideDataDir(c))
	}
	if !p.service.Manages(c) { // a unit may grant the right to open a low port
		isAllowed := func(err error) bool { return !errors.Is(err, syscall.EACCES) }
		problems = append(problems, slices.DeleteFunc(host.CheckPorts(c), isAllowed)...)
	}
	if err := errors.Join(problems...); err != nil {
		return fmt.Errorf("%w\nThe service runs as the user %s, who needs access", err, p.service.User)
	}
	return nil
}

// checkOutsideDataDir checks the files that neither a first start nor systemd gives to the service's user.
func (p *program) checkOutsideDataDir(c *config.Config) error {
	var keyErr error
	if c.ClusterKey != "" && !host.IsWithin(c.ClusterKey, c.DataDir) {
		if _, err := clusterkey.ReadFile(c.ClusterKey); err != nil {
			keyErr = fmt.Errorf("%w: --cluster-key: %w", config.ErrUsage, err)
		}
	}
	isGiven := func(dir string) bool { return host.IsWithin(dir, c.DataDir) || p.service.Creates(dir) }
	return errors.Join(keyErr, host.CheckOutputs(c, isGiven))
}

// checkBeforeRestart runs check-config for c. That needs a process of its own, because it gives up root.
func (p *program) checkBeforeRestart(ctx context.Context, c *config.Config) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	check := exec.CommandContext(ctx, self, append([]string{"check-config"}, c.Source.Args...)...)
	check.Env = p.env
	_, err = check.Output()
	failed, hasFailed := errors.AsType[*exec.ExitError](err)
	if !hasFailed {
		return err
	}
	text := strings.TrimSuffix(strings.TrimSpace(string(failed.Stderr)), "\n"+usageHint)
	err = fmt.Errorf("%v, because check-config fails:\n%s", service.ErrNotRestarted, text)
	if failed.ExitCode() == exitUsage {
		return fmt.Errorf("%w: %w", config.ErrUsage, err)
	}
	return err
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/daemon"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/host"
)

// errRestart is the cause with which 'lockd restart' stops the node.
var errRestart = errors.New("restart")

// node is a node that is configured and has not started.
type node struct {
	config *config.Config
	dir    *enroll.Dir
	// certificate is that of --tls-cert, or nil.
	certificate *daemon.Certificate
}

// load reads and checks the configuration and the certificate. It starts nothing and writes nothing.
func (p *program) load(c *cli.Context, loader *config.Loader) (*node, error) {
	settings, err := loader.Load(c, p.env)
	if err != nil {
		return nil, err
	}
	loader.LogWarnings(p.log)
	if loader.Setup && p.service.Manages(settings) {
		if err := p.followInstalledFile(settings); err != nil {
			return nil, err
		}
	}
	n := p.newNode(settings)
	return n, cmp.Or(settings.RequireFiles("cluster-key"), n.loadCertificate())
}

func (p *program) newNode(c *config.Config) *node {
	dir := enroll.NewDir(c, p.stdout, func() bool { return p.service.IsRunning(c) })
	dir.CheckHost = func() error { return host.Check(c, p.service.Creates) }
	return &node{config: c, dir: dir}
}

// loadCertificate reads the files of --tls-cert and --tls-key, if there are any.
func (n *node) loadCertificate() (err error) {
	if port := &n.config.Client; port.TLSCert != "" {
		if err := n.config.RequireFiles("tls-cert", "tls-key"); err != nil {
			return err
		}
		if n.certificate, err = daemon.LoadCertificate(port.TLSCert, port.TLSKey); err != nil {
			return fmt.Errorf("%w: %w", config.ErrUsage, err)
		}
	}
	return nil
}

// checkCertificate returns an error if clients would refuse the files of --tls-cert as they are now.
func (n *node) checkCertificate() error {
	_, _ = n.dir.Inspect() // for the client URL. Without one, the names are not checked
	if err := n.loadCertificate(); err != nil {
		return err
	}
	return cmp.Or(n.checkCertificateNames(), n.certificate.CheckValidity())
}

func (n *node) checkCertificateNames() error {
	if err := n.certificate.Check(&n.config.Client); err != nil {
		return fmt.Errorf("%w; %s", err, daemon.CertificateRemedy)
	}
	return nil
}

// warnOfLoopback is for the set-up of the service, whose log the operator does not see.
func (p *program) warnOfLoopback(ctx context.Context, n *node) {
	if p.service.Manages(n.config) {
		for _, err := range host.FindLoopback(ctx, n.config) {
			fmt.Fprintln(p.stdout, "Warning:", err)
		}
	}
}

// start starts the node as the installed service if there is one. Otherwise it serves in this process.
func (p *program) start(ctx context.Context, n *node) error {
	if p.service.Manages(n.config) {
		if err := n.checkCertificateNames(); err != nil { // a node in this process logs it
			fmt.Fprintln(p.stdout, "Warning:", err)
		}
		return p.service.Start(n.config, n.dir.HeldLock())
	}
	return p.serve(ctx, n)
}

// serve runs the node until ctx is cancelled. If 'lockd restart' stops the node instead, the process
// executes lockd again.
func (p *program) serve(ctx context.Context, n *node) error {
	serving, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	process := daemon.Process{
		Version: version, Log: p.log, Hangups: p.hangups, Certificate: n.certificate,
		LogErr: p.logErr, Creates: p.service.Creates,
		NextConfig:     func() (*config.Config, error) { return p.loadConfig(n.config.Source.Args, p.env) },
		DropPrivileges: func() error { return p.service.DropPrivileges(n.config) },
	}
	isManaged := slices.ContainsFunc(p.env, func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	if p.path != "" {
		process.Reexec = func() { stop(errRestart) }
	}
	if !isManaged {
		process.Restart = process.Reexec
		process.Creates = func(string) bool { return false } // systemd may run, but will not start this node
	}
	err := daemon.Run(serving, n.config, n.dir, process)
	if !errors.Is(context.Cause(serving), errRestart) || ctx.Err() != nil {
		return err
	}
	args := append([]string{p.path}, n.config.Source.Args...)
	p.flushLog() // the next program would replace the lines that still wait
	return fmt.Errorf("execute %s: %w", p.path, syscall.Exec(p.path, args, p.env))
}

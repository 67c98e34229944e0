package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/service"
	"lockd/internal/clusterkey"
	"lockd/internal/textfile"
)

const (
	tokenVariable = "LOCKD_JOIN_TOKEN"
	// maxTokenBytes limits a join token on standard input.
	maxTokenBytes = 4096
)

func (p *program) joinCommand() *cli.Command {
	loader := &config.Loader{Installation: p.installation, Setup: true}
	return &cli.Command{
		Name: "join", ArgsUsage: "ADDRESS [TOKEN]",
		Usage: "join a cluster with the line that 'lockd init' or 'lockctl member invite' has printed",
		Description: "join checks that this machine and the members reach each other, starts the node, and waits " +
			"until it is a member. You can repeat it.\n" +
			"Without TOKEN, lockd reads it from the variable " + tokenVariable + ", else from standard input.",
		Flags: loader.Flags(), OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			n, err := p.loadToServe(c, loader)
			if err != nil {
				return err
			}
			args := c.Args()
			if args.Len() < 1 || args.Len() > 2 {
				return fmt.Errorf("%w: ADDRESS and TOKEN are needed, flags before them: "+
					"run the line that 'lockd init' or 'lockctl member invite' has printed", config.ErrUsage)
			}
			if _, err := clusterkey.ParseToken(args.First()); err == nil { // it would reach the log and the name server
				return fmt.Errorf("%w: the first argument is the token, but ADDRESS comes first: "+
					"run the line that 'lockd init' or 'lockctl member invite' has printed", config.ErrUsage)
			}
			token, err := p.readToken(args.Get(1))
			if err != nil {
				return err
			}
			return p.join(c.Context, n, args.First(), token)
		},
	}
}

// readToken returns the join token from the command line, or from where secrets are safer.
func (p *program) readToken(argument string) (string, error) {
	if argument != "" {
		return argument, nil
	}
	for _, variable := range p.env {
		if value, found := strings.CutPrefix(variable, tokenVariable+"="); found && value != "" {
			return value, nil
		}
	}
	fmt.Fprint(p.stdout, "Token: ")
	line, err := textfile.ReadLine(io.LimitReader(p.stdin, maxTokenBytes))
	if err != nil {
		return "", fmt.Errorf("join token on standard input: %w", err)
	}
	return line, nil
}

func (p *program) join(ctx context.Context, n *node, address, token string) error {
	newcomer, err := n.dir.Join(ctx, address, token)
	if errors.Is(err, enroll.ErrJoining) { // the settings may have been corrected since
		if err = p.service.Stop(); err == nil {
			newcomer, err = n.dir.Join(ctx, address, token)
		}
	}
	if err != nil {
		return err
	}
	p.warnOfLoopback(ctx, n)
	switch {
	case newcomer == nil:
		return p.start(ctx, n)
	case p.service.Manages(n.config):
		return p.joinAsService(ctx, n, newcomer)
	}
	return p.joinInForeground(ctx, n, newcomer)
}

// awaitMember returns nil when the newcomer's node serves as a member, and has said so.
func (p *program) awaitMember(ctx context.Context, n *node, newcomer *enroll.Newcomer) error {
	node := service.Newcomer{Port: &n.config.Client, HasLog: newcomer.HasLog, Patience: newcomer.Patience}
	err := node.Await(ctx, p.stdout)
	if err == nil {
		newcomer.PrintJoined()
	}
	return err
}

// explainNotAdded completes the error of a newcomer whose node has been stopped.
func explainNotAdded(ctx context.Context, newcomer *enroll.Newcomer, err error) error {
	return fmt.Errorf("%w\n  %s\nThe node was stopped. When that is corrected, run the same line again",
		err, newcomer.Diagnose(ctx))
}

// joinAsService starts the service, and stops it again if the cluster does not add the node.
func (p *program) joinAsService(ctx context.Context, n *node, newcomer *enroll.Newcomer) error {
	if err := p.start(ctx, n); err != nil {
		return err
	}
	err := p.awaitMember(ctx, n, newcomer)
	switch {
	case errors.Is(err, service.ErrNotAdded):
		if stopErr := p.service.Stop(); stopErr != nil {
			return errors.Join(err, stopErr)
		}
		return fmt.Errorf("%w. For the node's log, run 'journalctl -u lockd'", explainNotAdded(ctx, newcomer, err))
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted, and the service keeps trying to join: run the same line again to see " +
			"whether it has, or stop it with 'systemctl disable --now lockd'")
	}
	return err
}

// joinInForeground serves in this process, and stops if the cluster does not add the node.
func (p *program) joinInForeground(ctx context.Context, n *node, newcomer *enroll.Newcomer) error {
	serving, stop := context.WithCancel(ctx)
	var awaited error
	var awaiting sync.WaitGroup
	awaiting.Go(func() {
		switch awaited = p.awaitMember(serving, n, newcomer); {
		case errors.Is(awaited, service.ErrNotAdded):
			stop()
		case awaited != nil && serving.Err() == nil:
			fmt.Fprintln(p.stdout, "Warning:", awaited)
		}
	})
	err := p.serve(serving, n)
	stop()
	awaiting.Wait()
	switch {
	case errors.Is(awaited, service.ErrNotAdded):
		return explainNotAdded(ctx, newcomer, awaited)
	case (err == nil || errors.Is(err, context.Canceled)) && !newcomer.HasLog():
		return errors.New("interrupted before the node was a member: run the same line again")
	}
	return err
}

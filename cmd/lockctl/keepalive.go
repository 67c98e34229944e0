package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
	"lockd/cmd/lockctl/internal/supervise"
)

func (a *app) keepaliveCommand() *cli.Command {
	return &cli.Command{
		Name: "keepalive", Usage: "keep a session alive as long as a process runs", ArgsUsage: "[SESSION]",
		Description: `lockctl renews the session (LOCKD_SESSION) as long as a process runs: your shell, or the one
that --pid names. Then it closes the session, which releases all locks that the script still
holds, however the script ended. With --background it returns as soon as the first renewal has
succeeded, with exit code 1 if the session has ended or has lost a lock.

"lockctl lock acquire --export" renews its own session. A keepalive takes that over, for example
to keep the locks for another process.

If the session is lost, lockctl says so on stderr, but the script continues. "lockctl run" stops
the command instead.

  session=$(lockctl session open --ttl 2m -o plain | cut -f1)
  lockctl keepalive --background "$session" || exit`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "background", Usage: "continue in the background"},
			&cli.IntFlag{Name: "pid", DefaultText: "your shell", Usage: "stop when process `PID` ends"},
			// The process that --background starts continues what has begun already.
			&cli.BoolFlag{Name: "continued", Hidden: true},
			&cli.BoolFlag{Name: "exported", Hidden: true}, // see export.go
		},
		BashComplete: a.complete(completeSessions),
		Action:       a.withArguments(0, 1, a.keepalive),
	}
}

func (a *app) keepalive(c *cli.Context, args []string) error {
	ctx := c.Context
	session := a.env.Get(lockenv.Session)
	if len(args) == 1 {
		session = args[0]
	}
	if session == "" {
		return exit.Usagef("%s: name a session, or let \"lockctl lock acquire --export\" set %s",
			c.Command.HelpName, lockenv.Session)
	}
	isRenewer := c.Bool("exported")
	if isRenewer && !c.Bool("continued") {
		return a.startRenewer(c)
	}
	owner, err := findOwner(c)
	if err != nil {
		return err
	}
	cluster, err := a.connect(c, nil)
	if err != nil {
		return err
	}
	defer func() { _ = cluster.Close(context.WithoutCancel(ctx)) }() // it opened no session itself
	first, cancel := withTimeout(ctx, c, 0)
	defer cancel()
	sent := time.Now()
	kept, err := cluster.SessionKeepalive(first, session)
	keeper := &run.Keeper{Cluster: cluster, Out: a.out, Env: a.env, Session: session, Owner: owner}
	if c.Bool("continued") && !isRenewer && errors.Is(err, client.ErrSessionNotFound) {
		return keeper.ExplainEnd(ctx) // a short script may have released its last lock
	}
	if errors.Is(err, client.ErrNotHeld) || err == nil && kept.Lost > 0 {
		return exit.With(exit.Refused, advice.LostLock(session))
	}
	if err != nil {
		return advice.Refusal(a.out, err)
	}
	if c.Bool("background") {
		return a.startBackground(c, session, owner.Pid)
	}
	supervise.Survive(syscall.SIGPIPE) // a warning without a reader must not end the renewals
	if isRenewer {
		return a.renew(c, keeper, kept, sent)
	}
	if !c.Bool("continued") {
		a.stopRenewer(ctx, session)
	}
	return keeper.Keep(ctx, kept, sent)
}

// findOwner finds the process that --pid names, or the calling shell.
func findOwner(c *cli.Context) (*os.Process, error) {
	pid := c.Int("pid")
	if !c.IsSet("pid") {
		pid = os.Getppid()
	}
	owner, err := os.FindProcess(pid)
	isOrphan := pid == 1 && !c.IsSet("pid") // the shell of a container may be process 1
	if err != nil || pid < 1 || isOrphan || run.HasEnded(owner) && !c.Bool("continued") {
		return nil, exit.Usagef("%s: there is no process %d: add --pid", c.Command.HelpName, pid)
	}
	return owner, nil
}

// startBackground starts the same command again, without the terminal's signals.
func (a *app) startBackground(c *cli.Context, session string, owner int) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find lockctl: %w", err)
	}
	args := []string{"keepalive", "--continued", "--pid", strconv.Itoa(owner)}
	for _, f := range a.commonFlags() {
		if name := f.Names()[0]; c.IsSet(name) {
			args = append(args, fmt.Sprintf("--%s=%v", name, c.Value(name)))
		}
	}
	cmd := exec.Command(program, append(args, "--", session)...)
	cmd.Env, cmd.Stderr = a.env, a.out.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("continue in the background: %w", err)
	}
	a.stopRenewer(c.Context, session)
	answer := struct {
		Session string `json:"session"`
		PID     int    `json:"pid"`
		Owner   int    `json:"owner"`
	}{session, cmd.Process.Pid, owner}
	t := &render.Table{Columns: []string{"SESSION", "PID", "KEPT FOR PID"}}
	t.Add(answer.Session, answer.PID, answer.Owner)
	return a.out.Print(answer, t)
}

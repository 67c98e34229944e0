package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
)

// "lock acquire --export" prints commands that start a renewer: a "keepalive --exported" in the background, which
// renews the lease while the shell lives. DESIGN.md has the reasons.

const (
	// exportTTL is the default of --ttl with --export.
	exportTTL = 2 * time.Minute
	// takeOverSignal tells a renewer that a "lockctl keepalive" has taken its place. Unlike TERM, it does not harm
	// a process that has got the pid since.
	takeOverSignal = syscall.SIGWINCH
	// maxTakeOverTime is how long that keepalive waits for the renewer to exit.
	maxTakeOverTime = 2 * time.Second
)

// isRenewed reports whether the acquire opens a session that a renewer keeps alive.
func isRenewed(c *cli.Context) bool {
	return c.Bool("export") && !c.Bool("persistent") && !c.IsSet("session")
}

// prepareExport returns LOCKD_EXPORTED_CLUSTER for printExports. It refuses a lease that the shell could not renew.
func (a *app) prepareExport(c *cli.Context) (variable string, err error) {
	cluster, err := a.clusterToInherit(c)
	if err != nil {
		return "", err
	}
	if variable, err = a.env.ExportVariable(cluster); err != nil || !isRenewed(c) {
		return variable, err
	}
	if _, err := lockenv.Env(a.env.With([]string{variable})).ClusterOfExport(); err != nil {
		return "", exit.Usagef("--export cannot renew the lease with credentials that are given as text: " +
			"name a file, or export LOCKD_CREDENTIALS")
	}
	return variable, nil
}

// printExports prints shell commands that set the variables of the locks, and start their renewer. Each ends
// with a semicolon, because an eval without quotes joins the lines.
func (a *app) printExports(c *cli.Context, got *api.LockAcquired, ask *api.LockAcquire, cluster string) error {
	var names []string
	var tokens []uint64
	var labels []api.Labels
	slots := make(map[string]int)
	for _, l := range got.Locks {
		labels = append(labels, *cmp.Or(l.Labels, new(api.Labels)))
		names, tokens = append(names, l.Ref), append(tokens, l.Token)
		if l.Slot != nil {
			slots[l.Ref] = int(*l.Slot)
		}
		advice.SayPrevious(a.out, l.Ref, l.Grant)
	}
	variables := append(lockenv.Variables(got.RunID, got.Session, names, tokens),
		a.env.LabelVariables(labels, ask.Where != nil)...)
	if ask.Limit > 0 {
		variables = append(variables, lockenv.SlotVariable(names, slots))
	}
	text := "unset " + lockenv.Session + ";\n"
	for _, v := range append(variables, cluster) {
		name, value, _ := strings.Cut(v, "=")
		text += fmt.Sprintf("export %s=%s;\n", name, render.ShellQuote(value))
	}
	renewal, err := a.renewalCommands(c, got.Session)
	if err != nil {
		return err
	}
	_, err = io.WriteString(a.out.Stdout, text+renewal)
	return err
}

// renewalCommands returns the shell commands that start the renewer of session, if it needs one.
func (a *app) renewalCommands(c *cli.Context, session string) (string, error) {
	if session != "" && session == a.env.Get(lockenv.Session) { // an earlier --export has seen to it
		return "", nil
	}
	if session == "" || !isRenewed(c) {
		return "unset " + lockenv.Renewer + " " + lockenv.Shell + ";\n", nil
	}
	program, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find lockctl: %w", err)
	}
	// The first line finds the pid of the shell that evaluates it. In a subshell, $$ is that of the main shell.
	const commands = `export %[1]s="$(exec /bin/sh -c 'echo $PPID')" %[2]s=;
%[2]s=$(%[3]s keepalive --exported --pid "$%[1]s")
`
	return fmt.Sprintf(commands, lockenv.Shell, lockenv.Renewer, render.ShellQuote(program)), nil
}

// checkNotInherited refuses the release of a lock that the caller has only inherited. It is probably the clean-up
// of a child script, and the exporting shell would work on without the lock.
func (a *app) checkNotInherited(r *request, run string, gives []api.LockGive) error {
	if r.IsSet("token") || r.IsSet("session") || run != a.env.Get(lockenv.Run) || !a.isExportedByAnotherShell() {
		return nil
	}
	if isPlain := len(r.args) == 0 && outcomeFlag(r.Context) == ""; !isPlain && a.isCalledBySubshell() {
		return nil
	}
	exported := strings.Split(a.env.Get(lockenv.Ref), "\n")
	for _, give := range gives {
		if slices.Contains(exported, locks.Clean(give.Ref)) {
			return exit.Usagef("%s: a shell around this one has exported %s, and releases it when it exits. "+
				`To release it here, add --session "$%s"`, r.Command.HelpName, render.Name(give.Ref), lockenv.Session)
		}
	}
	return nil
}

// isExportedByAnotherShell reports whether the caller has only inherited the exported lock from a shell that still
// runs. A shell may replace itself with its last command.
func (a *app) isExportedByAnotherShell() bool {
	pid, err := strconv.Atoi(a.env.Get(lockenv.Shell))
	if err != nil || pid == os.Getppid() || pid == os.Getpid() {
		return false
	}
	shell, err := os.FindProcess(pid)
	return err == nil && !run.HasEnded(shell)
}

// isCalledBySubshell reports whether lockctl's parent is a fork of the exporting shell, as in a pipeline. Linux shows
// the environment with which a program has started, and only a program that started after the export has its variables.
func (a *app) isCalledBySubshell() bool {
	initial, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", os.Getppid()))
	return err == nil && len(initial) > 0 &&
		lockenv.Env(strings.Split(string(initial), "\x00")).Get(lockenv.Shell) != a.env.Get(lockenv.Shell)
}

// startRenewer prints the pid of a new renewer, once that has renewed the lease.
func (a *app) startRenewer(c *cli.Context) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find lockctl: %w", err)
	}
	// The shell's other files may be pipes or locks, which the renewer must not keep open.
	files, _ := os.ReadDir("/dev/fd") // without it, only the shell knows them
	for _, file := range files {
		if fd, _ := strconv.Atoi(file.Name()); fd > unix.Stderr {
			syscall.CloseOnExec(fd)
		}
	}
	cmd := exec.Command(program, "keepalive", "--exported", "--continued", "--pid", strconv.Itoa(c.Int("pid")))
	cmd.Env, cmd.Stderr = a.env, a.out.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	ready, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start to renew the lease: %w", err)
	}
	if _, err := bufio.NewReader(ready).ReadByte(); err != nil {
		_ = cmd.Wait() // it has said why
		return exit.With(max(cmd.ProcessState.ExitCode(), exit.Refused),
			errors.New("nothing renews the exported lock, so the script must not rely on it"))
	}
	_, err = fmt.Fprintln(a.out.Stdout, cmd.Process.Pid)
	return err
}

// renew is the renewer. A signal that cancels the whole job also reaches it, but the shell may still be cleaning up.
// So it exits only after the shell, with the session, or when a keepalive takes over.
func (a *app) renew(c *cli.Context, keeper *run.Keeper, first *api.SessionKept, sent time.Time) error {
	ctx, stop := signal.NotifyContext(context.WithoutCancel(c.Context), takeOverSignal)
	defer stop()
	nowhere, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer nowhere.Close()
	// Closing the session may take minutes in an outage, and a CI step lasts as long as its stderr is open.
	keeper.AfterOwner = func() { _ = unix.Dup2(int(nowhere.Fd()), unix.Stderr) } // both files are open
	if _, err := fmt.Fprintln(a.out.Stdout); err != nil {
		return err
	}
	if err := keeper.Keep(ctx, first, sent); ctx.Err() == nil {
		return err
	}
	return nil
}

// stopRenewer stops the renewer of session, if it has one. Otherwise that would release the locks when the shell
// exits, although a keepalive keeps them for another process.
func (a *app) stopRenewer(ctx context.Context, session string) {
	pid, err := strconv.Atoi(a.env.Get(lockenv.Renewer))
	if err != nil || pid <= 1 || session != a.env.Get(lockenv.Session) {
		return
	}
	renewer, err := os.FindProcess(pid)
	if err != nil || renewer.Signal(takeOverSignal) != nil {
		return // an earlier keepalive has stopped it
	}
	ctx, cancel := context.WithTimeout(ctx, maxTakeOverTime)
	defer cancel()
	run.AwaitEnd(ctx, renewer)
}

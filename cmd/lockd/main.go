package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/cmd/lockd/internal/logwriter"
	"lockd/cmd/lockd/internal/service"
	"lockd/internal/buildinfo"
	"lockd/internal/clusterkey"
	"lockd/internal/secret"
)

// version is set by the linker in a release.
var version = buildinfo.Version

// Exit codes. Those above 1 come from sysexits.h.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 64
	exitLater  = 75
)

const usageHint = "Try: lockd --help"

func main() {
	relaxTimers()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the process at once
	// The node keeps running when the program that reads its log goes away.
	signal.Ignore(syscall.SIGPIPE)
	os.Exit(run(ctx, os.Args, os.Environ(), os.Stdout, os.Stderr))
}

// run is the whole command. It serves until ctx is cancelled and returns the exit code.
func run(ctx context.Context, args, env []string, stdout, stderr io.Writer) int {
	log := logwriter.New(stderr)
	defer log.Close()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // for good: SIGHUP must not kill a node that stops, either
	p := &program{
		env: env, stdin: os.Stdin, stdout: stdout, log: log, flushLog: log.Flush, logErr: log.Err,
		hangups: hangups, installation: config.DefaultInstallation(), service: service.Default(stdout),
	}
	p.path, _ = exec.LookPath(args[0]) // without one, the node cannot restart itself
	switch err := p.app().RunContext(ctx, args); {
	case err == nil, errors.Is(err, enroll.ErrOnlyPlan), errors.Is(err, enroll.ErrRunning):
		return exitOK
	case errors.Is(err, service.ErrNotRestarted):
		fmt.Fprintf(log, "lockd: %v\n", err)
		return exitLater
	case errors.Is(err, config.ErrUsage):
		fmt.Fprintf(log, "lockd: %s\n%s\n", withoutSecrets(err.Error(), args), usageHint)
		return exitUsage
	default:
		fmt.Fprintf(log, "lockd: %s\n", withoutSecrets(explainFailure(err), args))
		return exitFailed
	}
}

// withoutSecrets hides a join token among args. Only its checksum tells it from a name.
func withoutSecrets(text string, args []string) string {
	for _, arg := range args {
		if _, err := clusterkey.ParseToken(arg); err == nil {
			text = strings.ReplaceAll(text, arg, secret.Hide(arg))
		}
	}
	return text
}

// explainFailure does not blame the disk if this user may not use the data directory.
func explainFailure(err error) string {
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err.Error()
	}
	return strings.ReplaceAll(err.Error(), datadir.OpenRemedy,
		"this user has no access to it. For the installed service, run the command with sudo")
}

// program is one execution of lockd.
type program struct {
	// path is that of the program file, which an upgrade replaces.
	path        string
	env         []string
	stdin       io.Reader
	stdout, log io.Writer
	// flushLog writes the lines that log has not written yet.
	flushLog func()
	// logErr says why log loses lines.
	logErr  func() error
	hangups <-chan os.Signal

	installation config.Installation
	service      *service.Service
}

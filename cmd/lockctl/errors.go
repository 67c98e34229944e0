package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/client"
)

// The exit codes, on which scripts rely. A command that lockctl ran keeps its own.
const (
	exitOK         = 0
	exitRefused    = 1
	exitUsage      = 64
	exitNoQuorum   = 69
	exitOccupied   = 75
	exitDenied     = 77
	exitLost       = 79
	exitMaxHold    = 124
	exitFailed     = 125
	exitCannotExec = 126
	exitNotFound   = 127
	// exitSignal plus n is the exit code after signal n.
	exitSignal = 128
)

// exitCodes explains the exit codes in --help and in the documentation.
var exitCodes = []struct{ code, meaning string }{
	{"0", "done"},
	{"1", "refused: not held, a deadlock, a lower limit; for \"check\" a warning"},
	{"64", "wrong flags or arguments"},
	{"69", "no node answers, or the cluster has no quorum or is frozen"},
	{"75", "occupied, also after --wait; superseded; or taken out of the queue"},
	{"77", "access denied"},
	{"79", "the lock was lost while CMD ran"},
	{"124", "--max-hold was over"},
	{"125", "lockctl failed"},
	{"126", "CMD cannot be executed"},
	{"127", "CMD was not found"},
	{"128+n", "signal n ended CMD, or lockctl while it waited"},
}

func exitCodeList() string {
	var b strings.Builder
	for _, e := range exitCodes {
		fmt.Fprintf(&b, "  %-6s %s\n", e.code, e.meaning)
	}
	return strings.TrimRight(b.String(), "\n")
}

// exitError is an error with an exit code of its own. If err is nil, lockctl has
// already told the user.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

func usageError(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

// interrupted is the cause of a context that a signal has cancelled.
type interrupted struct{ signal syscall.Signal }

func (i interrupted) Error() string { return "interrupted by " + unix.SignalName(i.signal) }

// refusalExitCodes says which exit code stands for the API's error codes.
var refusalExitCodes = map[api.Code]int{
	api.CodeInvalidRequest:  exitUsage,
	api.CodeUnauthenticated: exitDenied,
	api.CodeForbidden:       exitDenied,
	api.CodeOccupied:        exitOccupied,
	api.CodeSuperseded:      exitOccupied,
	api.CodeNotHeld:         exitRefused,
	api.CodeDeadlock:        exitRefused,
	api.CodeAlreadyWaiting:  exitRefused,
	api.CodeLimitMismatch:   exitRefused,
	api.CodeStaleRequest:    exitRefused,
	api.CodeSeqReused:       exitRefused,
	api.CodeMembersRefused:  exitRefused,
	api.CodeUsersRefused:    exitRefused,
	api.CodeUpgradeRefused:  exitRefused,
	api.CodeUserNotFound:    exitRefused,
	api.CodeSessionNotFound: exitRefused,
	api.CodeNoLeader:        exitNoQuorum,
	api.CodeOutcomeUnknown:  exitNoQuorum,
	api.CodeShuttingDown:    exitNoQuorum,
	api.CodeFrozen:          exitNoQuorum,
	api.CodeOverloaded:      exitNoQuorum,
}

// exitCode returns the exit code for err, the outcome of something done with ctx.
func exitCode(ctx context.Context, err error) int {
	if err == nil {
		return exitOK
	}
	if own, ok := errors.AsType[*exitError](err); ok {
		return own.code
	}
	if i, ok := errors.AsType[interrupted](context.Cause(ctx)); ok {
		return exitSignal + int(i.signal)
	}
	// Such errors say what was wrong with each node, which no longer matters here.
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrOutcomeUnknown) {
		return exitNoQuorum
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		if code, known := refusalExitCodes[refused.Problem.Code]; known {
			return code
		}
		return exitFailed
	}
	switch {
	case errors.Is(err, client.ErrConfig):
		return exitUsage
	case errors.Is(err, client.ErrUnreachable):
		return exitNoQuorum
	}
	return exitFailed
}

// explain says what went wrong and what to do. It returns "" if there is nothing to say.
func explain(err error) string {
	own, isOwn := errors.AsType[*exitError](err)
	if err == nil || isOwn && own.err == nil {
		return ""
	}
	// Usage errors begin with the command. Each message begins with "lockctl: " anyway.
	text := strings.TrimLeft(strings.TrimPrefix(err.Error(), "lockctl"), ": ")
	switch {
	case isOwn && own.code == exitUsage:
		return text + "\nTry: lockctl --help"
	case errors.Is(err, client.ErrNoLeader): // a node has answered, so the addresses are right
		return text + "\nThe cluster has no leader. \"lockctl status\" shows which nodes are missing."
	case errors.Is(err, syscall.ECONNREFUSED):
		return text + "\nIs the cluster running? Does LOCKD_ADDR (or --addr) name its client URLs? cron, sudo and systemd do not pass it on, and it wins over the addresses in credentials. \"make cluster\" starts a local cluster, and \"sudo lockd init\" an installed one."
	}
	return text
}

// refusal turns the API's refusal into an error for people. With -o json it also
// prints the API's own error to stdout.
func (a *app) refusal(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || errors.As(err, new(*exitError)) {
		return err
	}
	code := exitCode(context.Background(), err)
	if code == exitNoQuorum {
		return err
	}
	if a.output == outputJSON && refused.Problem.Code != "" {
		if err := a.printJSON(&refused.Problem); err != nil {
			return err
		}
	}
	text := refusalText(&refused.Problem)
	if code == exitDenied && refused.Problem.User == "" {
		text = err.Error() // each node, or a proxy before it, may say something else
	}
	if explained, ok := errors.AsType[*explainedError](err); ok {
		text = explained.text
	}
	return &exitError{code, errors.New(text)}
}

// refusalText says what was refused and who is in the way.
func refusalText(p *api.Problem) string {
	// lockctl misspells no field. Version 0.1.0 has no code for an unknown one.
	field, _, found := strings.Cut(p.Detail, " is unknown; leave it out")
	if found && p.Code == api.CodeInvalidRequest {
		return string(p.Code) + ": the node is too old for the " + field + "; upgrade the cluster"
	}
	var reasons []string
	if p.Key != "" && p.Code == api.CodeOccupied {
		reasons = append(reasons, conflictText("key "+readableName(p.Key), p.Holders))
	}
	for _, c := range p.Conflicts {
		reasons = append(reasons, conflictText(readableName(c.Ref), c.Holders))
	}
	if len(p.Cycle) > 0 {
		reasons = append(reasons, "waiting would close a cycle: "+strings.Join(p.Cycle, " -> "))
	}
	if len(reasons) == 0 || p.Removed {
		reasons = []string{p.Detail}
	}
	return string(p.Code) + ": " + strings.Join(reasons, "; ")
}

// conflictText says who holds a name that was refused.
func conflictText(name string, holders []api.Hold) string {
	if len(holders) == 0 {
		return name + " has a queue, and others stand in it before you"
	}
	text := name + " is held by " + holdText(holders[0])
	if holders[0].RunID == "" {
		text = name + " is " + holdText(holders[0])
	}
	if more := len(holders) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

package exit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/client"
)

// The exit codes, on which scripts rely. A command that lockctl ran keeps its own.
const (
	OK         = 0
	Refused    = 1
	Usage      = 64
	NoQuorum   = 69
	Occupied   = 75
	Denied     = 77
	Lost       = 79
	MaxHold    = 124
	Failed     = 125
	CannotExec = 126
	NotFound   = 127
	// Signal plus n is the exit code after signal n.
	Signal = 128
)

// List returns the exit codes with their meanings, one in each line, for --help and the documentation.
func List() string {
	return `  0      done
  1      refused: not held, a deadlock, a lower limit; for "check" a warning
  64     wrong flags or arguments
  69     no node answers, or the cluster has no quorum, or is restored and not yet thawed;
         or it is overloaded, as when a node has no room for another session
  75     occupied, blocked or frozen, even after --wait; superseded; or taken out of the queue
  77     access denied
  79     the lock was lost while CMD ran, or a fence has seen a higher token
  124    --max-hold expired
  125    lockctl failed; for "run" also a refusal, since 1 may be CMD's
  126    CMD cannot be executed
  127    CMD was not found
  128+n  signal n ended CMD, or lockctl while it waited`
}

// Error is an error with an exit code of its own. If Err is nil, lockctl has
// already told the user.
type Error struct {
	Code int
	Err  error
}

func (e *Error) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// With gives err an exit code.
func With(code int, err error) error { return &Error{code, err} }

// Silent returns an error that has only an exit code, because there is nothing more to say.
func Silent(code int) error { return &Error{Code: code} }

// Usagef returns an error about wrong flags or arguments.
func Usagef(format string, args ...any) error { return With(Usage, fmt.Errorf(format, args...)) }

// Interrupted is the cause of a context that a signal has cancelled.
type Interrupted struct{ Signal syscall.Signal }

func (i Interrupted) Error() string { return "interrupted by " + unix.SignalName(i.Signal) }

// refusalExitCodes says which exit code stands for the API's error codes.
var refusalExitCodes = map[api.Code]int{
	api.CodeInvalidRequest:      Usage,
	api.CodeUnauthenticated:     Denied,
	api.CodeForbidden:           Denied,
	api.CodeOccupied:            Occupied,
	api.CodeSuperseded:          Occupied,
	api.CodeNotHeld:             Refused,
	api.CodeDeadlock:            Refused,
	api.CodeAlreadyWaiting:      Refused,
	api.CodeLimitMismatch:       Refused,
	api.CodeNoMatch:             Refused,
	api.CodeTooManyResources:    Refused,
	api.CodeTooManyBuildNumbers: Refused,
	api.CodeTooManyFreezes:      Refused,
	api.CodeSeveralFreezes:      Usage,
	api.CodeStaleRequest:        Refused,
	api.CodeSeqReused:           Refused,
	api.CodeMembersRefused:      Refused,
	api.CodeUsersRefused:        Refused,
	api.CodeUpgradeRefused:      Refused,
	api.CodeThawRefused:         Refused,
	api.CodeUserNotFound:        Refused,
	api.CodeSessionNotFound:     Refused,
	api.CodeNoLeader:            NoQuorum,
	api.CodeOutcomeUnknown:      NoQuorum,
	api.CodeShuttingDown:        NoQuorum,
	api.CodeFrozen:              NoQuorum,
	api.CodeOverloaded:          NoQuorum,
}

// OfRefusal returns the exit code for an error code of the API.
func OfRefusal(code api.Code) int { return cmp.Or(refusalExitCodes[code], Failed) }

// Code returns the exit code for err, the outcome of something done with ctx.
func Code(ctx context.Context, err error) int {
	if err == nil {
		return OK
	}
	if own, ok := errors.AsType[*Error](err); ok {
		return own.Code
	}
	if i, ok := errors.AsType[Interrupted](context.Cause(ctx)); ok {
		return Signal + int(i.Signal)
	}
	// Such errors say what was wrong with each node, which no longer matters here.
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrOutcomeUnknown) {
		return NoQuorum
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return OfRefusal(refused.Problem.Code)
	}
	switch {
	case errors.Is(err, client.ErrConfig):
		return Usage
	case errors.Is(err, client.ErrUnreachable):
		return NoQuorum
	}
	return Failed
}

// Interruptible returns a context that a signal cancels, with an Interrupted as the
// cause. Signals that lockctl was started to ignore (nohup) do not.
func Interruptible(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	go func() {
		select {
		case s := <-signals:
			cancel(Interrupted{s.(syscall.Signal)})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}

// ByInterrupt ends this process with SIGINT. A shell goes on with its script after Ctrl-C if the command only exits
// with 130. It returns in process 1, which the kernel does not let die like that.
func ByInterrupt() {
	if os.Getpid() != 1 {
		signal.Reset(syscall.SIGINT)
		_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
		time.Sleep(time.Second) // another thread may take the signal
	}
}

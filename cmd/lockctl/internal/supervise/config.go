package supervise

import (
	"syscall"
	"time"
)

// Config says what to run and when it must stop.
type Config struct {
	// Path is the program, Args its arguments with the program's name in front.
	Path      string
	Args, Env []string
	Policy
	// TimeLeft returns how long the job may still run before it must get SIGKILL. If it is nil, the job
	// has no deadline.
	TimeLeft func() time.Duration
	// Will replaces that of SetWill when the command starts.
	Will []byte
	// Caller must still be there when the command starts. It may be nil.
	Caller *Caller
	// Say tells the user what is killed, what goes on and what the job waits for.
	Say func(format string, args ...any)
	// Holds is what keeps the next job waiting, such as "the lock", for those messages.
	Holds string
	// Verbose also says what a successful job waits for with WaitAll.
	Verbose bool
}

// Policy says when a job is over, and how it is stopped.
type Policy struct {
	// StopSignal asks a process to stop. SIGKILL follows KillAfter later.
	StopSignal syscall.Signal
	KillAfter  time.Duration
	// Mixed has signals go to the command alone, which must pass them on. Its children get StopSignal when it
	// has exited.
	Mixed bool
	// WaitAll lets the job last until its last process has exited, even a daemon, and even after a failure.
	WaitAll bool
}

// Outcome says how a job came to its end.
type Outcome struct {
	// Status is the command's, or that of a signal which cut the job short afterwards.
	Status syscall.WaitStatus
	// EndedAt is when the last process other than a daemon exited, in terms of uptime.
	EndedAt time.Duration
	// Cancelled says that the job got TERM, INT, QUIT or a hang-up. It may have exited with 0 before its work was done.
	Cancelled bool
	// Killed says that SIGKILL was needed.
	Killed bool
	// Overdue says that it was sent at the last deadline that the supervisor knew. TimeLeft may have grown
	// since, while this process was paused or too slow to pass that on.
	Overdue bool
}

// ExitCode returns the command's own exit code, or 128+n if signal n killed it.
func (o Outcome) ExitCode() int {
	if o.Status.Signaled() {
		return 128 + int(o.Status.Signal())
	}
	return o.Status.ExitStatus()
}

// SinceEnd returns how long ago the job was over. That may have been while this process was paused.
func (o Outcome) SinceEnd() time.Duration { return uptime() - o.EndedAt }

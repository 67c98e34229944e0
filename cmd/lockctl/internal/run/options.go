package run

import (
	"context"
	"io"
	"path/filepath"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/joblease"
)

// Options say what to lock and what to run. Most are the flags of the same names. The caller checks
// that they do not contradict each other.
type Options struct {
	Kind  locks.Kind
	Names []string
	// Want has the mode and the scope of the references.
	Want api.LockWant
	// Limit and AnyOf are --limit and --any, or zero.
	Limit, AnyOf uint32
	// NameOptions say what to lock, and as which run. JobOptions are the other options of the acquire, except for
	// the wait.
	NameOptions, JobOptions []client.Option
	Command                 []string
	supervise.Policy

	RunID, Reason, Flock, StatusFile                           string
	Wait, TTL, Timeout, MaxHold                                time.Duration
	WaitForever, Inside, ContinueWhenLost, Verbose, WithParent bool
	ExitCodeIfOccupied                                         int
	// HasOwnTimeout says that the user has chosen Timeout.
	HasOwnTimeout bool
	// Where is nil unless NameOptions select resources below the one name, with these conditions.
	Where []string
	// IsHotfix says that NameOptions contain --through.
	IsHotfix bool
	// BlocksAfterFailure says that JobOptions contain --min-hold without --until-success.
	BlocksAfterFailure bool
	// KeepOnFailure is also among JobOptions. KeepOn is empty if every failure counts for it.
	KeepOnFailure time.Duration
	KeepOn        []int
}

// Host is what Execute needs from the program around it. All fields are required, except for Stdin.
type Host struct {
	// CMD inherits Env, and those of Stdin, Out.Stdout and Out.Stderr that are files.
	Stdin io.Reader
	Out   *render.Printer
	Env   lockenv.Env
	// Connect returns a client whose configuration change has adapted, and its cluster. Execute closes the client.
	Connect func(change func(*client.Config)) (*client.Client, lockenv.Cluster, error)
	// WithTimeout bounds a command to the cluster that may stand in the queue for wait.
	WithTimeout func(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc)
	// AfterRelease is for work that no waiter should pay for. It is called only if the lock was granted.
	AfterRelease func(context.Context, *client.Client)
}

// program names CMD for other users.
func (o *Options) program() string {
	name := filepath.Base(o.Command[0])
	if name == "lockctl" && len(o.Command) > 1 && o.Command[1] == "ssh" {
		return "ssh"
	}
	return name
}

// killAfterLoss is KillAfter for a job that has lost its lock.
func (o *Options) killAfterLoss() time.Duration { return joblease.KillAfterLoss(o.TTL, o.KillAfter) }

// margin is how long before the end of the lease the job is stopped.
func (o *Options) margin() time.Duration { return joblease.Margin(o.TTL, o.KillAfter) }

// hasSlots reports whether CMD gets LOCKD_SLOT.
func (o *Options) hasSlots() bool { return o.Kind == locks.Key || o.Limit > 0 }

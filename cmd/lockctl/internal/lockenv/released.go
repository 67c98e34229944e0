package lockenv

import (
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
)

// A daemon such as tmux outlives the job that has started it, and passes that job's variables on to unrelated ones.

// lossLookupTime bounds the reads that tell a lost lock from a released one.
const lossLookupTime = 2 * time.Second

// A holder identifies the lockctl that holds a lock or a fence for its command.
type holder struct {
	PID int `json:"pid"`
	// Place is the host and the pid namespace in which PID is valid.
	Place string `json:"place"`
}

func thisProcess() holder {
	host, _ := os.Hostname()
	namespace, _ := os.Readlink("/proc/self/ns/pid") // only Linux has it
	return holder{PID: os.Getpid(), Place: host + " " + namespace}
}

// hasExited returns false if this process cannot tell, as in a container.
func (h holder) hasExited() bool {
	return h.PID > 0 && h.Place == thisProcess().Place && errors.Is(syscall.Kill(h.PID, 0), syscall.ESRCH)
}

// withoutReleased drops the locks whose lockctl has exited. It keeps those that the cluster shows as still held or as
// lost: their job did not end properly, so the next holder must be able to stop what is left of it.
func withoutReleased(ctx context.Context, all []Lock, connect func() (*client.Client, error)) []Lock {
	ctx, cancel := context.WithTimeout(ctx, lossLookupTime)
	defer cancel()
	return slices.DeleteFunc(all, func(l Lock) bool {
		if !l.Holder.hasExited() {
			return false
		}
		cluster, err := connect()
		if err != nil {
			return true // the target of a deploy needs no credentials
		}
		return !l.isHeldOrLost(ctx, cluster, locks.Reference) && !l.isHeldOrLost(ctx, cluster, locks.Key)
	})
}

func (l Lock) isHeldOrLost(ctx context.Context, cluster *client.Client, k locks.Kind) bool {
	isOwn := func(h api.Hold) bool { return h.Token == l.Token && h.Session != "" }
	if state, err := k.Get(ctx, cluster, l.Name); err == nil && slices.ContainsFunc(state.CoveringHolds(), isOwn) {
		return true
	}
	ending, _ := k.Ending(ctx, cluster, l.Name, l.Token)
	return ending.End == api.Expired || ending.End == api.WasBroken
}

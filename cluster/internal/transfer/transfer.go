package transfer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/progress"
	"lockd/cluster/internal/replica"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// Transferer gives up the leadership of one term. Any goroutine may call its methods.
type Transferer struct {
	env      *env.Env
	replica  *replica.Replica
	progress *progress.Tracker
	// leading is done when the term is over.
	leading context.Context
}

// New returns the Transferer of a term, which lasts until leading is done.
func New(leading context.Context, e *env.Env, r *replica.Replica, p *progress.Tracker) *Transferer {
	return &Transferer{env: e, replica: r, progress: p, leading: leading}
}

func (t *Transferer) isLost() bool { return t.leading.Err() != nil }

// To transfers leadership to the voter to, or to the most up-to-date one if to is empty. It returns nil
// when this node has stepped down, and otherwise an ErrTransferFailed. Commands wait meanwhile.
func (t *Transferer) To(ctx context.Context, to raft.ServerID) error {
	if to == t.env.ID {
		return nil
	}
	to, err := t.transferee(to)
	if err != nil {
		return err
	}
	// A transfer that fails must not hold up commands and expiries for long.
	soon, cancel := context.WithTimeout(ctx, 2*t.env.Timing.Stall+3*t.replica.Transport.AppendTime(to))
	defer cancel()
	if err := t.replica.LockLogUntil(soon); err != nil {
		return fmt.Errorf("%w: the leader is busy: %w", env.ErrTransferFailed, err)
	}
	// After the ping, raft's last index includes the last entry that it was handed.
	err = t.replica.Transport.Ping(soon)
	log := t.replica.Raft
	for err == nil && !t.isLost() && min(t.progress.Of(to).Matched, log.CommitIndex()) < log.LastIndex() {
		select {
		case <-time.After(t.env.Timing.RetryPause / 10):
		case <-soon.Done():
			err = soon.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %s does not have the last entry yet: %w", env.ErrTransferFailed,
			memberid.Display(string(to)), err)
	}
	return t.resignTo(ctx, to)
}

// resignTo has a voter stand for election at once, and waits until this node has stepped down.
func (t *Transferer) resignTo(ctx context.Context, to raft.ServerID) error {
	if t.isLost() {
		return nil
	}
	transport := t.replica.Transport
	transport.HandingOver()
	err := transport.TimeoutNow(to, raft.ServerAddress(to), &raft.TimeoutNowRequest{RPCHeader: transport.Header()},
		new(raft.TimeoutNowResponse))
	if err == nil {
		select {
		case <-t.leading.Done():
			return nil
		case <-time.After(t.env.Timing.Election):
			err = env.ErrNoAnswer
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return fmt.Errorf("%w: %s has not stood for election: %w", env.ErrTransferFailed,
		memberid.Display(string(to)), err)
}

// transferee returns wanted if it may become the leader. If wanted is empty, it returns the voter that
// has most of the log.
func (t *Transferer) transferee(wanted raft.ServerID) (raft.ServerID, error) {
	voters := slices.DeleteFunc(t.replica.Voters(), func(id raft.ServerID) bool { return id == t.env.ID })
	name := memberid.Display(string(wanted))
	if wanted != "" && !slices.Contains(voters, wanted) {
		return "", fmt.Errorf("%w: %s has no vote", env.ErrTransferFailed, name)
	}
	voters = slices.DeleteFunc(voters, func(id raft.ServerID) bool {
		return !t.progress.Follows(id) || wanted != "" && id != wanted
	})
	switch {
	case len(voters) == 0 && wanted != "":
		return "", fmt.Errorf("%w: %s does not answer, or has not caught up", env.ErrTransferFailed, name)
	case len(voters) == 0:
		return "", fmt.Errorf("%w: no other voter has caught up", env.ErrTransferFailed)
	}
	return slices.MaxFunc(voters, func(a, b raft.ServerID) int {
		x, y := t.progress.Of(a), t.progress.Of(b)
		return cmp.Or(cmp.Compare(x.Matched, y.Matched), x.Heard.Compare(y.Heard))
	}), nil
}

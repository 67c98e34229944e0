package leader

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/internal/chans"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// This file replaces raft's transfer of leadership, which takes any member, and can leave the leader
// refusing commands for good (hashicorp/raft#696).

// TransferOnRequest transfers leadership because a client asked for it, maybe again and again. Each
// leader first serves for a while, so that commands get through and timers expire.
func (t *Term) TransferOnRequest(ctx context.Context, to raft.ServerID) error {
	select {
	case <-t.mayTransfer:
		return t.transferTo(ctx, to)
	case <-t.leading.Done():
		return env.ErrLeadershipLost
	case <-ctx.Done():
		return fmt.Errorf("%w: this leader has just begun: %w", env.ErrTransferFailed, ctx.Err())
	}
}

func (t *Term) isLost() bool { return t.leading.Err() != nil }

// transferTo transfers leadership to the voter to, or to the first to catch up if to is empty. It
// returns nil when this node has stepped down, and otherwise an ErrTransferFailed. Commands wait meanwhile.
func (t *Term) transferTo(ctx context.Context, to raft.ServerID) error {
	if to == t.env.ID {
		return nil
	}
	voters, err := t.transferees(to)
	if err != nil {
		return err
	}
	to = slices.MinFunc(voters, func(a, b raft.ServerID) int {
		return cmp.Compare(t.replica.AppendTime(a), t.replica.AppendTime(b))
	})
	// A transfer that fails must not hold up commands and expiries for long.
	soon, cancel := context.WithTimeout(ctx, 2*t.env.Timing.Stall+3*t.replica.AppendTime(to))
	defer cancel()
	if err := t.replica.LockLogUntil(soon); err != nil {
		return fmt.Errorf("%w: the leader is busy: %w", env.ErrTransferFailed, err)
	}
	if err = t.replica.Ping(soon); err == nil {
		t.replica.AppendEmpty()
		err = t.replica.Ping(soon) // after it, raft's last index includes that entry
	}
	for err == nil && !t.isLost() {
		if i := slices.IndexFunc(voters, t.hasWholeLog); i >= 0 {
			to = voters[i]
			break
		}
		if !chans.Sleep(soon, t.env.Timing.RetryPause/10) {
			err = soon.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %s does not have the last entry yet: %w", env.ErrTransferFailed,
			memberid.Display(string(to)), err)
	}
	return t.resignTo(ctx, to)
}

func (t *Term) hasWholeLog(id raft.ServerID) bool { return t.replica.EndsBy(t.progress.of(id).Matched) }

// resignTo has a voter stand for election at once, and waits until this node has stepped down.
func (t *Term) resignTo(ctx context.Context, to raft.ServerID) error {
	if t.isLost() {
		return nil
	}
	err := t.replica.AskToStand(to)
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
	return fmt.Errorf("%w: %s has not started an election: %w", env.ErrTransferFailed,
		memberid.Display(string(to)), err)
}

// transferees returns wanted if it may become the leader. If wanted is empty, it returns all that may.
func (t *Term) transferees(wanted raft.ServerID) ([]raft.ServerID, error) {
	voters := slices.DeleteFunc(t.replica.Voters(), func(id raft.ServerID) bool { return id == t.env.ID })
	name := memberid.Display(string(wanted))
	if wanted != "" && !slices.Contains(voters, wanted) {
		return nil, fmt.Errorf("%w: %s has no vote", env.ErrTransferFailed, name)
	}
	voters = slices.DeleteFunc(voters, func(id raft.ServerID) bool {
		return !t.progress.works(id) || wanted != "" && id != wanted
	})
	switch {
	case len(voters) == 0 && wanted != "":
		return nil, fmt.Errorf("%w: %s does not answer, or has not caught up", env.ErrTransferFailed, name)
	case len(voters) == 0:
		return nil, fmt.Errorf("%w: no other voter has caught up", env.ErrTransferFailed)
	}
	return voters, nil
}

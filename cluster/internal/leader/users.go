package leader

import (
	"fmt"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
)

// ChangeUsers commits a command for the registry of users.
func (t *Term) ChangeUsers(cmd *access.Command) (access.Result, error) {
	if err := replica.CheckLevel(cmd, t.replica.Counters().Level()); err != nil {
		return access.Result{}, err
	}
	encoded := fsm.AppendAccessCommand(nil, cmd)
	if len(encoded) > batcher.MaxBytes || cmd.Caller.Validate() != nil {
		return access.Result{}, fmt.Errorf("%w: it is too long, or its caller is malformed", env.ErrInvalid)
	}
	applied, err := t.replica.Commit(&fsm.Batch{Access: encoded})
	if err != nil {
		return access.Result{}, err
	}
	return *applied.Access, nil
}

// watchTokens has each API token expire in time, until the term is over.
func (t *Term) watchTokens() {
	for {
		changed := t.replica.UsersChanged()
		var due <-chan time.Time
		switch next, err := t.expireTokens(); {
		case err != nil:
			due = time.After(t.env.Timing.RetryPause)
		case next != 0:
			left := min(next-t.env.ClusterClock.Wall(), gate.Wall(tokenCheck.Milliseconds()))
			due = time.After(time.Duration(left) * time.Millisecond)
		}
		select {
		case <-changed:
		case <-due:
		case <-t.leading.Done():
			return
		}
	}
}

// expireTokens commits the expiries that are due. It returns the time of the next one, or 0.
func (t *Term) expireTokens() (next gate.Wall, err error) {
	now := t.env.ClusterClock.Wall()
	var due []access.Token
	for _, e := range t.replica.Users().Expiries(now) {
		if e.IsDone {
			continue
		}
		if e.At > now || len(due) == access.MaxTokens {
			next = e.At
			break
		}
		due = append(due, e.Token)
	}
	if len(due) > 0 {
		root := gate.Caller{User: access.Root}
		_, err = t.ChangeUsers(&access.Command{Caller: root, Op: &access.ExpireTokens{Tokens: due}})
	}
	return next, err
}

package replica

import (
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/internal/applyguard"

	"github.com/hashicorp/raft"
)

// loggedUsers is the registry of users after the changes that a starting node finds in its log. The node
// applies them only when a leader says that they are committed, and would until then accept the API tokens
// of its last snapshot.
type loggedUsers struct {
	registry *access.Registry
	// index and term are those of the last change.
	index, term uint64
}

func (l *loggedUsers) apply(cmd *access.Command, entry *raft.Log, at access.Moment) {
	if changed, result := l.registry.Apply(cmd, at); result.Code == access.Accepted {
		*l = loggedUsers{changed, entry.Index, entry.Term}
	}
}

// Users returns the registry of users, as far as this node knows it. It does not block.
func (r *Replica) Users() *access.Registry {
	if logged := r.loggedUsers.Load(); logged != nil {
		return logged.registry
	}
	return r.fsm.Users()
}

// UsersChanged returns a channel that is closed when Users may return something else.
func (r *Replica) UsersChanged() <-chan struct{} { return r.usersChanged.Changed() }

// readLoggedUsers looks through the entries after the snapshot, before the first message of another node.
func (r *Replica) readLoggedUsers() {
	view, restored := r.fsm.View()
	logged := loggedUsers{registry: access.Of(view)}
	var entry raft.Log
	for index := restored + 1; index <= r.replayed; index++ {
		// An entry that cannot be read is reported when it is to be applied.
		if r.log.GetLog(index, &entry) != nil || entry.Type != raft.LogCommand {
			continue
		}
		if batch, err := fsm.DecodeBatch(entry.Data); err == nil && len(batch.Access) > 0 {
			cmd, err := fsm.DecodeAccessCommand(batch.Access)
			if err != nil {
				continue
			}
			// The level may be later than the entry's. That can only date a token that has no date.
			at := access.Moment{Now: batch.Time, Level: r.Level()}
			caught := applyguard.Catch(func() { logged.apply(cmd, &entry, at) })
			if caught != nil {
				break // the node halts at this entry, if it is committed
			}
		}
	}
	if logged.index > 0 {
		r.loggedUsers.Store(&logged)
		r.noteUsers(r.fsm.Applied(), 0, false) // a cluster of one may have elected itself already
	}
}

// noteUsers is told that the table has reached an entry, which may have changed the users. An entry of a
// later term shows that the rest of the logged changes was never committed.
func (r *Replica) noteUsers(index, term uint64, changed bool) {
	if logged := r.loggedUsers.Load(); logged != nil && (index >= logged.index || term > logged.term) {
		r.loggedUsers.Store(nil)
		changed = true
	}
	if changed {
		r.usersChanged.Notify()
	}
}

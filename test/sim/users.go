package sim

import (
	"encoding/binary"

	"lockd/fsm/access"
	"lockd/gate"
)

// Some clients are those of one user, whose API token is rotated. The others have no token.

const (
	userName           = "ci"
	userID   gate.User = userName + "#1"
)

var root = gate.Caller{User: access.Root}

// setUp proposes what a new cluster needs before its first client. Repeating it changes nothing.
func (l *leaderState) setUp() {
	view := l.node.view()
	if view.Counters().Level() < gate.MaxLevel {
		l.propose(ownProposal(&gate.RaiseLevel{Level: gate.MaxLevel}))
	}
	if access.Of(view).ByName(userName) == nil {
		l.changeUsers(&access.AddUser{Name: userName, Token: access.Hash{1}, Rules: access.Open().RulesOf(access.Root)})
	}
}

// changeUsers adds an operation on the registry of users to the next entry, unless that has one.
func (l *leaderState) changeUsers(op access.Op) {
	if l.access == nil {
		l.access = &access.Command{Caller: root, Op: op}
	}
	l.flush()
}

// rotateToken rotates the user's API token a few times, so that a request may wait through several rotations.
func (w *world) rotateToken(r *rng, times int) {
	if l := w.randomLeader(r).leading; l != nil && l.ready && !l.node.paused() {
		op := &access.RotateToken{Name: userName, Now: r.chance(200)}
		binary.BigEndian.PutUint64(op.Token[8:], r.uint64())
		w.logFault("%s rotates the API token", l.node.name)
		l.changeUsers(op)
	}
	if times > 1 && !w.healed {
		w.schedule(nil, r.between(0, 2*pollTimeout), func() { w.rotateToken(r, times-1) })
	}
}

// caller returns who calls with the user's newest API token.
func (w *world) caller(user gate.User) gate.Caller {
	if user == gate.Nobody {
		return gate.Caller{}
	}
	return gate.Caller{User: user, Serial: w.checker.newestSerial}
}

// usersChanged notes which API tokens are valid from now on.
func (k *checker) usersChanged(op access.Op) {
	if op, ok := op.(*access.RotateToken); ok {
		k.oldestSerial = k.newestSerial
		if k.newestSerial++; op.Now {
			k.oldestSerial = k.newestSerial
		}
		k.w.stats.Rotations++
	}
}

// isRevoked reports whether all API tokens with which the request was sent are revoked.
func (k *checker) isRevoked(x *request) bool { return x.user == userID && x.serial < k.oldestSerial }

// checkTokens checks that a request ends for its API token if, and only if, the newest of its copies
// has a revoked one (rule 16).
func (k *checker) checkTokens(o *gate.Outcome) {
	for i := range o.EndedRequests {
		code, x := o.EndedRequests[i].Result.Code, k.request(o.EndedRequests[i].Request)
		switch {
		case x == nil:
		case code == gate.Unauthenticated && !k.isRevoked(x):
			k.w.fail("users", "request %d of %s ends, but was repeated with the valid token %d", x.number, x.run, x.serial)
		case code == gate.Acquired && k.isRevoked(x):
			k.w.fail("users", "request %d of %s is granted with the revoked token %d", x.number, x.run, x.serial)
		}
	}
}

// copyApplied notes the API token and the session of a command that has joined its run's request.
func (k *checker) copyApplied(cmd *gate.Command, o *gate.Outcome) {
	number := o.Result.Request
	if o.Result.Code == gate.Acquired && len(o.EndedRequests) > 0 && o.EndedRequests[0].Result.Run == o.Result.Run {
		number = o.EndedRequests[0].Request
		if !isGranted(o, number) { // a task has ended it
			return
		}
	} else if o.Result.Code != gate.Queued {
		return
	}
	if x := k.request(number); x != nil {
		x.serial, x.session = max(x.serial, cmd.Caller.Serial), o.Result.Session.Number
	}
}

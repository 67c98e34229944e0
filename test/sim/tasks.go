package sim

import (
	"fmt"
	"slices"

	"lockd/gate"
)

// The table ends a large session in parts, and leaves a task for the rest. This file makes such
// sessions, sends commands that meet their remaining holds, and checks the tasks.

// ballastAcquires is the number of acquires that make a session too large to end in one entry.
const ballastAcquires = gate.MaxSteps/gate.MaxWants + 1

// takeBallast fills the client's new session with holds that are in the way of no run. They are mostly
// its oldest, so they end first.
func (x *worker) takeBallast() {
	id := x.session().id
	for part := range ballastAcquires {
		op := &gate.Acquire{Run: fmt.Sprint("ballast-", id.Number)}
		for i := range gate.MaxWants {
			name := gate.Name{Kind: gate.Reference, Text: fmt.Sprintf("ballast-%d-%02d", part, i)}
			op.Wants = append(op.Wants, gate.Want{Name: name, Mode: gate.Shared})
		}
		x.newCall(&gate.Command{Session: id, Op: op}, func(*gate.Result, *attempt) {}).sendCopy()
	}
}

// meetExpiry proposes commands about the holds of sessions whose expiry was just proposed. Clients would
// rarely hit the few entries in which these holds are ended.
func (l *leaderState) meetExpiry(sessions []uint64) {
	w, r := l.node.w, &l.node.rng
	for _, h := range w.checker.holds {
		if !slices.Contains(sessions, h.session) || w.checker.sessions[h.session].private || !r.chance(w.params.meetExpiry) {
			continue
		}
		if h.want.Name.Kind == gate.Reference && !slices.Contains(w.params.refs, h.want.Name) {
			continue // ballast
		}
		var op gate.Op
		switch r.n(5) {
		case 0:
			op = &gate.Release{Run: h.run, Gives: []gate.Give{{Name: h.want.Name, Token: h.token}}}
		case 1:
			op = &gate.Downgrade{Run: h.run, Name: h.want.Name, Token: h.token, Mode: gate.Shared}
		case 2:
			op = &gate.ReleaseRun{Run: h.run}
		case 3:
			wants := []gate.Want{{Name: w.params.refs[r.n(len(w.params.refs))], Scope: gate.Scope(r.n(2))}}
			op = &gate.Acquire{Run: h.run, Wants: wants, TTL: gate.MinTTL, Nonce: r.uint64()}
		case 4:
			op = &gate.Break{Name: h.want.Name, Token: h.token, Reason: "test"}
		}
		l.propose(newProposal(&gate.Command{Caller: w.caller(h.user), Op: op}))
	}
}

// hasExpired reports whether a session has expired. It may still have holds and requests.
func (k *checker) hasExpired(session uint64) bool { return k.expired[session] != nil }

// isOfTask reports whether a task can cause the event. Tasks end what expired sessions had, end requests
// whose API token is revoked, and grant requests. A private session closes with its request.
func (k *checker) isOfTask(o *gate.Outcome, ev *gate.Event) bool {
	switch ev.Kind {
	case gate.EventExpired, gate.EventSessionEnded:
		return k.hasExpired(ev.Session.Number)
	case gate.EventLeft:
		x := k.request(ev.Request)
		return x != nil && (k.hasExpired(x.session) || k.isRevoked(x) || isGranted(o, x.number))
	case gate.EventAcquired, gate.EventMoved:
		return ev.Details != nil && ev.Details.Kept || // the end before it counts
			slices.ContainsFunc(o.EndedRequests, func(e gate.EndedRequest) bool { return e.Request == ev.Request })
	case gate.EventSessionClosed:
		return len(o.EndedRequests) > 0 && k.sessions[ev.Session.Number].private
	}
	return false
}

// endsLeftOver reports whether the event ends a hold of a session that an earlier command has expired.
func (k *checker) endsLeftOver(cmd *gate.Command, ev *gate.Event) bool {
	op, _ := cmd.Op.(*gate.Expire)
	return ev.Kind == gate.EventExpired && (op == nil || !slices.Contains(op.Sessions, ev.Session.Number))
}

// awaitsTask reports whether a task is going to look at the request.
func (k *checker) awaitsTask(x *request) bool {
	return slices.ContainsFunc(k.tasks, func(t *gate.Task) bool {
		if t.Recheck != 0 {
			return t.Recheck <= x.number
		}
		return t.Session.Number == x.session || slices.ContainsFunc(k.poolOf(x), func(w gate.Want) bool {
			return w.Name == t.Queue.Name || t.Queue.Tree && isAbove(t.Queue.Name, w.Name)
		})
	})
}

// checkTasks checks that a task is left for each session that has expired and is not ended yet.
func (k *checker) checkTasks() {
	for _, number := range k.ending {
		if !slices.ContainsFunc(k.tasks, func(t *gate.Task) bool { return t.Session.Number == number }) {
			k.w.fail("session", "session %d has expired, but no task ends it", number)
		}
	}
	if len(k.tasks) > 0 {
		k.w.stats.EntriesWithTasks++
	}
}

package gate_test

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"lockd/gate"
)

// model is the lock table written a second time, straight from the rules of
// docs/RULES.md: lists, scans, and everything worked out anew after each
// command. It is what gate.Table is compared with, so it keeps no index, caches
// nothing and shares no code with the table beyond the types.
type model struct {
	counters gate.Counters
	holds    []gate.Hold                 // in token order
	requests []gate.Request              // in queue order
	deferred []gate.Request              // in number order
	sessions []gate.Session              // in number order
	removed  []gate.Request              // whose callers are still to be told
	replies  map[uint64]*replies         // by session
	endings  map[gate.Name][]gate.Ending // in log order
	// resources are the labels of each reference.
	resources map[string]gate.Labels
	freezes   []gate.FreezeRecord // by reference and id
	tracks    map[gate.Name]gate.TrackRecord
	builds    map[gate.Name]uint64
	spans     []gate.Span
	// damage is the bad ending of a writer, until another writer has finished (rule 34).
	damage map[gate.Name]gate.Ending
	// downgraded are the tokens of holds that were writers while their name had damage.
	downgraded map[uint64]bool
	// toKeep has the tokens of the broken holds that are to be kept, and says whether their jobs have let go.
	toKeep map[uint64]bool
	// lateCycles has isCycle as it was when the waiting request with that number was refused as a deadlock.
	lateCycles map[uint64]func([]string) bool

	// Of the command being applied:
	now  gate.Wall
	from origin
	out  gate.Outcome
	// Of the hold that is about to end: the session that has lost it, its failure, and what is kept of it.
	loser   gate.Session
	failure string
	keep    *gate.Keep
	verdict gate.Verdict
	// unfinished says that it ends as released, but does not finish (rule 34).
	unfinished bool
}

// replies is what one session remembers for rule 12.
type replies struct {
	acked uint64
	done  map[uint64]bool
	kept  map[uint64]*kept
}

// kept is one numbered command and what became of it: a result, or a request
// that it still waits for.
type kept struct {
	op      gate.Op
	request uint64
	result  *gate.Result
}

func newModel() *model {
	return &model{
		replies: map[uint64]*replies{}, endings: map[gate.Name][]gate.Ending{}, resources: map[string]gate.Labels{},
		tracks: map[gate.Name]gate.TrackRecord{}, builds: map[gate.Name]uint64{},
		damage: map[gate.Name]gate.Ending{}, downgraded: map[uint64]bool{}, toKeep: map[uint64]bool{},
		lateCycles: map[uint64]func([]string) bool{},
	}
}

// Apply does what gate.Table's Apply promises.
func (m *model) Apply(cmd *gate.Command, now gate.Wall) gate.Outcome {
	m.now, m.out = now, gate.Outcome{}
	m.from = m.senderOf(cmd.Session, cmd.ClientID)
	result := m.once(cmd)
	m.settle()
	m.out.Result = result
	return m.out
}

// once applies a command unless it was applied before (rule 12).
func (m *model) once(cmd *gate.Command) gate.Result {
	if cmd.Session.IsZero() {
		return m.perform(cmd)
	}
	if m.session(cmd.Session) == nil && !m.openReserved(cmd) {
		return gate.Result{Code: gate.SessionNotFound, Session: cmd.Session}
	}
	if !numbered(cmd.Op) {
		return m.perform(cmd)
	}
	b := m.repliesOf(cmd.Session.Number)
	if !b.see(cmd.Acked, cmd.Done) {
		return gate.Result{Code: gate.Overloaded, Session: cmd.Session}
	}
	if cmd.Seq == 0 {
		return m.perform(cmd)
	}
	if b.seen(cmd.Seq) {
		return gate.Result{Code: gate.StaleRequest, Session: cmd.Session}
	}
	if k := b.kept[cmd.Seq]; k != nil {
		return m.repeat(k, cmd)
	}
	if b.finished() >= gate.MaxAnswers {
		return gate.Result{Code: gate.Overloaded, Session: cmd.Session}
	}
	result := m.perform(cmd)
	switch result.Code {
	case gate.Overloaded, gate.SessionNotFound:
	case gate.Queued:
		b.kept[cmd.Seq] = &kept{op: body(cmd.Op), request: result.Request}
	default:
		b.kept[cmd.Seq] = &kept{op: body(cmd.Op), result: &result}
	}
	return result
}

// repeat answers a seq that was used before.
func (m *model) repeat(k *kept, cmd *gate.Command) gate.Result {
	if !reflect.DeepEqual(k.op, body(cmd.Op)) {
		return gate.Result{Code: gate.SeqReused}
	}
	if k.result == nil {
		return m.queued(k.request)
	}
	result := *k.result
	result.Conflicts, result.Cycle = nil, nil
	if a, ok := cmd.Op.(*gate.Acquire); ok {
		result.Repeated = result.Code == gate.Occupied || result.Code == gate.Deadlock
		limit, fits := m.limitFor(a, m.from)
		switch r := m.asked(m.requestOf(cmd.Session, a, limit)); {
		case fits && result.Code == gate.Occupied && m.isDuplicate(m.requestOf(cmd.Session, a, limit), a):
			result.Conflicts = m.sameRun(m.requestOf(cmd.Session, a, limit), m.from).Conflicts
		case fits && result.Code == gate.Occupied:
			result.Conflicts = m.conflicts(r, m.requests)
		case fits && result.Code == gate.Deadlock:
			result.Cycle = m.cycle(r)
		}
	}
	return result
}

// numbered says whether the operation belongs to its session's seq space.
func numbered(op gate.Op) bool {
	switch op.(type) {
	case *gate.Acquire, *gate.Release, *gate.Downgrade, *gate.Break, *gate.Promote:
		return true
	}
	return false
}

// body is what must be equal in two commands with the same seq. Nodes add Resume and the
// client's address.
func body(op gate.Op) gate.Op {
	switch op := op.(type) {
	case *gate.Acquire:
		plain := *op
		plain.Resume, plain.Open, plain.Client.Address = 0, nil, ""
		return &plain
	case *gate.Break:
		plain := *op
		plain.Client.Address = ""
		return &plain
	}
	return op
}

func (m *model) repliesOf(session uint64) *replies {
	if m.replies[session] == nil {
		m.replies[session] = &replies{done: map[uint64]bool{}, kept: map[uint64]*kept{}}
	}
	return m.replies[session]
}

// see records which answers the client has seen, and forgets those. With too
// many gaps between it changes nothing and returns false.
func (b *replies) see(acked uint64, done []uint64) bool {
	next := &replies{acked: max(b.acked, acked), done: maps.Clone(b.done)}
	for _, seq := range done {
		next.done[seq] = true
	}
	for next.done[next.acked+1] {
		next.acked++
	}
	maps.DeleteFunc(next.done, func(seq uint64, _ bool) bool { return seq <= next.acked })
	if len(next.ranges()) > gate.MaxDoneRanges+len(b.kept) {
		return false
	}
	b.acked, b.done = next.acked, next.done
	maps.DeleteFunc(b.kept, func(seq uint64, _ *kept) bool { return b.seen(seq) })
	return true
}

func (b *replies) seen(seq uint64) bool { return seq <= b.acked || b.done[seq] }

func (b *replies) finished() int {
	n := 0
	for _, k := range b.kept {
		if k.result != nil {
			n++
		}
	}
	return n
}

func (m *model) perform(cmd *gate.Command) gate.Result {
	switch op := cmd.Op.(type) {
	case *gate.Acquire:
		return m.acquire(cmd.Session, cmd.Seq, op)
	case *gate.Release:
		return m.release(cmd.Session, op)
	case *gate.Downgrade:
		return m.downgrade(op)
	case *gate.Break:
		return m.breakHold(op)
	case *gate.Promote:
		return m.promote(op)
	case *gate.SetFreeze:
		return m.setFreeze(op)
	case *gate.Unfreeze:
		return m.unfreeze(op)
	case *gate.ResetBuildNumber:
		defer delete(m.builds, op.Name)
		return gate.Result{Code: gate.BuildNumberReset, BuildNumber: m.builds[op.Name]}
	case *gate.SetResource:
		return m.setResource(op)
	case *gate.OpenSession:
		s := m.open(gate.Session{TTL: op.TTL, LockDelay: op.LockDelay, Client: &op.Client, ClientID: cmd.ClientID}, op.Nonce)
		return gate.Result{Code: gate.SessionOpened, Session: s.ID, At: s.At, TTL: s.TTL, LockDelay: s.LockDelay}
	case *gate.CloseSession:
		s := m.session(cmd.Session)
		if s == nil {
			return gate.Result{Code: gate.SessionNotFound}
		}
		m.letGoAll(cmd.Session)
		return gate.Result{Code: gate.SessionClosed, Session: cmd.Session, Count: m.endSession(*s, gate.EndClosed)}
	case *gate.ReleaseRun:
		return m.releaseRun(op.Run)
	case *gate.StartTerm:
		m.counters.Term, m.counters.Leader, m.counters.ClientURL = op.Term, op.Leader, op.ClientURL
		m.event(gate.Event{Kind: gate.EventLeader, Term: op.Term, Leader: op.Leader, ClientURL: op.ClientURL})
		return gate.Result{Code: gate.TermStarted}
	case *gate.Expire:
		return m.expire(op)
	}
	panic("model: unknown operation")
}

// settle grants, first in the queue first, as long as any waiting request is
// grantable, and ends private sessions that have nothing left.
func (m *model) settle() {
	m.keepStopped()
	for {
		m.admitAll()
		m.closeEmptyPrivate()
		for i, r := range m.requests {
			m.requests[i].Parked = m.mustPark(r)
		}
		if !slices.ContainsFunc(slices.Clone(m.requests), m.grantIfItCan) {
			return
		}
	}
}

func (m *model) grantIfItCan(r gate.Request) bool {
	granted, ok := m.obtainable(r, m.ahead(r))
	if ok {
		m.grantWaiting(r, granted.Wants)
	}
	return ok
}

func (m *model) closeEmptyPrivate() {
	for _, s := range slices.Clone(m.sessions) {
		if s.Private && !m.used(s.ID) {
			m.endSession(s, gate.EndClosed)
		}
	}
}

func (m *model) used(id gate.SessionID) bool {
	return slices.ContainsFunc(m.holds, func(h gate.Hold) bool { return h.Session == id }) ||
		slices.ContainsFunc(m.listed(), func(r gate.Request) bool { return r.Session == id })
}

// answer hands out the late result of a request that ended, and fixes it for
// the commands that waited for it. Where the request's session ended, commands
// of other sessions, which live on, are told that the request was withdrawn.
func (m *model) answer(r gate.Request, result gate.Result, ahead []gate.Request) {
	m.timer(gate.RequestWait, r.Number, 0)
	m.out.EndedRequests = append(m.out.EndedRequests, gate.EndedRequest{Request: r.Number, Result: result})
	if result.Code == gate.SessionNotFound {
		result = m.over(r, ahead)
		result.Withdrawn = true
	}
	for _, b := range m.replies {
		for _, k := range b.kept {
			if k.request == r.Number && k.result == nil {
				k.request, k.result = 0, &result
			}
		}
	}
}

func (m *model) event(e gate.Event) {
	e.At = m.now
	m.out.Events = append(m.out.Events, e)
}

func (m *model) timer(kind gate.TimerKind, id uint64, after time.Duration) {
	m.out.Timers = append(m.out.Timers, gate.Timer{Kind: kind, ID: id, After: after})
}

func (m *model) since(at gate.Wall) time.Duration {
	return time.Duration(m.now-at) * time.Millisecond
}

func (m *model) session(id gate.SessionID) *gate.Session {
	for i := range m.sessions {
		if m.sessions[i].ID == id {
			return &m.sessions[i]
		}
	}
	return nil
}

// openReserved reports whether the command has opened its session (rule 8).
func (m *model) openReserved(cmd *gate.Command) bool {
	n := cmd.Session.Number
	if n <= m.counters.Fence || n > max(m.counters.Number, m.counters.Fence)+256 ||
		slices.ContainsFunc(m.sessions, func(s gate.Session) bool { return s.ID.Number == n }) {
		return false
	}
	a, ok := cmd.Op.(*gate.Acquire)
	if !ok || a.Open == nil {
		m.counters.Fence = n
		return false
	}
	m.open(gate.Session{
		ID: cmd.Session, TTL: a.Open.TTL, LockDelay: a.Open.LockDelay, Client: &a.Open.Client, ClientID: cmd.ClientID,
	}, 0)
	return true
}

func (m *model) open(s gate.Session, nonce uint64) gate.Session {
	if s.ID.IsZero() {
		s.ID = gate.SessionID{Number: m.counters.Number + 1, Nonce: nonce}
	}
	m.counters.Number, s.At = max(m.counters.Number, s.ID.Number), m.now
	m.sessions = append(m.sessions, s)
	slices.SortFunc(m.sessions, func(a, b gate.Session) int { return int(a.ID.Number) - int(b.ID.Number) })
	m.timer(gate.SessionTTL, s.ID.Number, s.TTL)
	m.event(gate.Event{Kind: gate.EventSessionOpened, Session: s.ID})
	return s
}

// held returns the run's hold on the name.
func (m *model) held(run string, name gate.Name) (gate.Hold, bool) {
	for _, h := range m.holds {
		if h.Run == run && h.Name == name && run != "" {
			return h, true
		}
	}
	return gate.Hold{}, false
}

// waiting returns the run's request.
func (m *model) waiting(run string) (gate.Request, bool) {
	for _, r := range m.requests {
		if r.Run == run {
			return r, true
		}
	}
	return gate.Request{}, false
}

func (m *model) removeHold(h gate.Hold) {
	m.holds = slices.DeleteFunc(m.holds, func(x gate.Hold) bool { return x.Token == h.Token })
}

// putHold adds a hold, or replaces the one with its token.
func (m *model) putHold(h gate.Hold) {
	m.removeHold(h)
	m.holds = append(m.holds, h)
	slices.SortFunc(m.holds, func(a, b gate.Hold) int { return cmp.Compare(a.Token, b.Token) })
}

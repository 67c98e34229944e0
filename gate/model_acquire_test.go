package gate_test

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"lockd/gate"
)

func (m *model) acquire(session gate.SessionID, seq uint64, a *gate.Acquire) gate.Result {
	limit, fits := m.limitFor(a, m.from)
	if !fits {
		return gate.Result{Code: gate.LimitMismatch, Run: a.Run, Limit: limit}
	}
	request := m.requestOf(session, a, limit)
	isDuplicate := m.isDuplicate(request, a)
	if result, isRemoved := m.tellRemoval(seq, a, request); isRemoved {
		return result
	}
	for _, own := range m.ownDeferred(a) {
		if a.Wait > 0 && isCopy(request, own) && a.Resume == 0 && (isDuplicate || !m.reenters(request, a)) {
			return m.join(own, session, seq, a)
		}
	}
	own, waits := m.waiting(a.Run)
	repeats := waits && a.Wait > 0 && isCopy(request, own) && !isDuplicate
	if result, isOld := m.outdated(request); isOld && !repeats {
		return result
	}
	if a.Resume != 0 {
		return m.resume(session, seq, a, request)
	}
	if len(m.pooled(request).Wants) < needs(request) && !repeats && !isDuplicate {
		return m.noMatch(request)
	}
	isOwnCopy := waits && isCopy(request, own) && !isDuplicate
	if missing := m.unheld(m.asked(request)); a.Extend && missing != nil && !isOwnCopy {
		return gate.Result{Code: gate.NotHeld, Run: a.Run, Missing: missing}
	}
	if isDuplicate {
		return m.duplicate(request, seq, a)
	}
	return m.grantOrQueue(request, seq, a)
}

// grantOrQueue is rules 5 and 6 for an acquire that is not a duplicate.
func (m *model) grantOrQueue(request gate.Request, seq uint64, a *gate.Acquire) gate.Result {
	session := m.from.session
	own, waits := m.waiting(a.Run)
	repeats := waits && a.Wait > 0 && isCopy(request, own)
	granted, ok := m.obtainable(request, m.requests)
	if !ok {
		granted, ok = m.obtainable(request, m.requests[:m.frontOf(min(m.turnOf(request), m.nextTurn(request)))])
	}
	isNew := !ok || len(m.lacking(granted)) > 0
	if result, loses := m.beaten(request); loses && isNew && !repeats {
		return result
	}
	if ok && repeats && isNew {
		if joined := m.join(own, session, seq, a); joined.Code != gate.Queued {
			return joined
		}
		own, _ = m.waiting(a.Run)
		own.Outer, own.Nesting = request.Outer, request.Nesting
		return m.grantWaiting(own, granted.Wants)
	}
	if ok {
		if isNew {
			defer m.supersede(request)
		}
		return m.grantAtOnce(granted, a)
	}
	if a.Wait == 0 {
		return m.occupied(request, m.requests)
	}
	if repeats {
		return m.join(own, session, seq, a)
	}
	if waits && (through(request) == nil || !asksDifferently(request, own)) {
		return gate.Result{Code: gate.AlreadyWaiting, Run: a.Run, Request: own.Number}
	}
	if cycle := m.cycle(request); cycle != nil {
		return gate.Result{Code: gate.Deadlock, Run: a.Run, Cycle: cycle}
	}
	if request.Session = m.sessionFor(session, a); seq != 0 {
		request.Joins = []gate.Join{{Session: session.Number, Seq: seq}}
	}
	if a.WaitTTL > 0 {
		m.restartPrivate(request.Session, a.WaitTTL)
	}
	return m.enqueue(request)
}

// isCopy says whether two requests of a run ask for the same (rule 6).
func isCopy(a, b gate.Request) bool {
	a.Outer = b.Outer
	return reflect.DeepEqual(a.Wants, b.Wants) && a.Limit == b.Limit && a.Latest == b.Latest &&
		a.MinHold == b.MinHold && a.Attributes == b.Attributes && a.Extend == b.Extend && a.Persistent == b.Persistent
}

func (m *model) enqueue(request gate.Request) gate.Result {
	m.sayClient(&request)
	m.counters.Number++
	request.Number = m.counters.Number
	request.Place.Turn = m.takeTurn(request)
	if own, waits := m.waiting(request.Run); waits {
		m.replace(own)
	}
	request.Parked = m.mustPark(request)
	m.lineUp(request)
	return m.announce(request)
}

// announce begins the wait of a request that was just queued or deferred.
func (m *model) announce(request gate.Request) gate.Result {
	m.timer(gate.RequestWait, request.Number, request.Wait)
	for _, w := range request.Wants {
		m.event(gate.Event{
			Kind: gate.EventQueued, Name: w.Name, Run: request.Run, Session: request.Session,
			Mode: shownMode(w, request.Limit), Scope: w.Scope, Request: request.Number, Reason: request.Reason,
		})
	}
	m.supersede(request)
	return m.queued(request.Number)
}

// sessionToCome stands for the private session that an acquire with a ttl is going to open.
var sessionToCome = gate.SessionID{Number: gate.MaxToken}

// requestOf is the request that an acquire makes.
func (m *model) requestOf(session gate.SessionID, a *gate.Acquire, limit uint32) gate.Request {
	pool := m.pooled(gate.Request{Run: a.Run, Wants: a.Wants, Attributes: a.Attributes}).Wants
	for _, h := range slices.Backward(m.holds) { // a repeat with a ttl is of the session that the first copy opened
		inPool := a.Any > 0 && slices.ContainsFunc(pool, func(w gate.Want) bool { return w.Name == h.Name })
		if s := m.session(h.Session); a.TTL > 0 && inPool && h.Run == a.Run && s != nil && s.Private {
			session = s.ID
		}
	}
	if a.TTL > 0 && session.IsZero() && !a.Persistent {
		session = sessionToCome
	}
	return gate.Request{
		Nesting:   m.nesting(a),
		NextToken: m.counters.Token + 1, Persistent: a.Persistent, Latest: a.Latest, MinHold: a.MinHold,
		Run: a.Run, Session: session, Wants: a.Wants, Limit: limit, Wait: a.Wait, At: m.now,
		Reason: a.Reason, Client: &a.Client, Attributes: a.Attributes, Extend: a.Extend,
	}
}

// grantAtOnce grants a request that need not wait. The run's waiting request may get another place by that.
func (m *model) grantAtOnce(r gate.Request, a *gate.Acquire) gate.Result {
	chosen := *a
	chosen.Wants = r.Wants
	r.Session = m.sessionFor(r.Session, &chosen)
	m.sayClient(&r)
	before := m.counters.Token
	result := m.grant(r)
	hasNewToken := slices.ContainsFunc(result.Grants, func(g gate.Grant) bool { return g.Token > before })
	if own, waits := m.waiting(r.Run); waits && hasNewToken && asksDifferently(r, own) {
		m.replace(own)
	} else if waits && m.counters.Token > before {
		m.lineUpOrRefuse(own)
	}
	return result
}

// sessionFor is where the acquire's holds or request go: the session it names,
// or, with a ttl, a private one, new unless the run has everything named in
// one private session already.
func (m *model) sessionFor(session gate.SessionID, a *gate.Acquire) gate.SessionID {
	if a.TTL == 0 {
		return session
	}
	if s := m.privateOfAll(a); s != nil {
		m.restartPrivate(s.ID, 0)
		return s.ID
	}
	return m.open(gate.Session{TTL: a.TTL, Client: &a.Client, Private: true}, a.Nonce).ID
}

// privateOfAll is the private session in which the run holds every name.
func (m *model) privateOfAll(a *gate.Acquire) *gate.Session {
	var one gate.SessionID
	for i, w := range a.Wants {
		h, ok := m.held(a.Run, w.Name)
		if !ok || i > 0 && h.Session != one {
			return nil
		}
		one = h.Session
	}
	if s := m.session(one); s != nil && s.Private {
		return s
	}
	return nil
}

// grant gives the request everything it wants (rules 3 and 4).
func (m *model) grant(r gate.Request) gate.Result {
	result := gate.Result{
		Code: gate.Acquired, Run: r.Run, Session: r.Session, Reentrant: true, Limit: r.Limit,
	}
	for _, w := range r.Wants {
		full := m.full(r.Run, w, r.Limit)
		h, has := m.held(r.Run, w.Name)
		stronger := !has || strength(h) != full
		moved := has && !r.Session.IsZero() && r.Session != h.Session && !r.Persistent
		moved = moved || takesOver(r, h)
		m.builds[w.Name] = max(m.builds[w.Name], r.BuildNumber)
		if stronger {
			result.Reentrant = false
		}
		if stronger || moved {
			h = m.take(r, full, h, moved)
		}
		if r.Extend && has {
			h = m.extend(h, r)
		}
		result.Grants, result.At = append(result.Grants, m.granted(h)), max(result.At, h.At)
		if len(result.Grants) == 1 {
			result.Session = h.Session
		}
	}
	if r.Number != 0 && (!r.Persistent || m.used(r.Session)) {
		if s := m.session(r.Session); s != nil && s.Private {
			short := s.WaitTTL // lasts until the next keepalive
			m.restartPrivate(s.ID, 0)
			m.out.Timers[len(m.out.Timers)-1].First = short
		}
	}
	return result
}

// grantWaiting takes a request out of the queue, grants it and answers its callers.
func (m *model) grantWaiting(r gate.Request, wants []gate.Want) gate.Result {
	if result, isOld := m.outdated(r); isOld {
		m.leave(r)
		m.answer(r, result, nil)
		return result
	}
	if from := m.senderOf(r.Session, 0); selects(r) && m.holdsAgainst(only(m.pooled(r), wants), from) != nil {
		m.leave(r)
		result := m.sameRun(r, from)
		m.answer(r, result, nil)
		return result
	}
	others := r
	others.Wants = slices.DeleteFunc(slices.Clone(r.Wants), func(w gate.Want) bool { return slices.Contains(wants, w) })
	m.dequeue(others)
	result := m.grant(only(m.pooled(r), wants))
	result.Waited = m.since(r.At)
	m.answer(r, result, nil)
	return result
}

// restartPrivate gives a private session its full TTL again, or that of its wait.
func (m *model) restartPrivate(id gate.SessionID, waitTTL time.Duration) {
	if s := m.session(id); s != nil && s.Private {
		m.counters.Restart++
		s.Restart, s.WaitTTL = m.counters.Restart, waitTTL
		m.out.Timers = append(m.out.Timers, gate.Timer{Kind: gate.SessionTTL, ID: id.Number, After: cmp.Or(waitTTL, s.TTL), Restart: s.Restart})
	}
}

func grantOf(h gate.Hold) gate.Grant {
	g := gate.Grant{Name: h.Name, Mode: h.Mode, Scope: h.Scope, Token: h.Token, Slot: h.Slot, Attributes: h.Attributes}
	if h.Name.Kind == gate.Reference {
		g.Limit = h.Limit
	}
	if h.HoldFor > 0 {
		g.EndsAt = h.Window.Start + gate.Wall(h.HoldFor.Milliseconds())
	}
	return g
}

// granted tells of a hold what its run is told.
func (m *model) granted(h gate.Hold) gate.Grant {
	g := grantOf(h)
	if h.Name.Kind == gate.Reference {
		g.Labels = m.resources[h.Name.Text]
	}
	if e, known := m.lastEnding(h.Name); known && bad(e.End) {
		g.Previous = &e
	} else if e.Failure != "" {
		g.Failed = &e
	}
	if h.Unrepaired != nil && g.Failed == nil && (g.Previous == nil || g.Previous.Run != h.Run) {
		g.Failed = &gate.Ending{Hold: &h, End: gate.EndReleased, Failure: h.Unrepaired.Failure}
	}
	return g
}

// take makes a hold with a new token, in place of the old one if there is one.
func (m *model) take(r gate.Request, full gate.Want, old gate.Hold, moved bool) gate.Hold {
	m.counters.Token++
	h := gate.Hold{
		Name: full.Name, Mode: full.Mode, Scope: full.Scope, Run: r.Run, Session: r.Session, Token: m.counters.Token,
		At: m.now, Reason: r.Reason, Client: r.Client, Limit: r.Limit, Request: r.Number, Waited: m.since(r.At),
	}
	var loser gate.Session
	if r.Persistent {
		h.Session = gate.SessionID{}
	}
	if old.Token == 0 {
		m.begin(&h, r)
	} else {
		h.Window, h.Attributes, h.Keep = old.Window, old.Attributes, old.Keep
		h.Unrepaired = old.Unrepaired
		if h.Limit, h.Slot = old.Limit, old.Slot; h.Name.Kind == gate.Reference && h.Mode == gate.Exclusive {
			h.Limit, h.Slot = 0, 0
		}
		m.carryOver(&h, old, r, moved)
		m.downgraded[h.Token] = m.downgraded[old.Token]
		m.removeHold(old)
		m.remember(old, gate.EndReplaced, nil, "")
		if strength(old) == full && !moved {
			h.At, h.Waited = old.At, old.Waited
		}
		if r.Session.IsZero() || r.Persistent {
			h.Session = old.Session
		}
		if s := m.session(old.Session); moved && s != nil {
			s.Lost++
			loser = *s
		}
	}
	kinds := []gate.EventKind{gate.EventAcquired}
	if moved {
		kinds = []gate.EventKind{gate.EventMoved}
		if strength(old) != full {
			kinds = []gate.EventKind{gate.EventMoved, gate.EventAcquired}
		}
	}
	m.putHold(h)
	for _, kind := range kinds {
		e := gate.Event{
			Kind: kind, Name: h.Name, Run: h.Run, Session: h.Session, Mode: h.Mode, Scope: h.Scope,
			Token: h.Token, Request: h.Request, Reason: h.Reason,
		}
		if kind == gate.EventMoved {
			e.LostBy, e.Lost = loser.ID, loser.Lost
		}
		m.event(e)
	}
	return h
}

// begin gives a hold what only its first grant decides.
func (m *model) begin(h *gate.Hold, r gate.Request) {
	if h.Attributes = r.Attributes; r.Limit > 0 {
		h.Slot = m.freeSlot(h.Name)
	}
	setThrough(h, r)
	h.First = r.First || r.PromotedBy != nil
	if length := r.MinHold + r.HoldFor; length > 0 {
		h.Window = &gate.Window{Token: h.Token, Run: h.Run, Start: m.now, Length: length}
		m.timer(gate.MinHold, h.Token, length)
	}
}

// join makes the acquire wait for the run's identical request, which moves to
// the acquire's session. With a ttl, a request stays in a private session.
func (m *model) join(own gate.Request, session gate.SessionID, seq uint64, a *gate.Acquire) gate.Result {
	if seq != 0 && m.waitingFor(own.Number) >= gate.MaxJoins {
		return gate.Result{Code: gate.Overloaded, Run: a.Run}
	}
	if a.TTL == 0 || !m.session(own.Session).Private {
		own.Session = m.sessionFor(session, a)
	}
	if seq != 0 {
		own.Joins = append(slices.Clone(own.Joins), gate.Join{Session: session.Number, Seq: seq})
	}
	m.update(own)
	m.restartPrivate(own.Session, a.WaitTTL)
	return m.queued(own.Number)
}

// waitingFor counts the numbered commands that wait for a request.
func (m *model) waitingFor(request uint64) int {
	n := 0
	for _, b := range m.replies {
		for _, k := range b.kept {
			if k.request == request && k.result == nil {
				n++
			}
		}
	}
	return n
}

// resume only tells what became of the request that an earlier copy queued.
// Names that the run held already when the request was granted, and whose tokens
// are lower therefore, need only be held still.
func (m *model) resume(session gate.SessionID, seq uint64, a *gate.Acquire, r gate.Request) gate.Result {
	for _, own := range those(m.listed(), hasNumber(a.Resume)) {
		if own.Run == a.Run && !m.isElsewhere(own.Session, m.from) {
			return m.join(own, session, seq, a)
		}
	}
	if m.isDuplicate(r, a) {
		result := m.sameRun(r, m.from)
		result.Withdrawn = true
		return result
	}
	r = m.asked(r)
	result := gate.Result{Code: gate.Acquired, Run: a.Run, Limit: r.Limit}
	var granted, highest uint64
	for _, w := range r.Wants {
		h, ok := m.held(a.Run, w.Name)
		if !ok || !m.has(r, w) {
			granted = 0
			break
		}
		if highest = max(highest, h.Token); h.Request == a.Resume {
			granted = max(granted, h.Token)
		}
		if result.Grants = append(result.Grants, m.granted(h)); len(result.Grants) == 1 {
			result.Session = h.Session
		}
		result.At = max(result.At, h.At)
	}
	if granted == 0 || highest > granted || len(r.Wants) < needs(r) {
		result = m.occupied(r, m.requests)
		result.Withdrawn = true
	}
	return result
}

// occupied refuses an acquire, saying who is in the way.
func (m *model) occupied(r gate.Request, ahead []gate.Request) gate.Result {
	return gate.Result{Code: gate.Occupied, Run: r.Run, Conflicts: m.conflicts(r, ahead), Limit: r.Limit}
}

// queued tells where a request waits: its place at that of its names where most
// wait, the first of those if there are several.
func (m *model) queued(number uint64) gate.Result {
	r := those(m.listed(), hasNumber(number))[0]
	result := gate.Result{
		Code: gate.Queued, Run: r.Run, Session: r.Session, Request: number, At: r.At, Wait: r.Wait,
		Waited: m.since(r.At), Limit: r.Limit, SameRun: r.Deferred,
	}
	for _, w := range r.Wants {
		queue := m.queue(w.Name)
		place := slices.IndexFunc(queue, func(q gate.Request) bool { return q.Number == number })
		if waiting := uint32(len(queue)); waiting > result.Waiting {
			result.Position, result.Waiting = uint32(place+1), waiting
		}
	}
	return result
}

// sayClient lets a request whose acquire says nothing of the client have its session's.
func (m *model) sayClient(r *gate.Request) {
	address := r.Client.Address
	if s := m.session(r.Session); *r.Client == (gate.Client{Address: address}) && s != nil && s.Client != nil {
		client := *s.Client
		client.Address = address
		r.Client = &client
	}
}

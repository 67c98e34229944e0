package gate

import (
	"cmp"
	"slices"

	"lockd/gate/internal/cowtree"
)

// Two processes may use one run id, as when a queue delivers a task twice. What a run has in an ordinary session
// therefore belongs to that session's client (rule 32). An acquire of another client that overlaps it is a duplicate.
//
// A duplicate that waits is deferred. It is listed at its names, but blocks no request and is not its run's request
// in the queue. So the queue still has one request for each run, and a duplicate cannot get in the way of the
// original. Once nothing of the original overlaps it, admit puts it into the queue.

// A ClientID is a random number by which the sessions and commands of one client recognise each other. Zero stands
// for a client that has only its session.
type ClientID uint64

// ClientIDLevel is the level from which a command may have a ClientID.
const ClientIDLevel = uint32(clientsKeepTheirHolds)

// A sender is the client from which a command or a request comes.
type sender struct {
	// session is zero for a command without one.
	session SessionID
	client  ClientID
}

func (s *state) senderOf(cmd *Command) sender {
	return sender{cmd.Session, cmp.Or(cmd.ClientID, s.senderIn(cmd.Session).client)}
}

func (s *state) senderIn(id SessionID) sender {
	if x := s.session(id); x != nil {
		return sender{id, x.ClientID}
	}
	return sender{session: id}
}

// owns reports whether x is a session of the sender's client.
func (from sender) owns(x *Session) bool {
	return x.ID == from.session || from.client != 0 && x.ClientID == from.client
}

// isElsewhere reports whether id is a live session of another client than from. A private session has no client, so
// it counts only for a sender with a session of its own.
func (s *state) isElsewhere(from sender, id SessionID) bool {
	if id == from.session || id.IsZero() || !s.has(clientsKeepTheirHolds) {
		return false
	}
	x := s.session(id)
	return x != nil && !from.owns(x) && (!x.Private || !from.session.IsZero())
}

// isHandedOver reports whether a new acquire from any session may take h over. No process renews a private session,
// so one job can leave its holds there for the next.
func (s *state) isHandedOver(h *Hold) bool {
	x := s.session(h.Session)
	return x != nil && x.Private
}

// isDuplicate reports whether r overlaps a hold or the queued request that its run has elsewhere.
func (s *state) isDuplicate(from sender, r *Request) bool {
	if !s.has(clientsKeepTheirHolds) {
		return false
	}
	waiting := s.requestOf(r.Owner())
	if waiting != nil && s.isElsewhere(from, waiting.Session) && s.mustFollow(r, waiting) && !s.onlyReenters(r) {
		return true
	}
	return len(s.holdsElsewhere(from, r, 1)) > 0
}

// onlyReenters reports whether the run holds all of r already, where r would put it. A grant then changes nothing.
func (s *state) onlyReenters(r *Request) bool {
	if !s.holdsAny(r.Owner()) {
		return false
	}
	c := s.claimOf(r)
	if !c.held() {
		return false
	}
	session := r.holdSession()
	if r.opensSession && !r.Persistent {
		if !s.isHandedOver(c.own[0]) {
			return false
		}
		session = c.own[0].Session
	}
	return !slices.ContainsFunc(c.own, func(h *Hold) bool { return h.Session != session || h.IsKept() })
}

// mustFollow reports whether r overlaps the request of another client of its run, and may not replace it. A hotfix
// may: it is the usual way to restart a frozen job, and the replaced request has not begun any work (rule 6).
func (s *state) mustFollow(r, waiting *Request) bool {
	if r.hasThrough() && !s.mayJoin(r, waiting) && s.wouldReplace(r, waiting) {
		return false
	}
	theirs := s.footprint(waiting)
	return slices.ContainsFunc(s.footprint(r), func(w Want) bool { return slices.ContainsFunc(theirs, w.clashesWith) })
}

// footprint returns what the run of r might hold after the grant. A selector might get any name below its base.
func (s *state) footprint(r *Request) []Want {
	if r.isUnresolved() {
		return r.reach()
	}
	wants := make([]Want, len(r.Wants))
	for i, w := range r.Wants {
		wants[i] = s.joined(r.Owner(), w)
	}
	return wants
}

// clashesWith reports whether two clients of one run cannot have both. A run has only one hold on a name.
func (w Want) clashesWith(other Want) bool {
	return w.Name == other.Name || w.overlaps(other) && min(w.Mode, other.Mode) == Exclusive
}

// holdsElsewhere returns the first most holds that make r a duplicate, each with the name of r that it overlaps.
func (s *state) holdsElsewhere(from sender, r *Request, most int) (found []Conflict) {
	run := r.Owner()
	stopping := s.stoppingElsewhere(from, run)
	if !s.holdsAny(run) && stopping == nil {
		return nil
	}
	looksBelow := maxPassed
	for _, w := range s.footprint(r) {
		clashes := func(h *Hold) bool { return w.clashesWith(h.strength()) && s.mayReach(r, h) }
		var inTheWay *Hold
		if i := slices.IndexFunc(stopping, clashes); i >= 0 {
			inTheWay = stopping[i]
		}
		s.ownHoldsAround(run, w, &looksBelow, func(h *Hold) bool {
			if s.keepsOut(h, from, r.Deferred) && clashes(h) {
				inTheWay = h
				return false
			}
			return true
		})
		if inTheWay != nil {
			found = append(found, Conflict{Name: w.Name, Holders: []Hold{*inTheWay}, Waiting: s.waitingAt(w.Name)})
		}
		if len(found) == most {
			break
		}
	}
	return found
}

// keepsOut reports whether a request of from must not get what clashes with h. A deferred request takes nothing over.
// It also waits for the hold of an expired session to end, because that may leave a kept hold with another limit.
func (s *state) keepsOut(h *Hold, from sender, isDeferred bool) bool {
	if isDeferred {
		return s.isElsewhere(from, h.Session) || s.isLeftOver(h.Session)
	}
	return s.isElsewhere(from, h.Session) && !s.isHandedOver(h)
}

// mayReach reports whether a grant of r could clash with h, which its footprint overlaps. It is false if r is a
// selector that cannot take the name of h, so that two clients of a run can each select a device of one pool.
func (s *state) mayReach(r *Request, h *Hold) bool {
	if !r.isUnresolved() || h.Scope == Tree || h.Select == r.Select || s.awaits(r, h.Name) {
		return true
	}
	for text, ok := parent(h.Name.Text); ok && len(text) > len(r.base().Text); text, ok = parent(text) {
		if above := s.holdOf(r.Owner(), Name{Reference, text}); above != nil && above.Scope == Tree {
			return true // the selector may strengthen that tree
		}
	}
	return false
}

// takesFromElsewhere reports whether a queued selector would get wants that clash with a hold of another client of
// its run. That happens only if a resource was added or relabelled while it waited.
func (s *state) takesFromElsewhere(r *Request, wants []Want) bool {
	return r.Select != "" && s.has(clientsKeepTheirHolds) &&
		len(s.holdsElsewhere(s.senderIn(r.Session), r.narrowed(wants), 1)) > 0
}

// ownHoldsAround calls yield for the run's holds on the name of w and above it, and for a tree also below it, until
// yield returns false. It takes one from looksBelow for each hold below, and stops at zero.
func (s *state) ownHoldsAround(run Owner, w Want, looksBelow *int, yield func(*Hold) bool) {
	for text, ok := w.Name.Text, true; ok; text, ok = parent(text) {
		if h := s.holdOf(run, Name{w.Name.Kind, text}); h != nil && !yield(h) {
			return
		}
		if w.Name.Kind == Key {
			return
		}
	}
	if w.Scope != Tree {
		return
	}
	for h := range s.holdsByRun.From(runKey{run, Name{Reference, w.Name.Text + "/"}}) {
		if *looksBelow == 0 || h.Owner() != run || !isInside(h.Name, w.Name) || !yield(h) {
			return
		}
		*looksBelow--
	}
}

// refuseDuplicate is occupied for a duplicate. If only the run's request is in the way, it lists no holder.
func (s *state) refuseDuplicate(from sender, r *Request) Result {
	result := Result{Code: Occupied, Run: r.Run, Limit: r.Limit, SameRun: true}
	result.Conflicts = slices.DeleteFunc(s.holdsElsewhere(from, r, MaxBlockers), func(c Conflict) bool {
		return !s.policy.Sees(r.Caller.User, Want{Name: c.Name})
	})
	if name := r.Wants[0].Name; len(result.Conflicts) == 0 && s.policy.Sees(r.Caller.User, Want{Name: name}) {
		result.Conflicts = []Conflict{{Name: name, Waiting: s.waitingAt(name)}}
	}
	return result
}

// onlyExtends reports whether r takes nothing, and moves no hold: it only changes when the run's holds expire.
func (s *state) onlyExtends(r *Request) bool {
	return r.Extend && !r.isForSession() && s.claimOf(r).held()
}

// decideDuplicate answers an acquire that repeats a deferred request, or is a duplicate. isDecided is false for
// other acquires.
func (t *Table) decideDuplicate(cmd *Command, op *Acquire, r *Request) (result Result, isDecided bool) {
	if !t.has(clientsKeepTheirHolds) {
		return Result{}, false
	}
	from := t.senderOf(cmd)
	waits := op.Wait > 0 && (!cmd.Session.IsZero() || op.TTL > 0)
	own := t.deferredOf(r.Owner(), from, op.TTL > 0)
	switch repeated := t.repeatedBy(r, own); {
	case repeated != nil && waits && (!t.onlyReenters(r) || t.isDuplicate(from, r)): // a re-entry never waits (rule 3)
		return t.rejoin(cmd, op, repeated), true
	case !t.isDuplicate(from, r), t.onlyExtends(r):
		return Result{}, false
	case op.Extend && t.claimOf(r).notHeld() != nil: // rule 22
		return Result{Code: NotHeld, Run: r.Run, Missing: t.claimOf(r).notHeld()}, true
	case !waits:
		return t.refuseDuplicate(from, r), true
	case t.holdsInSession(r.Owner(), cmd.Session): // the original may need those holds, and no search would see that
		return t.refuseDuplicate(from, r), true
	case own != nil:
		return Result{Code: AlreadyWaiting, Run: r.Run, Request: own[0].Number}, true
	}
	return t.deferRequest(cmd, op, r), true
}

// holdsInSession reports whether one of the run's first holds is in that session.
func (s *state) holdsInSession(run Owner, id SessionID) bool {
	isInSession := func(h *Hold) bool { return h.Session == id }
	return !id.IsZero() && slices.ContainsFunc(first(MaxWants, s.holdsOf(run)), isInSession)
}

// deferRequest is enqueue for a duplicate.
func (t *Table) deferRequest(cmd *Command, op *Acquire, r *Request) Result {
	if later := t.laterThanDuplicate(r); later != nil {
		return supersededBy(r, later)
	}
	isFull := len(t.deferredRequests(r.Owner())) >= MaxDuplicates ||
		cmd.Seq != 0 && t.repliesOf(cmd.Session.Number) >= MaxReplies
	if isFull || t.tooManyRequests(r.Wants, cmd.account()) || t.tooManyHolds(r.needs(), cmd.account()) {
		return Result{Code: Overloaded, Run: r.Run}
	}
	if ok := t.enterSession(op, r); !ok {
		return Result{Code: Overloaded, Run: r.Run}
	}
	t.number(r, cmd)
	r.Deferred = true
	r.Place = Place{Turn: r.Number}
	result := t.beginWaiting(r)
	t.noteRun(r.Owner()) // the command may have had another ClientID than its session, which counts from now on
	return result
}

// deferredOf returns the run's deferred requests that belong to from, or nil. With orPrivate, one in a private
// session counts, too.
func (s *state) deferredOf(run Owner, from sender, orPrivate bool) (own []*Request) {
	for _, r := range s.deferredRequests(run) {
		if x := s.session(r.Session); x != nil && (from.owns(x) || orPrivate && x.Private) {
			own = append(own, r)
		}
	}
	return own
}

// repeatedBy returns the first of the deferred requests that r may join, or nil.
func (s *state) repeatedBy(r *Request, deferred []*Request) *Request {
	for _, waiting := range deferred {
		if s.mayJoin(r, waiting) {
			return waiting
		}
	}
	return nil
}

// deferredRequests returns the deferred requests of a run, oldest first.
func (s *state) deferredRequests(run Owner) (list []*Request) {
	if s.deferred.Len() == 0 {
		return nil
	}
	for r := range s.deferred.From(deferredKey{run: run}) {
		if r.Owner() != run {
			break
		}
		list = append(list, r)
	}
	return list
}

type deferredKey struct {
	run    Owner
	number uint64
}

var deferredOfRun = &cowtree.Order[deferredKey, *Request]{
	Rank: func(k deferredKey) uint64 { return hashOwner(k.run) },
	Compare: func(r *Request, k deferredKey) int {
		return cmp.Or(compareOwners(r.Owner(), k.run), cmp.Compare(r.Number, k.number))
	},
}

// changeDeferredLists is changeList for all names of a deferred request.
func (s *state) changeDeferredLists(r *Request, change func(*queueTree, queueEntry)) {
	for _, w := range r.Wants {
		w.Mode = nonBlocking
		change(s.requests[w.Name.Kind].of(w), queueEntry{r, w.Name.Text})
	}
}

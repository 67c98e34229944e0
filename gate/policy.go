package gate

import (
	"slices"
	"strings"
)

// User identifies a user for ever: a name, and for all but the built-in users "#" and a
// number. A user who is removed and added again has another number.
type User string

// Nobody is the user of requests without a token.
const Nobody User = ""

// Name returns the user's name, which is empty for Nobody.
func (u User) Name() string {
	name, _, _ := strings.Cut(string(u), "#")
	return name
}

// Caller is who sent a command, as the node that took it has found out.
type Caller struct {
	User User
	// Serial says which of the user's tokens the caller has shown.
	Serial uint64
	// Address is where the caller called from. It is only recorded.
	Address string
}

// Owner identifies a run. Equal run ids of two users are two runs (rule 16).
type Owner struct {
	User User
	Run  string
}

// Owner returns the run that has the hold. Its Run is empty if the name is closed.
func (h *Hold) Owner() Owner { return Owner{h.User, h.Run} }

// Owner returns the run that waits.
func (r *Request) Owner() Owner { return Owner{r.Caller.User, r.Run} }

// Policy says what users may do. The table asks it while it applies a command, so a Policy must
// be the same on all replicas and must never change.
type Policy interface {
	// Accepts reports whether the caller's token is valid.
	Accepts(Caller) bool
	IsAdmin(User) bool
	MayOpenSession(User) bool
	MayLock(User, Name) bool
	// MayBreak takes the zero Name for all names.
	MayBreak(User, Name) bool
	// Sees reports whether the user may learn of a hold or request that covers the want.
	Sees(User, Want) bool
}

// allowAll is the policy of a new table.
type allowAll struct{}

func (allowAll) Accepts(Caller) bool      { return true }
func (allowAll) IsAdmin(User) bool        { return true }
func (allowAll) MayOpenSession(User) bool { return true }
func (allowAll) MayLock(User, Name) bool  { return true }
func (allowAll) MayBreak(User, Name) bool { return true }
func (allowAll) Sees(User, Want) bool     { return true }

// Policy returns the policy of this version.
//
//go:noinline
func (v *View) Policy() Policy { return stateIn(v).policy }

// SetPolicy replaces the policy, as a log entry of its own. Waiting requests that the new policy
// does not allow are never granted, and end in this entry or in the next ones. Holds stay.
func (t *Table) SetPolicy(p Policy, now Wall) Outcome {
	t.policy = p
	t.now = now
	t.out = Outcome{}
	t.budget.beginEntry(&t.state)
	if t.requestsByNumber.Len() > 0 {
		t.addTask(Task{Recheck: 1})
	}
	t.doTasks()
	return t.out
}

// ReplacePolicy replaces the policy without a look at the waiting requests. Unless p allows the same as the
// last policy, SetPolicy must follow.
func (t *Table) ReplacePolicy(p Policy) { t.policy = p }

// recheckAllLater leaves a task that wakes every request, unless one is still to begin.
func (t *Table) recheckAllLater() {
	if t.fullRechecks == 0 {
		t.addTask(Task{Recheck: 1})
	}
}

// recheck ends the requests that the policy does not allow, and wakes the others, from the one with that number on.
func (t *Table) recheck(from uint64) {
	for _, r := range first(t.budget.mostRequests(), t.requestsByNumber.From(from)) {
		if !t.budget.hasSteps() {
			t.addTask(Task{Recheck: r.Number})
			return
		}
		t.budget.chargeRequest(r)
		if t.mayWait(r) {
			if isAdmitted := t.admitIfDue(r); isAdmitted { // that may have moved the requests of the list
				t.addTask(Task{Recheck: r.Number + 1})
				return
			}
			t.prepay(r)
			// An earlier policy may have kept it from its grant.
			t.woken.requests = append(t.woken.requests, r.Number)
			continue
		}
		t.dequeue(r, nil)
		// A repeat gets past Accepts only with a valid token, so it is told Forbidden.
		reply := Result{Code: Forbidden, Run: r.Run, Withdrawn: true}
		reply.Missing, reply.NeedsBreak = t.forbidden(r.Caller.User, r.guarded(r.Wants), r.First)
		answer := reply
		if !t.policy.Accepts(r.Caller) {
			answer = Result{Code: Unauthenticated}
		}
		t.settle(r, answer, reply)
		t.endIfIdle(r.Session)
	}
}

// callerAfter returns the caller of a waiting request after cmd, a copy of its acquire. The newest API token
// counts, because it is valid for longest. A copy with an older one may come late, or from a node that resumes
// the request for an earlier call.
func (s *state) callerAfter(r *Request, cmd *Command) Caller {
	if cmd.Caller.Serial < r.Caller.Serial && s.has(newestAPITokenCounts) {
		return r.Caller
	}
	return cmd.Caller
}

// renewCaller lets a request go on with the API token of cmd, which repeats a seq, and returns the request.
func (t *Table) renewCaller(old *Request, cmd *Command) *Request {
	r := *old
	r.Caller = t.callerAfter(old, cmd)
	if r.Caller == old.Caller || !t.has(newestAPITokenCounts) {
		return old
	}
	t.dropRequest(old)
	t.putRequest(&r)
	return &r
}

func (s *state) mayWait(r *Request) bool {
	missing, _ := s.forbidden(r.Caller.User, r.guarded(r.Wants), r.First)
	return s.policy.Accepts(r.Caller) && missing == nil
}

// forbidden returns the first name of wants that the user may not lock, or nil. To go first, the user
// must also be allowed to break them; needsBreak says that only this rule is missing.
func (s *state) forbidden(user User, wants []Want, goesFirst bool) (missing []Name, needsBreak bool) {
	for _, w := range wants {
		if !s.policy.MayLock(user, w.Name) {
			return []Name{w.Name}, false
		}
	}
	if goesFirst {
		missing = s.unbreakable(user, wants)
	}
	return missing, missing != nil
}

// unbreakable returns the first name of wants that the user may not break, or nil.
func (s *state) unbreakable(user User, wants []Want) []Name {
	for _, w := range wants {
		if !s.policy.MayBreak(user, w.Name) {
			return []Name{w.Name}
		}
	}
	return nil
}

// checkCaller refuses a command whose token has ended, or whose session is not the caller's.
func (s *state) checkCaller(cmd *Command) (refusal Result, ok bool) {
	if !isFromClient(cmd.Op) {
		return Result{}, true
	}
	if !s.policy.Accepts(cmd.Caller) {
		return Result{Code: Unauthenticated}, false
	}
	if cmd.Session.IsZero() {
		return Result{}, true
	}
	_, closes := cmd.Op.(*CloseSession)
	switch x := s.session(cmd.Session); {
	case x == nil:
		return Result{Code: SessionNotFound, Session: cmd.Session}, false
	case x.User == cmd.Caller.User, closes && s.policy.MayBreak(cmd.Caller.User, Name{}):
		return Result{}, true
	}
	return Result{Code: Forbidden, Session: cmd.Session}, false
}

// checkAcquire refuses an acquire if the table is not yet thawed, or its user has no rule. A repeat needs no rule:
// it takes nothing that the run does not have.
func (s *state) checkAcquire(cmd *Command, op *Acquire) (refusal Result, ok bool) {
	if s.counters.IsFrozen() {
		return Result{Code: Frozen, Run: op.Run}, false
	}
	missing, needsBreak := s.forbidden(cmd.Caller.User, op.guarded(op.Wants), op.First)
	if missing == nil && op.Through != "" {
		missing = s.impassable(Owner{cmd.Caller.User, op.Run}, op)
		needsBreak = missing != nil
	}
	if missing == nil || !op.Extend && s.isRepeat(cmd, op) {
		return Result{}, true
	}
	return Result{Code: Forbidden, Run: op.Run, Missing: missing, NeedsBreak: needsBreak}, false
}

// isRepeat reports whether the run holds all that it asks for, in the session that it asks for.
func (s *state) isRepeat(cmd *Command, op *Acquire) bool {
	r, _ := s.newRequest(cmd, op)
	if r == nil || s.builds.isRaisedBy(r) || s.isDuplicate(s.senderOf(cmd), r) {
		return false
	}
	c := s.claimOf(r)
	if op.TTL > 0 && !op.Persistent {
		return c.held() && s.privateOf(r.Owner(), c.Wants) != nil
	}
	return c.held() && !slices.ContainsFunc(c.own, func(h *Hold) bool { return s.moves(r, h) })
}

package gate

import (
	"cmp"
	"iter"
	"strings"

	"lockd/gate/internal/archive"
	"lockd/gate/internal/cowtree"
	"lockd/gate/internal/packed"
)

// state is the whole content of a table: its records, each in every index that
// finds it. A Table changes its state through the put and drop methods only,
// which keep the indexes, the counts and the hash together. Those of holds are in holds.go.
type state struct {
	epoch    *cowtree.Epoch
	counters Counters
	policy   Policy

	// holdStore contains the holds. holds and requests have one index for each kind of name.
	holdStore *holdStore
	holds     [3]holdIndex
	requests  [3]requestIndex
	// limited has the requests for references with a limit, too.
	limited requestIndex
	// parkable has the requests that can be parked, too. Parking does not change their modes here.
	parkable requestIndex
	// Each request with a selector is also in one of these two, as its Parked says.
	selectors, parkedSelectors selectorIndex
	// privileged has, by number, those of them that might get a resource which is taken or frozen.
	privileged cowtree.Tree[uint64, *Request]

	resources    cowtree.Tree[string, *Resource]
	trackRecords cowtree.Tree[string, *TrackRecord]
	// labelled contains all resources, too, and untaken those for which isTaken is false.
	labelled, untaken labelIndex
	// smallPool is maxSmallPool except in tests.
	smallPool int
	freezes   freezeIndex
	// builds has a hash of its own.
	builds buildIndex

	holdsByRun     index[runKey, runEntry, *Hold]
	holdsBySession index[sessionKey, sessionEntry, *Hold]
	lockDelays     cowtree.Tree[uint64, *Hold]  // by token
	windows        cowtree.Tree[uint64, *Hold]  // by the token of the window
	slots          cowtree.Tree[slotKey, *Hold] // holds with a limit above one
	// stopping has the closed holds that wait for their jobs, by the jobs' sessions.
	stopping cowtree.Tree[sessionKey, *Hold]

	requestsByNumber  cowtree.Tree[uint64, *Request]
	requestsByRun     cowtree.Tree[Owner, *Request]
	requestsBySession cowtree.Tree[sessionKey, *Request]
	latestRequests    cowtree.Tree[*Request, *Request]
	nested            cowtree.Tree[nestedKey, nestedEntry]
	// deferred has the requests that are not in requestsByRun (duplicates.go).
	deferred cowtree.Tree[deferredKey, *Request]
	// removals are requests that have left the queue (removal.go), by number.
	removals      cowtree.Tree[uint64, *Request]
	removalsByRun cowtree.Tree[Owner, *Request]

	tasks          cowtree.Tree[uint64, *Task]
	tasksByStretch cowtree.Tree[Stretch, *Task]
	tasksBySession cowtree.Tree[uint64, *Task]

	sessions cowtree.Tree[uint64, *Session]
	replies  cowtree.Tree[uint64, replyCache] // by session
	usage    cowtree.Tree[usageKey, usage]
	// repliesBySeq contains all replies but those in replyCache.only.
	repliesBySeq cowtree.Tree[sessionKey, *Reply]

	histories cowtree.Tree[Name, history]
	// evictionQueues have the names of all histories, by the order of their newest
	// ending. There is one queue for endedWell and one for endedBadly.
	evictionQueues [2]cowtree.Tree[uint64, Name]
	// breaks are the last MaxBreaks endings of broken holds, by order.
	breaks cowtree.Tree[uint64, *Ending]
	// expiries are the last MaxExpiries endings of expired holds, by order. Level 1 has none.
	expiries cowtree.Tree[uint64, *Ending]
	// spans is the long history. It has a hash of its own.
	spans archive.Archive

	// holdCount, replyCount and endingCount count the records.
	holdCount, replyCount, endingCount int
	// fullRechecks counts the tasks that are still to look at every request.
	fullRechecks int
	// hash is the sum of the hashes of all records.
	hash uint64
}

// runKey is the key of a run's hold on a name. The empty name comes first.
type runKey struct {
	run  Owner
	name Name
}

// sessionKey is the key of a session's hold, request or reply. Number zero comes first.
type sessionKey struct{ session, number uint64 }

// usageKey says whose usage is counted: a name's, an account's, or with both an
// account's at a name.
type usageKey struct {
	name    Name
	account string
}

// usage counts records. A name has its waiting requests.
// An account has its sessions, holds and waiting requests, and its
// requests at each name. There is no usage without a count.
type usage struct {
	usageKey
	waiting, holds, sessions uint32
}

var kinds = [...]Kind{Key, Reference}

func compareNames(a, b Name) int {
	if c := cmp.Compare(a.Kind, b.Kind); c != 0 {
		return c
	}
	return strings.Compare(a.Text, b.Text)
}

func compareOwners(a, b Owner) int {
	if c := strings.Compare(a.Run, b.Run); c != 0 {
		return c
	}
	return cmp.Compare(a.User, b.User)
}

func ownRank(number uint64) uint64 { return number }

var (
	byToken   = &cowtree.Order[uint64, *Hold]{Rank: ownRank}
	byNumber  = &cowtree.Order[uint64, *Request]{Rank: ownRank}
	byID      = &cowtree.Order[uint64, *Session]{Rank: ownRank}
	inOrder   = &cowtree.Order[uint64, *Task]{Rank: ownRank}
	bySession = &cowtree.Order[uint64, replyCache]{Rank: ownRank}
	byBreak   = &cowtree.Order[uint64, *Ending]{Rank: ownRank}
	byEnding  = &cowtree.Order[uint64, Name]{Rank: ownRank}

	requestOfRun = &cowtree.Order[Owner, *Request]{
		Rank:    hashOwner,
		Compare: func(r *Request, run Owner) int { return compareOwners(r.Owner(), run) },
	}
	requestsOfSession = &cowtree.Order[sessionKey, *Request]{
		Rank:    func(k sessionKey) uint64 { return k.session },
		Compare: func(r *Request, k sessionKey) int { return cmp.Compare(r.Number, k.number) },
	}
	usageOrder = &cowtree.Order[usageKey, usage]{
		// Names stay in order, so that waking the requests below a tree copies few nodes.
		Rank: func(k usageKey) uint64 { return hashStart.text(k.account).sum() },
		Compare: func(u usage, k usageKey) int {
			return cmp.Or(compareNames(u.name, k.name), strings.Compare(u.account, k.account))
		},
	}
	taskOfStretch = &cowtree.Order[Stretch, *Task]{
		// The rank differs if only Tree, Pools or Sweep does.
		Rank: func(k Stretch) uint64 { return hashStart.name(k.Name).flag(k.Tree).flag(k.Pools).flag(k.Sweep).sum() },
		Compare: func(x *Task, k Stretch) int {
			if k.Pools || k.Sweep { // a name has one review and one sweep, wherever those stand
				return compareNames(x.Queue.Name, k.Name)
			}
			return cmp.Or(compareNames(x.Queue.Name, k.Name), strings.Compare(x.Queue.From, k.From), x.Queue.After.compare(k.After))
		},
	}
	historyOfName = &cowtree.Order[Name, history]{
		Rank:    hashName,
		Compare: func(h history, n Name) int { return compareNames(h.name, n) },
	}
)

func newState() state {
	epoch := new(cowtree.Epoch)
	s := state{
		epoch:             epoch,
		policy:            allowAll{},
		breaks:            cowtree.New(epoch, byBreak),
		expiries:          cowtree.New(epoch, byBreak),
		limited:           newConflictIndex(epoch, requestsOfName),
		parkable:          newConflictIndex(epoch, requestsOfName),
		selectors:         newSelectorIndex(epoch),
		parkedSelectors:   newSelectorIndex(epoch),
		spans:             archive.New(epoch),
		trackRecords:      cowtree.New(epoch, trackRecordOfText),
		resources:         cowtree.New(epoch, resourceOfText),
		labelled:          newLabelIndex(epoch),
		untaken:           newLabelIndex(epoch),
		smallPool:         maxSmallPool,
		privileged:        cowtree.New(epoch, byNumber),
		freezes:           newFreezeIndex(epoch),
		builds:            newBuildIndex(epoch),
		nested:            cowtree.New(epoch, requestsOfOuterRun),
		slots:             cowtree.New(epoch, bySlot),
		windows:           cowtree.New(epoch, byToken),
		lockDelays:        cowtree.New(epoch, byToken),
		stopping:          cowtree.New(epoch, stoppingOfSession),
		deferred:          cowtree.New(epoch, deferredOfRun),
		requestsByNumber:  cowtree.New(epoch, byNumber),
		requestsByRun:     cowtree.New(epoch, requestOfRun),
		requestsBySession: cowtree.New(epoch, requestsOfSession),
		latestRequests:    cowtree.New(epoch, byUserAndNames),
		removals:          cowtree.New(epoch, byNumber),
		removalsByRun:     cowtree.New(epoch, requestOfRun),
		tasks:             cowtree.New(epoch, inOrder),
		tasksByStretch:    cowtree.New(epoch, taskOfStretch),
		tasksBySession:    cowtree.New(epoch, inOrder),
		sessions:          cowtree.New(epoch, byID),
		replies:           cowtree.New(epoch, bySession),
		repliesBySeq:      cowtree.New(epoch, bySessionAndSeq),
		usage:             cowtree.New(epoch, usageOrder),
		histories:         cowtree.New(epoch, historyOfName),
	}
	for i := range s.evictionQueues {
		s.evictionQueues[i] = cowtree.New(epoch, byEnding)
	}
	for _, k := range kinds {
		s.holds[k] = newConflictIndex(epoch, holdsOfName)
		s.requests[k] = newConflictIndex(epoch, requestsOfName)
	}
	s.holdsByRun.tree, s.holdsBySession.tree = cowtree.New(epoch, holdsOfRun), cowtree.New(epoch, holdsOfSession)
	s.useStore(packed.New(epoch, holdCodec, looseHolds))
	return s
}

// snapshot returns a version that never changes.
func (s *state) snapshot() *state {
	version, store := *s, *s.holdStore
	version.useStore(&store)
	s.epoch.Advance()
	return &version
}

func (s *state) putRequest(r *Request) {
	s.countRequest(r, 1)
	s.requestsByNumber.Set(r.Number, r)
	s.requestsBySession.Set(sessionKey{r.Session.Number, r.Number}, r)
	if r.Latest {
		s.latestRequests.Set(r, r)
	}
	s.hash += hashRequest(r)
	if r.Deferred {
		s.changeDeferredLists(r, addRequest)
		s.deferred.Set(deferredKey{r.Owner(), r.Number}, r)
		return
	}
	for _, w := range r.Wants {
		s.list(r, w.Name)
	}
	s.requestsByRun.Set(r.Owner(), r)
	s.listNested(r)
	s.updatePrivileged(r)
}

func (s *state) dropRequest(r *Request) {
	s.countRequest(r, -1)
	s.requestsByNumber.Delete(r.Number)
	s.requestsBySession.Delete(sessionKey{r.Session.Number, r.Number})
	if r.Latest {
		s.latestRequests.Delete(r)
	}
	s.hash -= hashRequest(r)
	if r.Deferred {
		s.changeDeferredLists(r, removeRequest)
		s.deferred.Delete(deferredKey{r.Owner(), r.Number})
		return
	}
	for _, w := range r.Wants {
		s.unlist(r, w.Name)
	}
	s.requestsByRun.Delete(r.Owner())
	s.unlistNested(r)
	if r.isUnresolved() {
		s.privileged.Delete(r.Number)
	}
}

// list puts a request into the conflict index at one name, if it wants that, as
// what its run would hold there.
func (s *state) list(r *Request, n Name) { s.changeList(r, n, addRequest) }

func (s *state) unlist(r *Request, n Name) { s.changeList(r, n, removeRequest) }

func (s *state) changeList(r *Request, n Name, change func(*queueTree, queueEntry)) {
	w, named := r.want(n)
	if !named {
		return
	}
	if r.isUnresolved() {
		s.changeSelectorLists(r, change)
		return
	}
	w, entry := s.joined(r.Owner(), w), queueEntry{r, n.Text}
	if r.canBeParked() {
		change(s.parkable.of(w), entry)
	}
	if r.Parked {
		w.Mode = nonBlocking
	}
	change(s.requests[n.Kind].of(w), entry)
	if r.Limit > 1 && n.Kind == Reference {
		change(s.limited.of(w), entry)
	}
}

func (s *state) putSession(x *Session) {
	if old, replaced := s.sessions.Set(x.ID.Number, x); replaced {
		s.hash -= hashSession(old)
	} else {
		s.count(usageKey{account: accountOf(x.User, x.Client)}, 0, 0, 1)
	}
	s.hash += hashSession(x)
}

func (s *state) dropSession(x *Session) {
	s.sessions.Delete(x.ID.Number)
	s.count(usageKey{account: accountOf(x.User, x.Client)}, 0, 0, -1)
	s.hash -= hashSession(x)
}

func (s *state) countHold(h *Hold, change int) {
	s.count(usageKey{account: accountOf(h.User, h.Client)}, 0, change, 0)
}

func (s *state) countRequest(r *Request, change int) {
	account := accountOf(r.Caller.User, r.Client)
	s.count(usageKey{account: account}, change, 0, 0)
	for _, w := range r.Wants {
		s.count(usageKey{name: w.Name}, change, 0, 0)
		if account != "" {
			s.count(usageKey{w.Name, account}, change, 0, 0)
		}
	}
}

// count adds to a usage.
func (s *state) count(k usageKey, waiting, holds, sessions int) {
	if k == (usageKey{}) {
		return // a client without an account
	}
	next := s.usage.Update(k)
	if next == nil {
		s.usage.Set(k, usage{k, uint32(waiting), uint32(holds), uint32(sessions)})
		return
	}
	next.waiting += uint32(waiting)
	next.holds += uint32(holds)
	next.sessions += uint32(sessions)
	if next.waiting|next.holds|next.sessions == 0 {
		s.usage.Delete(k)
	}
}

func (s *state) putTask(x *Task) {
	s.tasks.Set(x.Number, x)
	if x.Queue != (Stretch{}) {
		s.tasksByStretch.Set(x.Queue, x)
	}
	if !x.Session.IsZero() {
		s.tasksBySession.Set(x.Session.Number, x)
	}
	if x.Recheck == 1 {
		s.fullRechecks++
	}
	s.hash += hashTask(x)
}

func (s *state) dropTask(x *Task) {
	s.tasks.Delete(x.Number)
	s.tasksByStretch.Delete(x.Queue)
	s.tasksBySession.Delete(x.Session.Number)
	if x.Recheck == 1 {
		s.fullRechecks--
	}
	s.hash -= hashTask(x)
}

// firstTask returns the oldest task, or nil.
func (s *state) firstTask() *Task {
	for x := range s.tasks.All {
		return x
	}
	return nil
}

// usageOf returns how much a name, an account, or an account at a name uses.
func (s *state) usageOf(k usageKey) usage {
	if u, found := s.usage.Get(k); found {
		return u
	}
	return usage{usageKey: k}
}

func (s *state) waitingAt(n Name) uint32 { return s.usageOf(usageKey{name: n}).waiting }

// holdOf returns run's hold on n, or nil.
func (s *state) holdOf(run Owner, n Name) *Hold {
	h, _ := s.holdsByRun.Get(runKey{run, n})
	return h
}

// holdWith returns the hold on n with that token, or nil.
func (s *state) holdWith(n Name, token uint64) *Hold {
	for m := range s.holds[n.Kind].trees {
		for scope := range s.holds[n.Kind].trees[m] {
			if h, found := s.holds[n.Kind].trees[m][scope].Get(indexKey{n.Text, Place{Turn: token}}); found {
				return h
			}
		}
	}
	return nil
}

// holdsOf yields run's holds by name.
func (s *state) holdsOf(run Owner) iter.Seq[*Hold] {
	return func(yield func(*Hold) bool) {
		for h := range s.holdsByRun.From(runKey{run: run}) {
			if h.Owner() != run || !yield(h) {
				return
			}
		}
	}
}

func (s *state) holdsAny(run Owner) bool { return len(first(1, s.holdsOf(run))) > 0 }

// joined returns w joined with what run holds on its name.
func (s *state) joined(run Owner, w Want) Want {
	if own := s.holdOf(run, w.Name); own != nil {
		return own.join(w)
	}
	return w
}

// requestOf returns the request that run waits for, or nil.
func (s *state) requestOf(run Owner) *Request {
	r, _ := s.requestsByRun.Get(run)
	return r
}

// request returns the waiting request with that number, or nil.
func (s *state) request(number uint64) *Request {
	r, _ := s.requestsByNumber.Get(number)
	return r
}

// session returns the live session with that id, or nil.
func (s *state) session(id SessionID) *Session {
	if x, _ := s.sessions.Get(id.Number); x != nil && x.ID == id {
		return x
	}
	return nil
}

// sessionHolds yields the session's holds, oldest grant first.
func (s *state) sessionHolds(number uint64) iter.Seq[*Hold] {
	return func(yield func(*Hold) bool) {
		for h := range s.holdsBySession.From(sessionKey{session: number}) {
			if h.Session.Number != number || !yield(h) {
				return
			}
		}
	}
}

// sessionRequests yields the session's requests, first come first.
func (s *state) sessionRequests(number uint64) iter.Seq[*Request] {
	return func(yield func(*Request) bool) {
		for r := range s.requestsBySession.From(sessionKey{session: number}) {
			if r.Session.Number != number || !yield(r) {
				return
			}
		}
	}
}

// first returns the first items of a sequence, at most most.
func first[T any](most int, items iter.Seq[T]) (list []T) {
	for item := range items {
		if len(list) >= most {
			break
		}
		list = append(list, item)
	}
	return list
}

// idle reports whether the session has neither a hold nor a request.
func (s *state) idle(number uint64) bool {
	return len(first(1, s.sessionHolds(number))) == 0 && len(first(1, s.sessionRequests(number))) == 0
}

// place returns a request's position, from 1, in the longest of the queues that it
// stands in, and that queue's length.
func (s *state) place(r *Request) (position, waiting uint32) {
	var longest Name
	for _, w := range r.Wants {
		if n := s.waitingAt(w.Name); n > waiting {
			longest, waiting = w.Name, n
		}
	}
	ahead := s.requests[longest.Kind].countBefore(longest.Text, r.Place)
	return uint32(ahead) + 1, waiting
}

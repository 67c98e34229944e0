package sim

import (
	"bytes"
	"io"
	"slices"
	"time"

	"lockd/fsm"
	"lockd/gate"
)

// checker sees everything that happens. From the events of the log it keeps simple lists of the
// holds, requests and sessions, and checks against them what nodes do and what clients rely on.
// rules.go has the checks of commands, and calls those of each feature.
type checker struct {
	w *world
	// log has the entries that at least one node has applied, and effects what each must do.
	log     []*entry
	effects []effect
	// answered is the log index of the newest answer that any client has received.
	answered uint64

	// These fields are the state of the table after the last entry of log.
	term     uint64
	token    uint64
	holds    []hold
	requests []request
	freezes  []freeze
	// granting is the request that was granted last.
	granting request
	// arrivals counts the requests that were queued or promoted.
	arrivals uint64
	// keeping is the hold that has just ended and must be kept for its keepFor, or zero.
	keeping hold
	// poolGrants has the last answer to each acquire of a pool.
	poolGrants map[string][]gate.Grant
	// resources has the label os of each.
	resources map[string]string
	sessions  map[uint64]*sessionRecord
	// expired are the sessions that have expired. Those in ending are still in sessions, because tasks have
	// yet to end their holds and requests.
	expired map[uint64]*sessionRecord
	ending  []uint64
	tasks   []*gate.Task
	// windows has all windows by their token. windowsEnded has the holds whose window the present command ends.
	windows      map[uint64]window
	windowsEnded []uint64
	// The valid API tokens of the user have these serials.
	oldestSerial, newestSerial uint64
	// firstAnswers has what became of each numbered command, and joined the numbered commands that
	// wait for a request.
	firstAnswers map[seqKey]*firstAnswer
	joined       map[uint64][]seqKey

	timers map[gate.Timer]*timer

	// relied are the holds that clients rely on. runOf has the run of each token.
	relied []*clientHold
	runOf  map[uint64]string
	// revoked has the tokens that were broken or moved, so that their holders could not know it.
	// replacedBy has the token that replaced another one.
	revoked    map[uint64]bool
	replacedBy map[uint64]uint64
	// treeLocks has the tokens that were granted as persistent tree locks, and not as hotfixes.
	treeLocks map[uint64]bool
	// stoppingUntil has, by the token of a broken hold, the true time until which its holder may keep working.
	stoppingUntil map[uint64]time.Duration
	badEndings    map[gate.Name]badEndings
	// keptTokens has the tokens of all holds that were kept.
	keptTokens map[uint64]bool
}

// effect is what an entry must do on every node.
type effect struct {
	// outcomes is a digest of the outcomes.
	outcomes uint64
	// table is the hash of the table afterwards, or zero if no node has computed it.
	table uint64
}

func newChecker(w *world) *checker {
	return &checker{
		w: w, sessions: make(map[uint64]*sessionRecord), expired: make(map[uint64]*sessionRecord),
		firstAnswers: make(map[seqKey]*firstAnswer), joined: make(map[uint64][]seqKey), timers: make(map[gate.Timer]*timer),
		windows: make(map[uint64]window), poolGrants: make(map[string][]gate.Grant),
		resources: make(map[string]string),
		runOf:     make(map[uint64]string), revoked: make(map[uint64]bool), replacedBy: make(map[uint64]uint64),
		treeLocks: make(map[uint64]bool), stoppingUntil: make(map[uint64]time.Duration),
		badEndings: make(map[gate.Name]badEndings), keptTokens: make(map[uint64]bool),
	}
}

// hashEvery is the number of entries between two comparisons of the table hashes of all nodes.
const hashEvery = 16

// entryApplied checks the outcomes of an entry. The first node that applies it is checked against
// the rules, the others against the first.
func (k *checker) entryApplied(n *node, e *entry, done *fsm.Applied) {
	digest := digestOf(done)
	at := e.index - 1
	switch {
	case at > uint64(len(k.log)):
		k.w.fail("log", "%s applies entry %d after %d", n.name, e.index, len(k.log))
		return
	case at == uint64(len(k.log)):
		k.log = append(k.log, e)
		k.effects = append(k.effects, effect{outcomes: digest})
		k.w.mix(digest)
		for i, p := range e.proposals {
			k.commandApplied(e, p, &done.Outcomes[i], len(k.tasks) > 0 && i == len(e.proposals)-1)
		}
		if done.AccessChange != nil {
			k.usersChanged(done.AccessChange.Op)
			k.commandApplied(e, &proposal{cmd: &gate.Command{}}, &done.Outcomes[len(e.proposals)], true)
		}
		k.tasks = slices.Collect(n.view().AllTasks())
		k.checkTasks()
		k.checkRequestsAreBlocked()
		k.w.stats.Entries++
		k.w.stats.Commands += len(done.Outcomes)
	case k.log[at] != e:
		k.w.fail("log", "%s applies another entry %d than the first node", n.name, e.index)
		return
	case k.effects[at].outcomes != digest:
		k.w.fail("replicas differ", "the outcome of entry %d on %s differs from the first node", e.index, n.name)
	}
	for i := range done.Outcomes {
		for _, t := range done.Outcomes[i].Timers {
			if t.After > 0 {
				k.timerStarted(n, t)
			}
		}
	}
	if e.index%hashEvery == 0 {
		k.checkHash(n)
	}
	if every := k.w.config.CheckEvery; every > 0 && e.index%every == 0 {
		k.checkTable(n)
	}
}

// checkHash compares the table of a node with those of the other nodes at the same index.
func (k *checker) checkHash(n *node) {
	if n.applied == 0 {
		return
	}
	hash := n.view().Hash()
	e := &k.effects[n.applied-1]
	if e.table == 0 {
		e.table = hash
	}
	if e.table != hash {
		k.w.fail("replicas differ", "after entry %d, %s has hash %x, another node %x", n.applied, n.name, hash, e.table)
	}
}

// checkTable writes a snapshot of the node's table and restores it, which checks all invariants.
func (k *checker) checkTable(n *node) {
	k.checkHash(n)
	taken, err := n.fsm.Snapshot()
	var file memorySink
	if err == nil {
		err = taken.Persist(&file)
	}
	restored := fsm.New(fsm.Config{})
	if err == nil {
		err = restored.Restore(io.NopCloser(bytes.NewReader(file.Bytes())))
	}
	if err != nil {
		k.w.fail("table", "%s at %d: %v", n.name, n.applied, err)
		return
	}
	k.w.stats.TableChecks++
	after, _ := restored.View()
	if before := n.view(); before.Hash() != after.Hash() {
		k.w.fail("snapshot", "%s at %d: the hash is %x, after a restore %x", n.name, n.applied, before.Hash(), after.Hash())
	}
}

// digestOf returns a hash of the outcomes of an entry.
func digestOf(done *fsm.Applied) uint64 {
	h := done.Index
	mix := func(x uint64) {
		h = (h ^ x) * 0xff51afd7ed558ccd
		h ^= h >> 32
	}
	text := func(s string) {
		for i := range len(s) {
			h = (h ^ uint64(s[i])) * 0x100000001b3
		}
		mix(uint64(len(s)))
	}
	for i := range done.Outcomes {
		o := &done.Outcomes[i]
		mixResult(mix, &o.Result)
		for j := range o.EndedRequests {
			mix(o.EndedRequests[j].Request)
			mixResult(mix, &o.EndedRequests[j].Result)
		}
		for j := range o.Events {
			e := &o.Events[j]
			mix(uint64(e.Kind) | uint64(e.Mode)<<8 | uint64(e.Scope)<<16)
			mix(e.Token)
			mix(e.Request)
			mix(e.Session.Number)
			mix(uint64(e.At))
			text(e.Name.Text)
			text(e.Run)
		}
		for _, t := range o.Timers {
			mix(uint64(t.Kind))
			mix(t.ID)
			mix(uint64(t.After))
		}
	}
	return h
}

func mixResult(mix func(uint64), x *gate.Result) {
	mix(uint64(x.Code) | uint64(x.Limit)<<8 | uint64(x.Count)<<40)
	mix(x.Session.Number)
	mix(x.Session.Nonce)
	mix(x.Request | uint64(x.Position)<<32)
	mix(uint64(x.At))
	mix(uint64(x.Waited))
	for i := range x.Grants {
		mix(x.Grants[i].Token)
	}
	for i := range x.Conflicts {
		mix(uint64(len(x.Conflicts[i].Holders))<<32 | uint64(x.Conflicts[i].Waiting))
		for j := range x.Conflicts[i].Holders {
			mix(x.Conflicts[i].Holders[j].Token)
		}
	}
	mix(uint64(len(x.Cycle))<<32 | uint64(len(x.Missing)))
}

// The checks of the answers to clients.

// answerReceived checks that an answer is committed and not older than any answer that a client
// had when the call began.
func (k *checker) answerReceived(c *call, index uint64) {
	if index < c.seen {
		k.w.fail("answers", "%s gets an answer of entry %d, but there was one of %d before it called", c.worker.name(), index, c.seen)
	}
	if index > uint64(len(k.log)) {
		k.w.fail("answers", "%s gets an answer of entry %d, which is not committed", c.worker.name(), index)
	}
	k.answered = max(k.answered, index)
}

// readReceived checks a linearizable read (rule 14): it includes everything that was answered before
// the read began, and the worker's own holds.
func (k *checker) readReceived(x *worker, holds []*clientHold, lock gate.Lock, index, seen uint64) {
	if index < seen {
		k.w.fail("reads", "%s reads at entry %d, but there was an answer of %d before", x.name(), index, seen)
	}
	k.answered = max(k.answered, index)
	for _, h := range holds {
		if h.want.Name != lock.Name || !k.reliesOn(h) {
			continue
		}
		if !slices.ContainsFunc(lock.Holders, func(held gate.Hold) bool { return held.Run == h.run }) {
			k.w.fail("reads", "%s holds %v with token %d, but the read at %d does not show it", x.name(), lock.Name, h.token, index)
		}
	}
}

// reliesOn reports whether a client relies on a hold. It does not count if the hold was broken, or
// moved to another session as rule 32 allows: the client learns that from its next keepalive.
func (k *checker) reliesOn(h *clientHold) bool {
	if h.over || h.session != nil && !h.session.alive() {
		h.over = true
		return false
	}
	for token := h.token; token != 0; token = k.replacedBy[token] {
		if k.revoked[token] {
			return false
		}
	}
	return true
}

// clientHolds checks a new hold of a client: no other client may work under a conflicting one.
func (k *checker) clientHolds(h *clientHold) {
	if run := k.runOf[h.token]; run != h.run {
		k.w.fail("answers", "%s is told that it has token %d, which was granted to %q", h.run, h.token, run)
	}
	if !k.worksUnder(h) {
		return
	}
	k.relied = slices.DeleteFunc(k.relied, func(x *clientHold) bool { return !k.worksUnder(x) })
	holders, limit := uint32(1), h.limit
	for _, x := range k.relied {
		if x.run == h.run {
			if areDuplicates(x, h) && clash(x.want, h.want) {
				k.w.fail("client exclusion", "%s and %s both work as %s on %v", h.worker.name(), x.worker.name(), h.run,
					h.want.Name)
			}
			continue
		}
		if x.want.Name == h.want.Name {
			holders, limit = holders+1, lowerLimit(limit, x.limit)
		}
		isKey := h.want.Name.Kind == gate.Key
		isHotfix := k.mayHavePassed(h, x) || k.mayHavePassed(x, h)
		if limit > 0 && holders > limit || !isKey && conflict(x.want, h.want) && !isHotfix {
			k.w.fail("client exclusion", "%s relies on token %d on %s while %s relies on token %d on %s",
				h.worker.name(), h.token, wantText(h.want), x.worker.name(), x.token, wantText(x.want))
		}
	}
	k.relied = append(k.relied, h)
	k.w.stats.ClientHolds++
}

// The checks of time.

// timer is a timer of the table.
type timer struct {
	// Each node has started it at since, by that node's clockOf, to end after that long.
	since, after [maxNodes]time.Duration
}

// sessionRecord is a session as events and clients report it.
type sessionRecord struct {
	ttl       time.Duration
	lockDelay time.Duration
	private   bool
	clientID  gate.ClientID
	// acked is when the newest acknowledged keepalive was sent, in true time.
	acked time.Duration
	// expiredBy is the node that has found the session expired, at expiredAt by its clock.
	expiredBy *node
	expiredAt time.Duration
}

func (k *checker) timerStarted(n *node, t gate.Timer) {
	key := gate.Timer{Kind: t.Kind, ID: t.ID}
	if k.timers[key] == nil {
		k.timers[key] = &timer{}
	}
	k.timers[key].after[n.id] = t.After
	k.timers[key].since[n.id] = n.clockOf(t.Kind)
}

// clockOf returns the clock by which a timer runs. The end of a hold or of a window does not wait for a
// node that stands still.
func (n *node) clockOf(kind gate.TimerKind) time.Duration {
	if kind == gate.MinHold {
		return n.clock()
	}
	return n.clockWithoutStalls()
}

// timerResumed is timerStarted for a new leader, which runs only the rest of a window.
func (k *checker) timerResumed(n *node, t gate.Timer) {
	if left := k.windows[t.ID].left(gate.Wall(n.wall())); t.Kind == gate.MinHold && t.After != left {
		k.w.fail("window", "%s runs the window of token %d for %v, but %v are left", n.name, t.ID, t.After, left)
	}
	k.timerStarted(n, t)
}

func (k *checker) sessionRenewed(n *node, session uint64) {
	if t := k.timers[gate.Timer{Kind: gate.SessionTTL, ID: session}]; t != nil {
		t.since[n.id] = n.clockWithoutStalls()
	}
}

// expiryFound notes which timers of an expiry have not run for their full time.
func (k *checker) expiryFound(p *proposal) {
	check := func(kind gate.TimerKind, ids []uint64) {
		for _, id := range ids {
			key := gate.Timer{Kind: kind, ID: id}
			if t := k.timers[key]; t == nil || p.node.clockOf(kind)-t.since[p.node.id] < t.after[p.node.id] {
				p.tooSoon = append(p.tooSoon, key)
			}
		}
	}
	check(gate.SessionTTL, p.expiry.Sessions)
	check(gate.RequestWait, p.expiry.Requests)
	check(gate.LockDelay, p.expiry.Delays)
	check(gate.MinHold, p.expiry.Windows)
}

// checkTimer is called when a timer ends something. It must have run for its full time.
func (k *checker) checkTimer(p *proposal, kind gate.TimerKind, id uint64) {
	if p.expiry == nil || slices.Contains(p.tooSoon, gate.Timer{Kind: kind, ID: id}) {
		k.w.fail("time", "%s timer %d ends too soon", timerText(kind), id)
	}
}

// sessionEvent checks the beginning or the end of a session.
func (k *checker) sessionEvent(p *proposal, ev *gate.Event) {
	number := ev.Session.Number
	if ev.Kind == gate.EventSessionOpened {
		s := &sessionRecord{}
		switch op := p.cmd.Op.(type) {
		case *gate.OpenSession:
			s.ttl, s.lockDelay = op.TTL, op.LockDelay
		case *gate.Acquire:
			s.ttl, s.private = op.TTL, true
			if op.Open != nil {
				s = &sessionRecord{ttl: op.Open.TTL, lockDelay: op.Open.LockDelay}
				k.w.stats.Reserved++
			}
		}
		if !s.private {
			s.clientID = p.cmd.ClientID
		}
		k.sessions[number] = s
		return
	}
	s := k.sessions[number]
	if s == nil {
		k.w.fail("session", "session %d ends twice", number)
		return
	}
	delete(k.sessions, number)
	for _, h := range k.holds {
		if h.session == number {
			k.w.fail("session", "session %d has ended, but %s still holds %v in it", number, h.run, h.want.Name)
		}
	}
	if (ev.Kind == gate.EventSessionEnded) != k.hasExpired(number) {
		k.w.fail("session", "session %d ends with the event %v; expired: %v", number, ev.Kind, k.hasExpired(number))
	}
	k.ending = slices.DeleteFunc(k.ending, func(x uint64) bool { return x == number })
}

// sessionsExpired notes the sessions that an expiry ends. Their events may follow in later entries. A
// private session may have got its full TTL again: then its timer goes on, or it is closed.
func (k *checker) sessionsExpired(p *proposal, op *gate.Expire, o *gate.Outcome) {
	for _, number := range op.Sessions {
		s := k.sessions[number]
		stops := slices.Contains(o.Timers, gate.Timer{Kind: gate.SessionTTL, ID: number})
		closes := slices.ContainsFunc(o.Events, func(ev gate.Event) bool {
			return ev.Kind == gate.EventSessionClosed && ev.Session.Number == number
		})
		if s == nil || k.hasExpired(number) || s.private && (!stops || closes) {
			continue
		}
		k.checkTimer(p, gate.SessionTTL, number)
		s.expiredBy, s.expiredAt = p.node, p.foundAt
		k.expired[number], k.ending = s, append(k.ending, number)
		k.checkExpiry(number, s)
	}
}

// keepaliveAcknowledged notes an acknowledged keepalive that a client sent at sent, in true time.
func (k *checker) keepaliveAcknowledged(number uint64, sent time.Duration) {
	s := k.sessions[number]
	if s == nil {
		s = k.expired[number]
	}
	if s != nil { // else the client has closed it
		s.acked = max(s.acked, sent)
		k.checkExpiry(number, s)
	}
}

// checkExpiry checks rule 8: a session expires at least its TTL after its last acknowledged keepalive
// was sent, by the clock of the node that found it expired.
func (k *checker) checkExpiry(number uint64, s *sessionRecord) {
	if s.expiredBy == nil || s.acked == 0 {
		return
	}
	if passed := s.expiredAt - (s.expiredBy.origin + s.expiredBy.fromTrue(s.acked)); passed < s.ttl {
		k.w.fail("expiry", "%s expires session %d %v after its last acknowledged keepalive was sent, but its TTL is %v",
			s.expiredBy.name, number, passed, s.ttl)
	}
}

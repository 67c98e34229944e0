package gate

import (
	"cmp"
	"slices"
)

// replyCache is what the table remembers of a session's numbered commands, so that a
// repeat gets the first answer and changes nothing (rule 12). A session that never
// sent a seq has none.
type replyCache struct {
	Acks
	// replies are those that the client has not seen, by seq. Versions of the table
	// share the slice: a change makes a new one.
	replies []*Reply
	// finished counts the replies that wait for no request.
	finished int
}

// applyOnce carries out a command unless its session has sent it before.
func (t *Table) applyOnce(cmd *Command) Result {
	refusal, ok := t.checkCaller(cmd)
	if refusal.Code == SessionNotFound {
		refusal, ok = t.openReserved(cmd)
	}
	if !ok {
		return refusal
	}
	if cmd.Session.IsZero() || cmd.Seq == 0 && cmd.Acked == 0 && len(cmd.Done) == 0 {
		return t.do(cmd)
	}
	cache := t.replyCache(cmd.Session.Number)
	if ok := t.acknowledge(cache, cmd); !ok {
		return Result{Code: Overloaded, Session: cmd.Session}
	}
	switch {
	case cmd.Seq == 0:
		return t.do(cmd)
	case cache.seen(cmd.Seq):
		return Result{Code: StaleRequest, Session: cmd.Session}
	}
	digest := digest(cmd.Op)
	if i, found := cache.find(cmd.Seq); found {
		return t.repeat(cmd, cache.replies[i], digest)
	}
	if cache.finished >= MaxAnswers {
		return Result{Code: Overloaded, Session: cmd.Session}
	}
	result := t.do(cmd)
	if result.Code != Overloaded && result.Code != Frozen && result.Code != SessionNotFound && !result.More {
		t.keepReply(cmd, digest, result)
	}
	return result
}

// repeat answers a command that was applied before. What is in the way of a refused acquire
// is what is in its way today: the reply does not have it.
func (t *Table) repeat(cmd *Command, reply *Reply, digest uint64) Result {
	switch {
	case reply.Digest != digest:
		return Result{Code: SeqReused}
	case reply.Request != 0:
		return t.queuedResult(t.renewCaller(t.request(reply.Request), cmd))
	}
	result := *reply.Result
	if op, ok := cmd.Op.(*Acquire); ok && (result.Code == Occupied || result.Code == Deadlock) {
		result.Repeated = true
		if r, _ := t.newRequest(cmd, op); r != nil {
			c := t.claimOf(r)
			if result.Code == Occupied {
				result.Conflicts = t.occupied(c).Conflicts
			} else {
				result.Cycle, result.Hidden = t.presentCycle(c)
			}
		}
	}
	return result
}

// presentCycle returns the cycle that a claim would close now, as far as the budget lets it find one.
func (t *Table) presentCycle(c claim) (runs []string, hidden bool) {
	t.budget.search.chargeClaim(c)
	if t.budget.search.isSpent() {
		return nil, false
	}
	p, _ := t.placingOf(c, &t.budget.search)
	return p.cycleRuns()
}

// keepReply stores what a command came to, unless it has ended its own session.
func (t *Table) keepReply(cmd *Command, digest uint64, result Result) {
	cache := t.replies.Update(cmd.Session.Number)
	if cache == nil {
		return
	}
	reply := &Reply{Session: cmd.Session.Number, Seq: cmd.Seq, Digest: digest}
	if result.Code == Queued {
		reply.Request = result.Request
	} else {
		reply.Result = &result
	}
	t.putReply(cache, reply)
}

// settleReply stores the result of a command whose request has ended.
func (t *Table) settleReply(j Join, request uint64, result *Result) {
	cache := t.replies.Update(j.Session)
	if cache == nil {
		return
	}
	if i, found := cache.find(j.Seq); found && cache.replies[i].Request == request {
		t.putReply(cache, &Reply{Session: j.Session, Seq: j.Seq, Digest: cache.replies[i].Digest, Result: result})
	}
}

// find returns the place of the seq's reply, and whether there is one.
func (c *replyCache) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(c.replies, seq, func(r *Reply, seq uint64) int { return cmp.Compare(r.Seq, seq) })
}

// seen reports whether the client has said that it saw the seq's reply.
func (a *Acks) seen(seq uint64) bool {
	if seq <= a.Acked {
		return true
	}
	_, found := slices.BinarySearchFunc(a.Done, seq, func(r SeqRange, seq uint64) int {
		switch {
		case r.To < seq:
			return -1
		case r.From > seq:
			return 1
		}
		return 0
	})
	return found
}

// replyCache returns a session's cache, a new one if it has none. The caller may
// change it until another command is carried out.
func (s *state) replyCache(session uint64) *replyCache {
	if cache := s.replies.Update(session); cache != nil {
		return cache
	}
	s.replies.Set(session, replyCache{Acks: Acks{Session: session}})
	return s.replies.Update(session)
}

// repliesOf counts a session's replies, including those that wait for a request.
func (s *state) repliesOf(session uint64) int {
	cache, _ := s.replies.Get(session)
	return len(cache.replies)
}

// putReply adds a reply to a cache, in place of the one with its seq.
func (s *state) putReply(cache *replyCache, r *Reply) {
	if r.Result != nil && len(r.Result.Conflicts)+len(r.Result.Cycle) > 0 {
		short := *r.Result
		short.Conflicts, short.Cycle = nil, nil
		r.Result = &short
	}
	i, found := cache.find(r.Seq)
	next := make([]*Reply, 0, len(cache.replies)+1)
	next = append(append(next, cache.replies[:i]...), r)
	if found {
		s.countReply(cache, cache.replies[i], -1)
		i++
	}
	cache.replies = append(next, cache.replies[i:]...)
	s.countReply(cache, r, 1)
}

// countReply adds a reply to the counts and to the hash, or with n = -1 takes it out.
func (s *state) countReply(cache *replyCache, r *Reply, n int) {
	s.replyCount += n
	s.hash += uint64(n) * hashReply(r)
	if r.Request == 0 {
		cache.finished += n
	}
}

// acknowledge notes which replies the client has seen, and forgets them. It returns
// false, with nothing changed, when the seqs done leave more than MaxDoneRanges gaps.
func (t *Table) acknowledge(cache *replyCache, cmd *Command) bool {
	if cmd.Acked <= cache.Acked && len(cmd.Done) == 0 {
		return true
	}
	acks := Acks{Session: cache.Session, Acked: max(cache.Acked, cmd.Acked), Done: mergeDone(cache.Done, cmd.Done)}
	for len(acks.Done) > 0 && acks.Done[0].From <= acks.Acked+1 {
		acks.Acked = max(acks.Acked, acks.Done[0].To)
		acks.Done = acks.Done[1:]
	}
	if len(acks.Done) > MaxDoneRanges {
		return false
	}
	t.hash += hashAcks(&acks) - hashAcks(&cache.Acks)
	cache.Acks = acks
	var unseen []*Reply
	for _, r := range cache.replies {
		if acks.seen(r.Seq) {
			t.countReply(cache, r, -1)
		} else {
			unseen = append(unseen, r)
		}
	}
	cache.replies = unseen
	return true
}

// dropReplies forgets a session's exactly-once state.
func (s *state) dropReplies(session uint64) {
	cache, _ := s.replies.Delete(session)
	s.hash -= hashAcks(&cache.Acks)
	for _, r := range cache.replies {
		s.countReply(&cache, r, -1)
	}
}

// mergeDone returns the ranges with more seqs, in order and with gaps between.
func mergeDone(ranges []SeqRange, more []uint64) []SeqRange {
	if len(more) == 0 {
		return ranges
	}
	all := slices.Clone(ranges)
	for _, seq := range more {
		all = append(all, SeqRange{seq, seq})
	}
	slices.SortFunc(all, func(a, b SeqRange) int { return cmp.Compare(a.From, b.From) })
	merged := all[:1]
	for _, r := range all[1:] {
		last := &merged[len(merged)-1]
		if r.From <= last.To+1 {
			last.To = max(last.To, r.To)
			continue
		}
		merged = append(merged, r)
	}
	return merged
}

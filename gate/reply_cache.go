package gate

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"lockd/gate/internal/cowtree"
)

// replyCache is what the table remembers of a session's numbered commands, so that a
// repeat gets the first answer and changes nothing (rule 12). A session that never
// sent a seq has none.
type replyCache struct {
	Acks
	// only is the session's one reply that the client has not seen. If it is nil, such replies are in
	// state.repliesBySeq. So a session that sends one command at a time never changes that tree.
	only *Reply
	// count is the number of replies, and finished that of those that wait for no request.
	count, finished int
}

var bySessionAndSeq = &cowtree.Order[sessionKey, *Reply]{
	Rank:    func(k sessionKey) uint64 { return k.session },
	Compare: func(r *Reply, k sessionKey) int { return cmp.Compare(r.Seq, k.number) },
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
	if reply := t.findReply(cache, cmd.Seq); reply != nil {
		return t.repeat(cmd, reply, digest)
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
			switch from := t.senderOf(cmd); {
			case result.Code == Deadlock:
				result.Cycle, result.Hidden = t.presentCycle(c)
			case t.isDuplicate(from, r):
				result.Conflicts = t.refuseDuplicate(from, r).Conflicts
			default:
				result.Conflicts = t.occupied(c).Conflicts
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
	if reply := t.findReply(cache, j.Seq); reply != nil && reply.Request == request {
		t.putReply(cache, &Reply{Session: j.Session, Seq: j.Seq, Digest: reply.Digest, Result: result})
	}
}

// findReply returns the seq's reply, or nil.
func (s *state) findReply(cache *replyCache, seq uint64) *Reply {
	if cache.only != nil && cache.only.Seq == seq {
		return cache.only
	}
	r, _ := s.repliesBySeq.Get(sessionKey{cache.Session, seq})
	return r
}

// eachReply calls yield for the replies of a cache, by seq. It returns false as soon as yield does.
func (s *state) eachReply(cache *replyCache, yield func(*Reply) bool) bool {
	if cache.only != nil {
		return yield(cache.only)
	}
	for r := range s.repliesBySeq.From(sessionKey{session: cache.Session}) {
		if r.Session != cache.Session {
			break
		}
		if !yield(r) {
			return false
		}
	}
	return true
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
	return cache.count
}

// putReply adds a reply to a cache, in place of the one with its seq.
func (s *state) putReply(cache *replyCache, r *Reply) {
	if r.Result != nil && len(r.Result.Conflicts)+len(r.Result.Cycle) > 0 {
		short := *r.Result
		short.Conflicts, short.Cycle = nil, nil
		r.Result = &short
	}
	s.forgetReply(cache, r.Seq)
	s.countReply(cache, r, 1)
	if cache.count == 1 {
		cache.only = r
		return
	}
	if cache.only != nil {
		s.repliesBySeq.Set(sessionKey{cache.Session, cache.only.Seq}, cache.only)
		cache.only = nil
	}
	s.repliesBySeq.Set(sessionKey{cache.Session, r.Seq}, r)
}

// forgetReply removes the seq's reply, if there is one.
func (s *state) forgetReply(cache *replyCache, seq uint64) {
	if r := s.findReply(cache, seq); r != nil {
		s.removeReply(cache, r)
	}
}

// forgetRepliesUpTo removes the replies to seq and to all lower ones.
func (s *state) forgetRepliesUpTo(cache *replyCache, seq uint64) {
	for cache.count > 0 {
		first := cache.only
		if first == nil {
			first, _ = s.repliesBySeq.First(sessionKey{session: cache.Session})
		}
		if first.Seq > seq {
			return
		}
		s.removeReply(cache, first)
	}
}

func (s *state) removeReply(cache *replyCache, r *Reply) {
	if r == cache.only {
		cache.only = nil
	} else {
		s.repliesBySeq.Delete(sessionKey{cache.Session, r.Seq})
	}
	s.countReply(cache, r, -1)
}

// countReply adds a reply to the counts and to the hash, or with n = -1 takes it out.
func (s *state) countReply(cache *replyCache, r *Reply, n int) {
	s.replyCount += n
	cache.count += n
	s.hash += uint64(n) * hashReply(r)
	if r.Request == 0 {
		cache.finished += n
	}
}

// acknowledge notes which replies the client has seen, and forgets them. It returns
// false, with nothing changed, when the seqs done leave too many gaps.
func (t *Table) acknowledge(cache *replyCache, cmd *Command) bool {
	if cmd.Acked <= cache.Acked && len(cmd.Done) == 0 {
		return true
	}
	acks := Acks{Session: cache.Session, Acked: max(cache.Acked, cmd.Acked), Done: mergeDone(cache.Done, cmd.Done)}
	for len(acks.Done) > 0 && acks.Done[0].From <= acks.Acked+1 {
		acks.Acked = max(acks.Acked, acks.Done[0].To)
		acks.Done = acks.Done[1:]
	}
	if limit := t.maxGaps(cache); len(acks.Done) > limit {
		return false
	}
	t.hash += hashAcks(&acks) - hashAcks(&cache.Acks)
	cache.Acks = acks
	t.forgetRepliesUpTo(cache, acks.Acked)
	for _, seq := range cmd.Done {
		t.forgetReply(cache, seq)
	}
	return true
}

// maxGaps bounds the gaps between the seqs that are done. Each waiting command leaves one. If those
// used up the limit, the session could not send the release that they wait for.
func (s *state) maxGaps(cache *replyCache) int {
	if s.has(repliesAllowGaps) {
		return MaxDoneRanges + cache.count
	}
	return MaxDoneRanges
}

// dropReplies forgets a session's exactly-once state.
func (s *state) dropReplies(session uint64) {
	cache, _ := s.replies.Delete(session)
	s.hash -= hashAcks(&cache.Acks)
	s.forgetRepliesUpTo(&cache, math.MaxUint64)
}

// mergeDone returns the ranges with more seqs, in order and with gaps between.
func mergeDone(ranges []SeqRange, more []uint64) []SeqRange {
	if len(more) == 0 {
		return ranges
	}
	more = slices.Clone(more)
	slices.Sort(more)
	all := make([]SeqRange, 0, len(ranges)+len(more))
	for _, seq := range more {
		before := sort.Search(len(ranges), func(i int) bool { return ranges[i].From > seq })
		all = append(all, ranges[:before]...)
		all = append(all, SeqRange{seq, seq})
		ranges = ranges[before:]
	}
	all = append(all, ranges...)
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

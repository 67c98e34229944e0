package gate

// The state hash finds replicas that differ. It is the sum, modulo 2^64, of one
// hash for each record, so that each change keeps it up to date and the order of
// changes does not matter. It does not protect against deliberate collisions.

// hasher hashes the fields of a record, eight bytes at a time. Snapshots contain
// its digests, so a change of the algorithm needs a new level.
type hasher uint64

const (
	hashStart hasher = 0x9e3779b97f4a7c15
	hashPrime hasher = 0xd6e8feb86659fd93
)

// word is a bijection of x for each h, and of h for each x.
func (h hasher) word(x uint64) hasher {
	h = (h ^ hasher(x)) * hashPrime
	return h ^ h>>32
}

// unlessZero is word for a field that a later level has added.
func (h hasher) unlessZero(x uint64) hasher {
	if x == 0 {
		return h
	}
	return h.word(x)
}

func (h hasher) flag(set bool) hasher {
	if set {
		return h.word(1)
	}
	return h.word(0)
}

func (h hasher) text(s string) hasher {
	h = h.word(uint64(len(s)))
	for ; len(s) >= 8; s = s[8:] {
		h = h.word(uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
			uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56)
	}
	var rest uint64
	for i := range len(s) {
		rest |= uint64(s[i]) << (8 * i)
	}
	return h.word(rest)
}

func (h hasher) name(n Name) hasher { return h.word(uint64(n.Kind)).text(n.Text) }

func (h hasher) id(id SessionID) hasher { return h.word(id.Number).word(id.Nonce) }

func (h hasher) caller(c Caller) hasher { return h.text(string(c.User)).word(c.Serial).text(c.Address) }

func (h hasher) want(w Want) hasher {
	return h.name(w.Name).word(uint64(w.Mode)<<8 | uint64(w.Scope))
}

func (h hasher) client(c *Client) hasher {
	if c == nil {
		return h.word(0)
	}
	return h.text(c.Name).text(c.Host).word(uint64(c.PID)).text(c.Address)
}

func (h hasher) window(w *Window) hasher {
	if w == nil {
		return h
	}
	return h.word(w.Token).text(w.Run).word(uint64(w.Start)).word(uint64(w.Length))
}

func (h hasher) keep(k *Keep) hasher {
	if k == nil {
		return h
	}
	return h.word(uint64(k.For)).text(k.Reason).text(k.Failure)
}

func (h hasher) unrepaired(u *Unrepaired) hasher {
	if u == nil {
		return h
	}
	return h.text(u.Reason).text(u.Failure).word(uint64(u.Until))
}

func (h hasher) breaker(by *Breaker) hasher {
	if by == nil {
		return h
	}
	return h.text(by.Reason).caller(by.Caller).client(&by.Client)
}

// sum finishes a hash with the mixing steps of SplitMix64 (Steele, Lea and Flood,
// 2014), so that sums of hashes do not cancel out.
func (h hasher) sum() uint64 {
	x := uint64(h)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func hashOwner(o Owner) uint64 { return hashStart.text(o.Run).sum() }

func hashName(n Name) uint64 { return hashStart.name(n).sum() }

func hashHold(x *Hold) uint64 {
	h := hashStart.word(1).want(x.strength()).word(uint64(x.Ended)<<32 | uint64(x.Limit)).text(string(x.User)).text(x.Run).id(x.Session).
		word(x.Token).word(uint64(x.At)).text(x.Reason).client(x.Client).word(x.Request).word(uint64(x.Delay)).
		word(uint64(x.Slot)).window(x.Window).attributes(x.Attributes).keep(x.Keep).unrepaired(x.Unrepaired).
		unlessZero(uint64(x.Waited))
	if job := x.Stopping; job != nil {
		h = h.word(33).text(job.Run).id(job.Session).word(job.Token).word(uint64(job.LockDelay))
	}
	if x.HasRepaired {
		h = h.word(34).flag(true)
	}
	return h.sum()
}

func hashRequest(r *Request) uint64 {
	h := hashStart.word(2).word(r.Number).word(r.Place.Turn).word(r.Place.Ahead).caller(r.Caller).text(r.Run).id(r.Session).
		flag(r.Persistent).flag(r.Latest).word(uint64(r.MinHold))
	for _, w := range r.Wants {
		h = h.want(w)
	}
	h = h.word(uint64(r.Limit)).word(uint64(r.Wait)).word(uint64(r.At)).text(r.Reason).client(r.Client)
	for _, j := range r.Joins {
		h = h.word(j.Session).word(j.Seq)
	}
	if r.Parked {
		h = h.flag(true)
	}
	if r.Extend || r.NextToken != 0 || r.PromotedBy != nil || r.RemovedBy != nil {
		h = h.flag(r.Extend).word(r.NextToken).breaker(r.PromotedBy).flag(r.RemovedBy != nil).breaker(r.RemovedBy)
	}
	if r.Replaced {
		h = h.word(6)
	}
	if r.Deferred {
		h = h.word(32)
	}
	if r.Nesting != (Nesting{}) {
		h = h.word(28).text(string(r.Nesting.Runs)).text(string(r.Nesting.Through))
	}
	return h.attributes(r.Attributes).sum()
}

// hashSession negates WaitTTL, so that it cannot stand for a ClientID of the same value.
func hashSession(x *Session) uint64 {
	return hashStart.word(3).id(x.ID).text(string(x.User)).word(uint64(x.TTL)).word(uint64(x.LockDelay)).client(x.Client).
		flag(x.Private).word(x.Lost).word(uint64(x.At)).word(x.Restart).unlessZero(uint64(x.ClientID)).
		unlessZero(uint64(-x.WaitTTL)).sum()
}

// hashAcks is zero for a client that has said nothing yet: that is not stored.
func hashAcks(a *Acks) uint64 {
	if a.Acked == 0 && len(a.Done) == 0 {
		return 0
	}
	h := hashStart.word(4).word(a.Session).word(a.Acked)
	for _, r := range a.Done {
		h = h.word(r.From).word(r.To)
	}
	return h.sum()
}

// hashReply leaves out what follows from the command, which x.Digest covers.
func hashReply(x *Reply) uint64 {
	h := hashStart.word(5).word(x.Session).word(x.Seq).word(x.Digest).word(x.Request)
	if r := x.Result; r != nil {
		h = h.word(uint64(r.Code)).word(r.Session.Number).word(uint64(r.At))
		for i := range r.Grants {
			h = h.word(r.Grants[i].Token)
		}
	}
	return h.sum()
}

func hashEnding(e *Ending) uint64 {
	h := hashStart.word(6).word(e.Hold.sum).word(uint64(e.End)).word(e.Order).word(uint64(e.EndedAt)).breaker(e.By)
	if e.Failure != "" {
		h = h.text(e.Failure)
	}
	if e.Overlooked {
		h = h.word(34)
	}
	if e.Unfinished {
		h = h.word(29)
	}
	return h.sum()
}

func hashBreak(e *Ending) uint64 { return hashStart.word(9).word(hashEnding(e)).sum() }

func hashTask(x *Task) uint64 {
	h := hashStart.word(8).word(x.Number).text(string(x.User)).id(x.Session).word(uint64(x.LockDelay)).name(x.Queue.Name).flag(x.Queue.Tree).
		text(x.Queue.From).word(x.Queue.After.Turn).word(x.Queue.After.Ahead).word(x.Recheck)
	if x.Queue.Pools || x.Again {
		h = h.flag(x.Queue.Pools).flag(x.Again)
	}
	if x.Queue.Sweep {
		h = h.flag(true)
	}
	return h.sum()
}

func (s *state) stateHash() uint64 {
	return s.hash + s.spans.Hash() + s.builds.hash + hashCounters(&s.counters)
}

func hashCounters(c *Counters) uint64 {
	h := hashStart.word(7).word(c.Token).word(c.Number).word(c.Ahead).word(c.Ending).word(c.Restart).word(c.Term).
		text(c.Leader).text(c.ClientURL).word(uint64(c.Upgrades)).word(uint64(c.BackupAt)).word(uint64(c.Freeze.Wait)).flag(c.Freeze.Thawing)
	h = h.unlessZero(c.Fence)
	if c.HistorySince != 0 {
		h = h.word(30).word(uint64(c.HistorySince))
	}
	if c.ClockSteps != 0 {
		h = h.word(11).word(uint64(c.ClockSteps))
	}
	return h.sum()
}

// digest tells apart two commands with the same seq (rule 12). It leaves out what
// may differ between copies of one command: an acquire's Resume and Open, and where nodes saw
// the client.
func digest(op Op) uint64 {
	h := hashStart
	anywhere := func(c Client) *Client {
		c.Address = ""
		return &c
	}
	switch op := op.(type) {
	case *Acquire:
		h = h.word(1).text(op.Run).word(uint64(op.Limit)).word(uint64(op.Wait)).flag(op.Persistent).flag(op.Latest).
			word(uint64(op.MinHold)).text(op.Reason).client(anywhere(op.Client))
		for _, w := range op.Wants {
			h = h.want(w)
		}
		h = h.attributes(op.Attributes)
		if op.Extend {
			h = h.flag(true)
		}
	case *Release:
		h = h.word(2).text(op.Run)
		for _, g := range op.Gives {
			h = h.name(g.Name).word(g.Token)
		}
		if op.Withdraw {
			h = h.flag(true)
		}
		if op.Failure != "" || op.NoKeep || op.Close {
			h = h.text(op.Failure).flag(op.NoKeep).flag(op.Close)
		}
		if op.Unfinished {
			h = h.word(29)
		}
		if op.Claim != ImplicitClaim {
			h = h.word(30).word(uint64(op.Claim))
		}
	case *Downgrade:
		h = h.word(3).text(op.Run).want(Want{op.Name, op.Mode, op.Scope}).word(op.Token).
			flag(op.KeepMode).flag(op.KeepScope)
	case *Break:
		h = h.word(4).name(op.Name).word(op.Token).text(op.Reason).client(anywhere(op.Client))
		if op.Request != 0 {
			h = h.word(op.Request)
		}
		if op.Lift {
			h = h.flag(true)
		}
	case *SetFreeze:
		h = h.word(8).name(op.Name).text(op.ID).text(op.Reason).word(uint64(op.For)).client(anywhere(op.Client))
	case *Unfreeze:
		h = h.word(9).name(op.Name).text(op.ID).flag(op.All)
	case *ResetBuildNumber:
		h = h.word(10).name(op.Name)
	case *Promote:
		h = h.word(7).name(op.Name).word(op.Request).text(op.Reason).client(anywhere(op.Client))
	case *SetResource:
		h = h.word(hashResource(&op.Resource)).flag(op.Remove)
		if op.Merge || op.Unset != "" || op.SetsExpect || op.Expect != 0 {
			h = h.flag(op.Merge).text(string(op.Unset)).flag(op.SetsExpect).word(uint64(op.Expect))
		}
	case *ReleaseRun:
		h = h.word(5).text(op.Run)
	case *CloseSession:
		h = h.word(6)
	}
	return h.sum()
}

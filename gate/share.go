package gate

import "slices"

// The table has limits for its sessions, holds and waiting requests. Each account may use a
// tenth of each, so that a client that leaks or floods meets the limit before the others do.

// accountOf returns under which name the table counts what a client uses: its user, or for Nobody
// its address. Without either it is empty, and only the limits of the whole table count.
func accountOf(user User, c *Client) string {
	if user != Nobody || c == nil {
		return string(user)
	}
	return c.Address
}

func (c *Command) account() string {
	switch op := c.Op.(type) {
	case *Acquire:
		return accountOf(c.Caller.User, &op.Client)
	case *OpenSession:
		return accountOf(c.Caller.User, &op.Client)
	}
	return accountOf(c.Caller.User, nil)
}

// exceeds reports whether more uses of something would exceed its limit, or the share
// of an account that uses part of it.
func exceeds(used, more, limit int, account string, ofAccount uint32) bool {
	return used+more > limit || account != "" && int(ofAccount)+more > limit/Share
}

// HasLargeShare reports whether the account of a command has more than a tenth of the table's
// records. While memory is short, such an account must not get more.
func (v *View) HasLargeShare(cmd *Command) bool {
	s := stateIn(v)
	u := s.usageOf(usageKey{account: cmd.account()})
	return Share*int(u.sessions+u.holds+u.waiting) > s.sessions.Len()+s.holdCount+s.requestsByNumber.Len()
}

func (s *state) tooManySessions(account string) bool {
	return exceeds(s.sessions.Len(), 1, MaxSessions, account, s.usageOf(usageKey{account: account}).sessions)
}

func (s *state) tooManyHolds(more int, account string) bool {
	return exceeds(s.holdCount, more, MaxHolds, account, s.usageOf(usageKey{account: account}).holds)
}

// tooManyRequests says so of one more request for wants.
func (s *state) tooManyRequests(wants []Want, account string) bool {
	return exceeds(s.requestsByNumber.Len(), 1, MaxRequests, account, s.usageOf(usageKey{account: account}).waiting) ||
		slices.ContainsFunc(wants, func(w Want) bool {
			return exceeds(int(s.waitingAt(w.Name)), 1, MaxQueue, account, s.usageOf(usageKey{w.Name, account}).waiting)
		})
}

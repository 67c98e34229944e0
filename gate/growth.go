package gate

// Grows reports whether the command could make the table larger. A node that runs out of
// memory or of room in a queue refuses such commands first: what gives a lock back, or
// renews it, must go on.
func (v *View) Grows(cmd *Command) bool {
	s := stateIn(v)
	if cmd.Seq > 0 {
		cache, _ := s.replies.Get(cmd.Session.Number)
		if s.findReply(&cache, cmd.Seq) != nil {
			return false
		}
	}
	switch op := cmd.Op.(type) {
	case *OpenSession:
		return true
	case *Acquire:
		return op.Resume == 0 && (cmd.Seq > 0 || !s.renews(cmd, op) || s.triesForMore(cmd, op))
	case *Release:
		result, _ := s.releasable(cmd, op)
		return cmd.Seq > 0 && result.Code != Released
	case *Break:
		valid, _ := v.Valid(op.Name, op.Token)
		if valid && op.Lift {
			valid = s.holdWith(op.Name, op.Token).isPersistent()
		}
		waiting := s.request(op.Request)
		return cmd.Seq > 0 && !valid && (waiting == nil || !waiting.names(op.Name))
	case *ResetBuildNumber:
		return cmd.Seq > 0
	case *SetResource:
		return cmd.Seq > 0 || !op.Remove
	case *Downgrade, *Promote, *SetFreeze, *Unfreeze: // a person can stop work even when memory is short
		return cmd.Seq > 0
	}
	return false
}

// triesForMore reports whether an acquire that renews is a try for what its run only waits for. That joins no
// request, and may be granted beside it: as a persistent hold, it need not wait as a takeover does.
func (s *state) triesForMore(cmd *Command, op *Acquire) bool {
	hasSession := !cmd.Session.IsZero() || op.TTL != 0
	if op.Wait > 0 && hasSession {
		return false
	}
	r, _ := s.newRequest(cmd, op)
	return !s.claimOf(r).held()
}

// renews reports whether the run of an acquire has all that it asks for, or waits for it
// already.
func (s *state) renews(cmd *Command, op *Acquire) bool {
	r, _ := s.newRequest(cmd, op)
	if r == nil {
		return false
	}
	from := s.senderOf(cmd)
	if own := s.deferredOf(r.Owner(), from, op.TTL > 0); own != nil || s.isDuplicate(from, r) {
		return s.repeatedBy(r, own) != nil
	}
	c, waiting := s.claimOf(r), s.requestOf(r.Owner())
	if c.held() {
		return !s.builds.isRaisedBy(r)
	}
	return waiting != nil && s.mayJoin(r, waiting)
}

package history

import (
	"cmp"
	"fmt"
	"slices"
)

// A table is the state of the model. It is immutable.
type table struct {
	holds []held // sorted
	// highestToken is that of all grants so far.
	highestToken uint64
	// endedSessions are the sessions that have ended, sorted.
	endedSessions []string
	// finished is set by the finish step.
	finished bool
}

type held struct {
	name         Name
	run, session string
	shared, tree bool
	// inSession is also set if the history does not name the session.
	inSession bool
	// limit is that of the acquire.
	limit int
	// token is zero if it is unknown.
	token uint64
	// hasDelay is set if the session has a lock delay, and hasWindow if the acquire had a MinHold. inDelay is set
	// while one of them keeps the name closed. A window that is over by the end of the hold ends right after it.
	hasDelay, hasWindow, inDelay bool
}

// apply returns whether input, which is one of [steps], is possible, and the table after it.
func (t *table) apply(input any) (bool, *table) {
	switch x := input.(type) {
	case finish:
		return true, &table{holds: t.holds, highestToken: t.highestToken, endedSessions: t.endedSessions, finished: true}
	case sessionEnd:
		return t.endSession(x)
	case delayEnd:
		return t.endDelay(x)
	}
	return t.step(input.(*Op))
}

func (t *table) equal(o *table) bool {
	return t.highestToken == o.highestToken && t.finished == o.finished && slices.Equal(t.holds, o.holds) && slices.Equal(t.endedSessions, o.endedSessions)
}

func (t *table) hash() uint64 {
	sum := t.highestToken
	for _, h := range t.holds {
		for _, c := range []byte(h.run) {
			sum = sum*1099511628211 + uint64(c)
		}
	}
	return sum*31 + uint64(len(t.endedSessions))
}

func (t *table) step(op *Op) (bool, *table) {
	if t.finished && op.Outcome == Unknown {
		return true, t
	}
	switch op.Kind {
	case Acquire:
		return t.acquire(op)
	case Release:
		return t.release(op)
	case Downgrade:
		return t.downgrade(op)
	case Break:
		return t.breakHold(op)
	case Read:
		return t.shows(op), t
	}
	panic(fmt.Sprintf("history: %s in a partition", op.Kind))
}

func (t *table) acquire(op *Op) (bool, *table) {
	free := t.free(op) && !slices.Contains(t.endedSessions, op.Session)
	isOwn := func(h held) bool { return h.run == op.Run }
	switch {
	case op.Outcome == Occupied:
		// A reference may also be refused because of an earlier request that waits for another hold.
		return !t.free(op) || !op.Wants[0].Name.IsKey() && len(t.holds) > 0, t
	case !free:
		return false, t
	case op.Any > 0 && (!op.hasRightNames() || slices.ContainsFunc(t.holds, isOwn)):
		return false, t // only one of the alternatives is applied
	}
	n := &table{highestToken: t.highestToken, endedSessions: t.endedSessions, finished: t.finished, holds: slices.Clone(t.holds)}
	for _, w := range op.Wants {
		if w.Token != 0 && w.Token <= t.highestToken {
			return false, t
		}
		n.highestToken = max(n.highestToken, w.Token)
		n.holds = append(n.holds, held{
			name: w.Name, run: op.Run, session: op.Session, shared: w.Shared, tree: w.Tree, token: w.Token, hasDelay: op.Delay > 0,
			hasWindow: op.MinHold > 0, limit: op.Limit, inSession: op.isInSession(),
		})
	}
	slices.SortFunc(n.holds, func(a, b held) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.run, b.run))
	})
	return true, n
}

// free reports whether no hold conflicts with the acquire.
func (t *table) free(op *Op) bool {
	for _, w := range op.Wants {
		same, limit := 0, op.Limit
		for _, h := range t.holds {
			switch {
			case w.Name.IsKey():
				same++
			case (!w.Shared || !h.shared) && (h.name == w.Name || covers(h.tree, h.name, w.Name) || covers(w.Tree, w.Name, h.name)):
				return false
			case h.name == w.Name:
				same, limit = same+1, lowerLimit(limit, h.limit)
			}
		}
		if (w.Name.IsKey() || limit > 0) && same >= max(limit, 1) {
			return false
		}
	}
	return true
}

func covers(tree bool, above, name Name) bool {
	return tree && len(name) > len(above) && name[:len(above)] == above && name[len(above)] == '/'
}

func (t *table) release(op *Op) (bool, *table) {
	n := &table{highestToken: t.highestToken, endedSessions: t.endedSessions, finished: t.finished}
	found := 0
	for _, h := range t.holds {
		mine := !h.inDelay && h.run == op.Run && slices.ContainsFunc(op.Wants, func(w Want) bool {
			return w.Name == h.name && (w.Token == 0 || h.token == 0 || w.Token == h.token)
		})
		if mine {
			found++
			h.inDelay = h.hasWindow
		}
		if !mine || h.inDelay {
			n.holds = append(n.holds, h)
		}
	}
	switch op.Outcome {
	case OK:
		return found == len(op.Wants), n
	case NotHeld:
		return found < len(op.Wants), t
	}
	return found > 0, n
}

// shows reports whether the answer to a read agrees with the table.
func (t *table) shows(op *Op) bool {
	seen := 0
	for _, h := range t.holds {
		if h.name != op.Wants[0].Name {
			continue
		}
		seen++
		if !slices.ContainsFunc(op.Holders, func(x Holder) bool {
			return h.matches(x)
		}) {
			return false
		}
	}
	return seen == len(op.Holders)
}

// matches reports whether x may be the hold.
func (h held) matches(x Holder) bool {
	if h.inDelay {
		return x.Run == "" && (h.token == 0 || x.Token == h.token)
	}
	return x.Run == h.run && (h.token == 0 || x.Token == h.token) && (x.Name.IsKey() || x.Shared == h.shared && x.Tree == h.tree)
}

func (t *table) downgrade(op *Op) (bool, *table) {
	w := op.Wants[0]
	i := slices.IndexFunc(t.holds, func(h held) bool { return !h.inDelay && h.run == op.Run && h.name == w.Name })
	if op.Outcome == NotHeld {
		return i < 0, t
	}
	if i < 0 {
		return false, t
	}
	n := &table{highestToken: t.highestToken, endedSessions: t.endedSessions, finished: t.finished, holds: slices.Clone(t.holds)}
	n.holds[i].shared, n.holds[i].tree = w.Shared, w.Tree
	return true, n
}

// breakHold ends a hold and starts its lock delay. A hold in a session keeps its name closed until its holder lets
// go (rule 33). A history does not show when that is, so the model allows any time.
func (t *table) breakHold(op *Op) (bool, *table) {
	i := slices.IndexFunc(t.holds, func(h held) bool { return !h.inDelay && h.run == op.Run && h.name == op.Wants[0].Name })
	if op.Outcome == NotHeld {
		return i < 0, t
	}
	if i < 0 {
		return false, t
	}
	n := &table{highestToken: t.highestToken, endedSessions: t.endedSessions, finished: t.finished}
	for j, h := range t.holds {
		if j == i {
			h.inDelay = h.startDelay() || h.inSession
		}
		if j != i || h.inDelay {
			n.holds = append(n.holds, h)
		}
	}
	return true, n
}

// startDelay starts the lock delay of the hold. It returns false if there is none.
func (h *held) startDelay() bool {
	h.inDelay = h.hasDelay && (!h.shared || h.name.IsKey() || h.limit > 0)
	return h.inDelay
}

func (t *table) endDelay(x delayEnd) (bool, *table) {
	if t.finished {
		return true, t
	}
	n := &table{highestToken: t.highestToken, endedSessions: t.endedSessions, finished: t.finished}
	for _, h := range t.holds {
		if h.run != x.run || h.name != x.name || !h.inDelay {
			n.holds = append(n.holds, h)
		}
	}
	return len(n.holds) < len(t.holds), n
}

func (t *table) endSession(x sessionEnd) (bool, *table) {
	if t.finished && !x.certain {
		return true, t
	}
	ended := 0
	n := &table{highestToken: t.highestToken, finished: t.finished, endedSessions: slices.Sorted(slices.Values(append(slices.Clone(t.endedSessions), x.session)))}
	for _, h := range t.holds {
		if h.session == x.session && !h.inDelay {
			ended++
			if h.inDelay = h.hasWindow; !h.inDelay && (x.closed || !h.startDelay()) {
				continue
			}
		}
		n.holds = append(n.holds, h)
	}
	return x.certain || ended > 0, n
}

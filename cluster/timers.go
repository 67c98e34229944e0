package cluster

import (
	"context"
	"encoding/binary"
	"time"

	"lockd/cluster/timekeeper"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// startTimers starts every timer of the table. Entries that
// are applied meanwhile wait in setTimers.
func (l *leaderState) startTimers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	view, _ := l.node.fsm.View()
	now := l.node.config.Clock()
	l.timers = timekeeper.New(now, l.node.config.Timing.Stall, view.Timers(gate.Wall(now.UnixMilli())))
}

func (l *leaderState) setTimers(a *fsm.Applied) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timers == nil {
		return
	}
	now := l.node.config.Clock()
	for i := range a.Outcomes {
		for _, timer := range a.Outcomes[i].Timers {
			l.timers.Set(timer, now)
		}
	}
	select {
	case l.timersChanged <- struct{}{}:
	default:
	}
}

// runTimers proposes expiries until the term ends. One expiry is in flight at a time,
// and timers that come due meanwhile go into the next. An expiry that failed is
// proposed again unchanged.
func (l *leaderState) runTimers() {
	var (
		timing   = l.node.config.Timing
		clock    = l.node.config.Clock
		timer    = time.NewTimer(0)
		applied  = make(chan error, 1)
		expiry   timekeeper.Expiry
		inFlight bool
	)
	defer timer.Stop()
	for {
		select {
		case <-l.lost:
			return
		case <-timer.C:
		case <-l.timersChanged:
		case err := <-applied:
			inFlight = false
			if err == nil {
				l.settle(expiry)
				expiry = timekeeper.Expiry{}
			}
		}
		if !l.node.mayFreeLocks() {
			timer.Reset(timing.Tick)
			continue
		}
		l.mu.Lock()
		if expiry.Empty() {
			expiry = l.timers.Due(clock(), MaxExpired)
		}
		next, any := l.timers.Next(clock())
		l.mu.Unlock()
		if !expiry.Empty() && !inFlight {
			inFlight = true
			l.expire(expiry, applied)
		}
		if !any {
			continue
		}
		if next > timing.Tick || inFlight {
			next = timing.Tick
		}
		timer.Reset(next)
	}
}

// expire proposes the expiry and sends the result to applied, after a pause if it failed. It also pauses
// after work that the table had left over, longer on busy nodes, so that clients get most of their time.
func (l *leaderState) expire(expiry timekeeper.Expiry, applied chan<- error) {
	if expiry.Unfinished {
		l.node.continuations.Add(1)
	}
	cmd := &gate.Command{Op: &gate.Expire{Term: l.term, Seen: expiry.Seen, Sessions: expiry.Sessions, Requests: expiry.Requests, Delays: expiry.Delays, Windows: expiry.Windows}}
	timers := expiry
	timers.Unfinished = false
	onlyContinues := timers.Empty()
	l.goroutines.Go(func() {
		began, pause := l.node.config.Clock(), time.Duration(0)
		_, err := l.node.commitCommand(cmd)
		if err != nil {
			l.node.logger.Warn("expiry not applied", "term", l.term, "error", err)
			pause = l.node.config.Timing.RetryPause
		} else if onlyContinues {
			pause = min(continuationPauses*l.node.config.Clock().Sub(began), maxContinuationPause)
		}
		if pause > 0 {
			select {
			case <-l.lost:
			case <-time.After(pause):
			}
		}
		applied <- err
	})
}

func (l *leaderState) settle(expiry timekeeper.Expiry) {
	l.mu.Lock()
	l.timers.Settle(expiry)
	l.mu.Unlock()
	l.expired.notify()
}

// ttlLeft returns how much of the session's TTL is left.
func (l *leaderState) ttlLeft(id gate.SessionID) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.timers.Left(id.Number, l.node.config.Clock())
}

// formerTerm has what was left of the timers when this node stopped leading.
type formerTerm struct {
	number uint64
	timers []timekeeper.Remaining
	// seen is the highest restart of a session that the timers include.
	seen uint64
}

// stopTimers keeps what is left of the timers for the next leader. Keepalives that arrive
// later do not count any more: see renew.
func (l *leaderState) stopTimers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timers == nil {
		return
	}
	former := &formerTerm{number: l.term}
	former.timers, former.seen = l.timers.Remaining(l.node.config.Clock())
	l.node.formerTerm.Store(former)
}

// resumeTimers asks the last leader how much was left of its timers. Otherwise a client
// could have leadership transferred in a loop, and nothing would ever expire.
//
// The answer is safe to use, whatever has become of that leader: it acknowledges a keepalive
// only if a quorum still followed it after the keepalive had arrived. That quorum elected
// this node before this node asked, so the answer has every keepalive that was, or will be,
// acknowledged.
func (l *leaderState) resumeTimers() {
	latest := l.node.latestTerm.Load()
	if latest.number != l.term || latest.previous == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), l.node.config.Timing.Answer)
	defer cancel()
	l.goroutines.Go(func() {
		select {
		case <-l.lost:
			cancel()
		case <-ctx.Done():
		}
	})
	if err := l.resumeFrom(ctx, latest.previous); err != nil {
		l.node.logger.Info("timers start again with their full time: the last leader did not say what was left of them",
			"leader", latest.previous.leader, "term", latest.previous.number, "error", err)
	}
}

func (l *leaderState) resumeFrom(ctx context.Context, previous *term) error {
	n := l.node
	for asked := 0; ; asked += MaxTimersAsked {
		request := binary.AppendUvarint(binary.AppendUvarint(nil, previous.number), uint64(asked))
		var (
			response []byte
			err      error
		)
		if previous.leader == n.config.ID {
			response = n.serveTimers(ctx, request)
		} else if response, err = n.call(ctx, raft.ServerID(previous.leader), kindTimers, request); err != nil {
			return err
		}
		timers, seen, err := decodeTimers(response)
		if err != nil {
			return err
		}
		l.mu.Lock()
		l.timers.Resume(timers, seen, n.config.Clock())
		l.mu.Unlock()
		if len(timers) < MaxTimersAsked {
			return nil
		}
	}
}

// serveTimers answers with what was left of the timers when this node stopped leading in the
// term that is asked for. It waits until this node has learned that it lost that term.
func (n *Node) serveTimers(ctx context.Context, payload []byte) []byte {
	d := &decoder{rest: payload}
	number, first := d.number(), d.number()
	if d.err != nil {
		return []byte{statusFailed}
	}
	for {
		changed := n.leaderChanged.changed()
		leading, former := n.leading.Load(), n.formerTerm.Load()
		if former != nil && former.number == number {
			return former.appendTimers([]byte{statusOK}, first)
		}
		if leading == nil || leading.term != number {
			return []byte{statusNotApplied}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return []byte{statusNotApplied}
		}
	}
}

// appendTimers appends up to MaxTimersAsked timers, from the given one on.
func (f *formerTerm) appendTimers(b []byte, first uint64) []byte {
	b = binary.AppendUvarint(b, f.seen)
	first = min(first, uint64(len(f.timers)))
	last := min(first+MaxTimersAsked, uint64(len(f.timers)))
	for _, t := range f.timers[first:last] {
		b = binary.AppendUvarint(append(b, byte(t.Kind)), t.ID)
		b = binary.AppendUvarint(b, uint64(t.Left))
	}
	return b
}

func decodeTimers(response []byte) (timers []timekeeper.Remaining, seen uint64, err error) {
	d := &decoder{rest: response}
	if err := errorOf(d.byte()); err != nil {
		return nil, 0, err
	}
	seen = d.number()
	for d.more() {
		timers = append(timers, timekeeper.Remaining{Kind: gate.TimerKind(d.byte()), ID: d.number(), Left: time.Duration(d.number())})
	}
	return timers, seen, d.err
}

package supervise

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

// ping asks the witness for a sign of life. The C library reserves this signal, so that no user sends it.
const ping = syscall.Signal(32)

// recipients is a set of the three processes that report signals.
type recipients int

const (
	atParent recipients = 1 << iota
	atSupervisor
	atWitness
)

func (r recipients) has(all recipients) bool { return r&all == all }

// A sighting is one signal that was sent. Its recipients tell whether the job has got it, too.
type sighting struct {
	// signal is 0 for a sighting that only lets time pass.
	signal syscall.Signal
	by     recipients
	// at is the uptime of the first report, and ping the number of the ping that was sent then.
	at   time.Duration
	ping int
	// isProbed says that the parent has been asked whether it got the signal, too.
	isProbed bool
}

// isDoubtful reports whether only the witness has reported a TERM. Either the parent is slow to report a signal to
// the group, or a CI runner has signalled the witness alone and now waits for its exit.
func (s sighting) isDoubtful() bool { return s.signal == syscall.SIGTERM && s.by == atWitness }

// reachedAll reports whether the signal was sent to all processes, as systemd does.
func (s sighting) reachedAll() bool { return s.by.has(atParent | atSupervisor) }

// reachedGroup reports whether the signal was sent to the caller's process group, as a terminal, timeout(1) and
// "kill %1" do. The witness and the supervisor have the same name, so pkill may reach these two alone.
func (s sighting) reachedGroup() bool {
	return s.reachedAll() || s.by&(atWitness|atSupervisor) == atWitness
}

// A relay joins the reports of the parent, the supervisor and the witness to sightings.
type relay struct {
	// own receives the supervisor's signals, which are those in forwarded.
	own       chan os.Signal
	forwarded []os.Signal
	// witness is nil where the system has none, and once no signal matters any more.
	witness *witness
	// pings counts those that were sent, and pongs those that the witness has reported.
	pings, pongs int
	// pending has the sightings that may get more reports, the oldest first.
	pending []sighting
	// echoes says for how long the parent may still report a signal that has reached the group. Only the
	// time counts in which the parent runs.
	echoes map[syscall.Signal]time.Duration
}

func newRelay() *relay {
	return &relay{own: make(chan os.Signal, 64), forwarded: forwarded(), echoes: make(map[syscall.Signal]time.Duration)}
}

func (r *relay) listen() { signal.Notify(r.own, r.forwarded...) }

// takeOwn returns the signals that this process has got and not yet noted.
func (r *relay) takeOwn() []syscall.Signal { return takeSignals(r.own) }

// note records that one recipient has got s.
func (r *relay) note(s syscall.Signal, by recipients) {
	switch {
	case s == ping:
		r.pongs++
		return
	case s == syscall.SIGCONT && by == atSupervisor: // the parent sends that to the supervisor itself
		return
	case !slices.Contains(r.forwarded, os.Signal(s)): // the witness reports all
		return
	}
	for i, earlier := range r.pending {
		if earlier.signal == s && (by == atWitness || !earlier.by.has(by)) {
			r.pending[i].by |= by
			return
		}
	}
	r.add(s, by)
}

func (r *relay) add(s syscall.Signal, by recipients) {
	if r.witness != nil {
		r.pings++
		_ = syscall.Kill(r.witness.pid, ping) // it reports lower numbers first
	}
	r.pending = append(r.pending, sighting{signal: s, by: by, at: uptime(), ping: r.pings})
}

// awaitStragglers keeps the relay busy until each signal that was sent before now has been reported.
func (r *relay) awaitStragglers() { r.add(0, 0) }

// isIdle reports whether no request to stop is on its way.
func (r *relay) isIdle() bool {
	return !slices.ContainsFunc(r.pending, func(s sighting) bool { return s.signal == 0 || asksToEnd(s.signal) })
}

// awaitsPong reports whether the witness has yet to report the last ping, and still has time for that.
func (r *relay) awaitsPong() bool {
	if r.witness == nil || r.pongs >= r.pings || len(r.pending) == 0 {
		return false
	}
	return timeUntil(r.pending[0].at+groupDelay) > 0
}

// parentHasRun is called for each heartbeat.
func (r *relay) parentHasRun() {
	for s, left := range r.echoes {
		r.echoes[s] = max(0, left-heartbeatInterval)
	}
}

// parentHasAnswered is called when the parent has reported all its signals after a probe.
func (r *relay) parentHasAnswered() {
	for i, s := range r.pending {
		if s.isProbed && s.isDoubtful() {
			r.pending[i].by = atSupervisor // the job has not got it, so it is forwarded like that
		}
	}
}

// pause returns the time until the next sighting is complete.
func (r *relay) pause() time.Duration {
	if len(r.pending) == 0 {
		return never
	}
	next := r.pending[0]
	isWitnessLate := r.witness != nil && r.pongs < next.ping
	isParentLate := next.by == atSupervisor|atWitness
	awaitsAnswer := next.isProbed && next.isDoubtful()
	if isWitnessLate || isParentLate || awaitsAnswer {
		return timeUntil(next.at + groupDelay)
	}
	return timeUntil(next.at + broadcastDelay)
}

// takeDue removes the sightings that are complete, and returns those that the job must hear of. It first calls
// probe for a doubtful one.
func (r *relay) takeDue(probe func()) (due []sighting) {
	for r.pause() <= 0 {
		if next := &r.pending[0]; next.isDoubtful() && !next.isProbed {
			next.isProbed = true
			probe()
			continue
		}
		due = r.moveFirst(due)
	}
	return due
}

// takeAll is takeDue without the wait for more reports.
func (r *relay) takeAll() (all []sighting) {
	for len(r.pending) > 0 {
		all = r.moveFirst(all)
	}
	return all
}

func (r *relay) moveFirst(to []sighting) []sighting {
	first := r.pending[0]
	r.pending = r.pending[1:]
	isEcho := first.by == atParent && r.echoes[first.signal] > 0
	if first.signal == 0 || isEcho {
		return to
	}
	if first.reachedGroup() {
		r.echoes[first.signal] = groupDelay
	}
	return append(to, first)
}

// A witness is a process that stays in the process group and reports the signals that it gets. Its methods accept nil.
type witness struct {
	pid      int
	reported chan syscall.Signal
}

func (w *witness) signals() <-chan syscall.Signal {
	if w == nil {
		return nil
	}
	return w.reported
}

func (w *witness) is(p process) bool { return w != nil && w.pid == p.pid }

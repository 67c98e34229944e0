package timekeeper

import (
	"cmp"
	"container/heap"
	"iter"
	"math"
	"time"

	"lockd/gate"
)

// Keeper runs the timers of one term.
//
// Its own time stands still while the process does: if two calls are further apart
// than the stall that New was given, the time between them does not count. A process
// that was paused could not receive keepalives, so their absence proves nothing.
// That time does count for a min_hold and a hold_for, whose ends people read from a clock.
type Keeper struct {
	stall time.Duration
	// last is the time of the last call, elapsed the keeper's own time then.
	last    time.Time
	elapsed time.Duration
	timers  map[timerKey]*timer
	running timerHeap
	// latestRestart is the highest Timer.Restart so far.
	latestRestart uint64
}

type timerKey struct {
	kind gate.TimerKind
	id   uint64
}

type timer struct {
	key      timerKey
	duration time.Duration
	// deadline is in the keeper's own time.
	deadline time.Duration
	// position is the timer's index in the heap, -1 while its expiry is proposed.
	position int
	// restart is the Timer.Restart with which New started the timer, or startedHere.
	restart uint64
}

// startedHere marks a timer that this keeper started after New.
const startedHere = math.MaxUint64

func (t *timer) isExpiring() bool { return t.position < 0 }

// Expiry is one batch of timers that are over: the numbers of sessions and
// requests, and the tokens of lock delays and windows.
type Expiry struct {
	Sessions, Requests, Delays, Windows []uint64
	// Unfinished says that the table has tasks: any command, also an empty one, goes on with
	// them.
	Unfinished bool
	// Seen is the highest Timer.Restart that the keeper knew. The table ignores the
	// expiry of a timer that a later command restarted.
	Seen uint64
}

// Empty reports whether no timer is over.
func (e *Expiry) Empty() bool {
	return len(e.Sessions)+len(e.Requests)+len(e.Delays)+len(e.Windows) == 0 && !e.Unfinished
}

// New returns a keeper that runs the timers of the table with their full durations.
func New(now time.Time, stall time.Duration, timers iter.Seq[gate.Timer]) *Keeper {
	k := &Keeper{stall: stall, last: now, timers: make(map[timerKey]*timer)}
	for set := range timers {
		k.Set(set, now)
		k.timers[timerKey{set.Kind, set.ID}].restart = set.Restart
	}
	return k
}

// Remaining says how much is left of a timer: nothing while its expiry is proposed.
type Remaining struct {
	Kind gate.TimerKind
	ID   uint64
	Left time.Duration
}

// Remaining returns what is left of all timers, for Resume. seen is the highest
// Timer.Restart that the keeper knew.
func (k *Keeper) Remaining(now time.Time) (all []Remaining, seen uint64) {
	k.advance(now)
	all = make([]Remaining, 0, len(k.timers))
	for key, t := range k.timers {
		r := Remaining{Kind: key.kind, ID: key.id}
		if !t.isExpiring() {
			r.Left = max(0, t.deadline-k.elapsed)
		}
		all = append(all, r)
	}
	return all, k.latestRestart
}

// Resume lets timers go on from where the keeper of the last leader stopped: all and seen
// are its Remaining. Timers that were started since keep their full time. A window takes the
// remaining time even if that is longer, because New had only its date to go by.
func (k *Keeper) Resume(all []Remaining, seen uint64, now time.Time) {
	k.advance(now)
	for _, r := range all {
		t := k.timers[timerKey{r.Kind, r.ID}]
		if t == nil || t.isExpiring() {
			continue
		}
		if r.Kind == gate.MinHold {
			t.deadline = k.elapsed + r.Left
		} else if t.restart <= seen {
			t.deadline = min(t.deadline, k.elapsed+r.Left)
		}
		heap.Fix(&k.running, t.position)
	}
}

// advance moves the keeper's own time to now. Callers read the clock before they get
// the keeper's lock, so now may be earlier than in the call before.
func (k *Keeper) advance(now time.Time) {
	passed := now.Sub(k.last)
	if passed <= 0 {
		return
	}
	k.last = now
	if passed <= k.stall {
		k.elapsed += passed
		return
	}
	for _, t := range k.running {
		if t.key.kind == gate.MinHold {
			t.deadline -= passed
		}
	}
	heap.Init(&k.running)
}

// Set starts the timer with its full duration, whether it runs or not. It removes the
// timer if After is zero.
func (k *Keeper) Set(set gate.Timer, now time.Time) {
	k.advance(now)
	key := timerKey{set.Kind, set.ID}
	if set.After <= 0 {
		k.remove(key)
		return
	}
	k.latestRestart = max(k.latestRestart, set.Restart)
	t := k.timers[key]
	if t == nil {
		t = &timer{key: key, position: -1}
		k.timers[key] = t
	}
	t.duration = cmp.Or(set.First, set.After)
	k.restart(t)
	t.duration = set.After
}

// restart gives the timer its full duration again. An expiry that was proposed before
// does not end it.
func (k *Keeper) restart(t *timer) {
	t.deadline, t.restart = k.elapsed+t.duration, startedHere
	if t.isExpiring() {
		heap.Push(&k.running, t)
	} else {
		heap.Fix(&k.running, t.position)
	}
}

func (k *Keeper) remove(key timerKey) {
	t := k.timers[key]
	if t == nil {
		return
	}
	if !t.isExpiring() {
		heap.Remove(&k.running, t.position)
	}
	delete(k.timers, key)
}

// Keepalive gives the session its full TTL again. It returns false, and does nothing,
// if the session has no timer or its expiry was proposed.
func (k *Keeper) Keepalive(session uint64, now time.Time) bool {
	k.advance(now)
	t := k.timers[timerKey{gate.SessionTTL, session}]
	if t == nil || t.isExpiring() {
		return false
	}
	k.restart(t)
	return true
}

// IsExpiring reports whether the session's expiry was proposed and is not settled.
func (k *Keeper) IsExpiring(session uint64) bool {
	t := k.timers[timerKey{gate.SessionTTL, session}]
	return t != nil && t.isExpiring()
}

// Left returns how much of the session's TTL is left, false if no timer of it runs.
func (k *Keeper) Left(session uint64, now time.Time) (time.Duration, bool) {
	k.advance(now)
	t := k.timers[timerKey{gate.SessionTTL, session}]
	if t == nil || t.isExpiring() {
		return 0, false
	}
	return max(0, t.deadline-k.elapsed), true
}

// Due returns up to most timers that are over. They are expiring from now on, until
// Settle or Set.
func (k *Keeper) Due(now time.Time, most int) Expiry {
	k.advance(now)
	e := Expiry{Seen: k.latestRestart}
	for range most {
		if len(k.running) == 0 || k.running[0].deadline > k.elapsed {
			break
		}
		t := heap.Pop(&k.running).(*timer)
		switch t.key.kind {
		case gate.SessionTTL:
			e.Sessions = append(e.Sessions, t.key.id)
		case gate.RequestWait:
			e.Requests = append(e.Requests, t.key.id)
		case gate.LockDelay:
			e.Delays = append(e.Delays, t.key.id)
		case gate.MinHold:
			e.Windows = append(e.Windows, t.key.id)
		case gate.Unfinished:
			e.Unfinished = true
		}
	}
	return e
}

// Settle records that the expiry was applied. It removes the timers that are still
// expiring: their sessions, requests and delays had ended before.
func (k *Keeper) Settle(e Expiry) {
	settle := func(kind gate.TimerKind, ids []uint64) {
		for _, id := range ids {
			if t := k.timers[timerKey{kind, id}]; t != nil && t.isExpiring() {
				delete(k.timers, t.key)
			}
		}
	}
	settle(gate.SessionTTL, e.Sessions)
	settle(gate.RequestWait, e.Requests)
	settle(gate.LockDelay, e.Delays)
	settle(gate.MinHold, e.Windows)
	settle(gate.Unfinished, []uint64{0})
}

// Next returns the time until the next timer is over, false if none runs.
func (k *Keeper) Next(now time.Time) (time.Duration, bool) {
	k.advance(now)
	if len(k.running) == 0 {
		return 0, false
	}
	return max(0, k.running[0].deadline-k.elapsed), true
}

// timerHeap implements heap.Interface, with the earliest deadline first.
type timerHeap []*timer

func (h timerHeap) Len() int           { return len(h) }
func (h timerHeap) Less(i, j int) bool { return h[i].deadline < h[j].deadline }
func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i, j
}

func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	t.position = len(*h)
	*h = append(*h, t)
}

func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	t.position = -1
	return t
}

package sim

import (
	"container/heap"
	"fmt"
	"io"
	"time"
)

// world is a simulation in progress. It runs one event after the other in one goroutine.
type world struct {
	config Config
	params parameters
	rng    rng
	now    time.Duration
	events eventQueue
	// serial numbers the events in the order in which they are scheduled.
	serial uint64

	nodes   []*node
	clients []*client
	// processes are the nodes and the clients, by id.
	processes []*process
	// cut has, for each process, a bit set of the processes that it cannot reach.
	cut []uint64
	// badUntil is when the network stops losing many messages.
	badUntil time.Duration
	// healed is set after the last fault.
	healed bool

	storage storage
	checker *checker
	// active is the number of workers that have operations left.
	active  int
	stats   Stats
	digest  uint64
	trace   io.Writer
	failure *Failure
}

// event is a call of do at a virtual time. If process is not nil, the event is dropped when
// that process has crashed in the meantime.
type event struct {
	at      time.Duration
	serial  uint64
	process *process
	life    uint32
	do      func()
}

// eventQueue is a heap of events by time and serial.
type eventQueue []*event

func (q eventQueue) Len() int { return len(q) }
func (q eventQueue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].serial < q[j].serial
}
func (q eventQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *eventQueue) Push(x any)   { *q = append(*q, x.(*event)) }
func (q *eventQueue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = nil
	*q = (*q)[:last]
	return e
}

// schedule calls do on process p after a delay in true time. Without a process, p is nil.
func (w *world) schedule(p *process, delay time.Duration, do func()) {
	e := &event{at: w.now + delay, process: p, do: do}
	if p != nil {
		e.life = p.life
	}
	w.push(e)
}

func (w *world) push(e *event) {
	w.serial++
	e.serial = w.serial
	heap.Push(&w.events, e)
}

// step runs the next event. Events of a paused process wait until the pause is over.
func (w *world) step() {
	e := heap.Pop(&w.events).(*event)
	w.now = e.at
	if p := e.process; p != nil {
		switch {
		case p.down || p.life != e.life:
			return
		case p.paused():
			e.at = p.pausedUntil
			w.push(e)
			return
		}
	}
	w.stats.Events++
	w.mix(uint64(e.at))
	e.do()
}

// run runs events until done returns true. It returns false if that takes longer than until
// the given time, or if a check fails.
func (w *world) run(until time.Duration, done func() bool) bool {
	for w.failure == nil && !done() {
		if w.now > until || len(w.events) == 0 {
			return false
		}
		w.step()
	}
	return w.failure == nil
}

// send delivers a message by calling do on the receiver. The message may be lost or late.
func (w *world) send(from, to *process, r *rng, do func()) {
	delay, arrives := w.latency(r)
	switch {
	case from == to:
		do()
	case arrives && w.cut[from.id]&(1<<to.id) == 0:
		w.schedule(to, delay, do)
	}
}

// latency decides whether and when a message arrives.
func (w *world) latency(r *rng) (delay time.Duration, arrives bool) {
	lost, late := w.params.lost, w.params.late
	if w.now < w.badUntil {
		lost, late = 200, 100
	}
	fate := r.n(1000)
	delay = r.between(minLatency, maxLatency)
	switch {
	case w.healed:
	case fate < lost:
		return 0, false
	case fate < lost+late:
		delay = r.between(maxLatency, maxDelay)
	}
	return delay, true
}

// mix adds x to the digest of the history.
func (w *world) mix(x uint64) {
	h := (w.digest ^ x) * 0xff51afd7ed558ccd
	w.digest = h ^ h>>32
}

// log writes a line of the trace. Callers check tracing first, because formatting is slow.
func (w *world) log(format string, args ...any) {
	fmt.Fprintf(w.trace, "%12.6f  %s\n", w.now.Seconds(), fmt.Sprintf(format, args...))
}

func (w *world) tracing() bool { return w.trace != nil }

// Failure is a failed check.
type Failure struct {
	// Check is the name of the check.
	Check  string
	Detail string
	// At is the virtual time.
	At time.Duration
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s, after %.6f s of virtual time: %s", f.Check, f.At.Seconds(), f.Detail)
}

// fail ends the simulation. Only the first failure is kept.
func (w *world) fail(check, format string, args ...any) {
	if w.failure == nil {
		w.failure = &Failure{Check: check, Detail: fmt.Sprintf(format, args...), At: w.now}
		if w.tracing() {
			w.log("FAILURE %v", w.failure)
		}
	}
}

// process is a node or a client. It has its own clocks, and it can pause and crash.
type process struct {
	w    *world
	id   int
	name string
	// rate is the speed of the monotonic clock in millionths of true time, and origin its
	// value at the start of the simulation.
	rate   int64
	origin time.Duration
	// wallOffset is the error of the wall clock, which must not matter.
	wallOffset time.Duration
	// pausedUntil is the end of the current or last pause.
	pausedUntil time.Duration
	// stalled is the total time of long pauses, by the monotonic clock. The timekeeper does not
	// count them.
	stalled time.Duration
	// life counts the starts of the process.
	life uint32
	down bool
}

const million = 1_000_000

func (w *world) addProcess(p *process, name string, r rng) {
	p.w, p.id, p.name, p.down = w, len(w.processes), name, true
	p.rate = million
	if drift := w.params.drift; drift > 0 {
		p.rate += int64(r.n(int(2*drift+1))) - drift
		if r.chance(300) { // the extremes are the most likely to show a bug
			p.rate = million + drift*int64(2*r.n(2)-1)
		}
	}
	p.origin = r.between(time.Hour, 2*time.Hour)
	w.processes = append(w.processes, p)
}

// clock is the monotonic clock of the process. It runs during pauses.
func (p *process) clock() time.Duration { return p.origin + p.fromTrue(p.w.now) }

// time is clock as a time.Time.
func (p *process) time() time.Time { return time.Unix(0, 0).Add(p.clock()) }

// clockWithoutStalls is the monotonic clock without long pauses.
func (p *process) clockWithoutStalls() time.Duration { return p.clock() - p.stalled }

// wall is the wall clock in milliseconds.
func (p *process) wall() int64 { return int64((p.w.now + p.wallOffset) / time.Millisecond) }

// toTrue converts a duration of the process's clock to true time, rounded up.
func (p *process) toTrue(d time.Duration) time.Duration {
	return d*million/time.Duration(p.rate) + 1
}

// fromTrue converts a true duration to the process's clock.
func (p *process) fromTrue(d time.Duration) time.Duration {
	return d * time.Duration(p.rate) / million
}

// after calls do when the duration has passed on the process's clock.
func (p *process) after(d time.Duration, do func()) { p.w.schedule(p, p.toTrue(d), do) }

func (p *process) paused() bool { return p.w.now < p.pausedUntil }

// pause stops the process for a true duration.
func (p *process) pause(d time.Duration) {
	from := max(p.w.now, p.pausedUntil)
	p.pausedUntil = max(p.pausedUntil, p.w.now+d)
	if p.fromTrue(d) > maxStall {
		p.stalled += p.fromTrue(p.pausedUntil - from)
	}
}

// rng is a random number generator (SplitMix64). Every operation, message and process has its
// own, so that leaving out an operation does not change the others.
type rng uint64

// newRNG returns a generator that is seeded with all parts.
func newRNG(parts ...uint64) rng {
	r := rng(0x9e3779b97f4a7c15)
	for _, p := range parts {
		r = rng(r.uint64() ^ p)
	}
	return rng(r.uint64())
}

func (r *rng) uint64() uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// n returns a number from 0 to k-1.
func (r *rng) n(k int) int { return int(r.uint64() % uint64(k)) }

// chance returns true with a probability in a thousand.
func (r *rng) chance(perMille int) bool { return r.n(1000) < perMille }

// between returns a duration from lo to hi.
func (r *rng) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(r.uint64()%uint64(hi-lo+1))
}

// weighted returns an index with a probability in proportion to its weight.
func (r *rng) weighted(weights ...int) int {
	total := 0
	for _, w := range weights {
		total += w
	}
	at := r.n(total)
	for i, w := range weights {
		if at -= w; at < 0 {
			return i
		}
	}
	return 0
}

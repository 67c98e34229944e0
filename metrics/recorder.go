package metrics

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/api"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/internal/memberid"
)

const (
	sampleEvery = 10 * time.Second
	samplesKept = int(time.Hour / sampleEvery)
	// Elections are kept for electionAge, the newest electionsKept at most.
	electionAge   = 24 * time.Hour
	electionsKept = 1000
)

// Recorder is the cluster.Observer of a node. It is safe for concurrent use.
type Recorder struct {
	clock                            func() time.Time
	since                            time.Time
	wait, hold, commit, fsync, batch prometheus.Histogram

	mu        sync.Mutex
	counts    counts
	samples   []api.Sample // At has a monotonic reading
	elections []api.Election
}

type counts struct{ commands, grants, expiries, sessionExpiries, breaks, elections, overloads uint64 }

// NewRecorder returns a Recorder whose metrics are in registry. It panics if they are there already.
func NewRecorder(registry prometheus.Registerer, clock func() time.Time) *Recorder {
	r := &Recorder{clock: clock, since: clock()}
	histogram := func(name string, buckets []float64, help string) prometheus.Histogram {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
		registry.MustRegister(h)
		return h
	}
	short := []float64{.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}
	long := []float64{.01, .1, .5, 1, 5, 15, 60, 300, 900, 3600, 6 * 3600, 24 * 3600}
	r.wait = histogram("lockd_wait_seconds", long, "How long requests were in the queue, whether they were granted or not. Worry if it nears the wait that your clients allow.")
	r.hold = histogram("lockd_hold_seconds", long, "How long holds lasted.")
	r.commit = histogram("lockd_commit_seconds", short, "How long this node, as the leader, took to commit and apply a batch. Worry if the p99 is above 0.25 s: look at disks and network.")
	r.fsync = histogram("lockd_fsync_seconds", short, "How long a write to this node's log took, fsync included. "+
		"Worry if the p99 is above 0.1 s: commands wait for the disk.")
	r.batch = histogram("lockd_batch_commands", []float64{1, 2, 4, 8, 16, 32, 64, 128, 256}, "Commands in each log entry that this node wrote as the leader. Worry if most have more than 256: the cluster is at its limit.")
	counter := func(name string, count *uint64, help string) {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 {
			r.mu.Lock()
			defer r.mu.Unlock()
			return float64(*count)
		}))
	}
	counter("lockd_commands_total", &r.counts.commands, "Commands that the cluster applied.")
	counter("lockd_grants_total", &r.counts.grants, "Acquires that the cluster granted, at once or after a wait.")
	counter("lockd_expiries_total", &r.counts.expiries, "Holds that ended because their session expired. Worry if it grows: holders crash or cannot reach the cluster.")
	counter("lockd_session_expiries_total", &r.counts.sessionExpiries, "Sessions that expired.")
	counter("lockd_breaks_total", &r.counts.breaks, "Holds that were broken. Worry if you do not know who did it: lockctl history says.")
	counter("lockd_elections_total", &r.counts.elections, "Leaders that began a term. Worry about more than a few in an hour.")
	counter("lockd_table_overloads_total", &r.counts.overloads, "Commands that hit a limit of the lock table. "+
		"Worry if it grows: a client leaks sessions, holds or requests.")
	return r
}

// Applied implements cluster.Observer. Of a replayed entry it keeps only the elections.
func (r *Recorder) Applied(entry *fsm.Applied, replayed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range entry.Outcomes {
		o := &entry.Outcomes[i]
		if o.Result.Code == gate.TermStarted {
			r.noteElection(&o.Events[0], replayed)
		}
		if !replayed {
			r.count(o)
		}
	}
}

func (r *Recorder) noteElection(e *gate.Event, replayed bool) {
	if n := len(r.elections); n > 0 && r.elections[n-1].Term == e.Term {
		return // the leader proposed it twice
	}
	r.elections = appendLimited(r.elections, api.Election{At: time.UnixMilli(int64(e.At)).UTC(), Leader: memberid.Display(e.Leader), Term: e.Term}, electionsKept)
	if !replayed {
		r.counts.elections++
	}
}

func (r *Recorder) count(o *gate.Outcome) {
	r.counts.commands++
	switch {
	case o.Result.Code == gate.Acquired && !o.Result.Reentrant && len(o.Events) > 0: // a repeat has no events
		r.counts.grants++
	case o.Result.Code == gate.Overloaded && !o.Result.More: // with More, the node sends it again
		r.counts.overloads++
	}
	for i := range o.EndedRequests {
		result := &o.EndedRequests[i].Result
		r.wait.Observe(result.Waited.Seconds())
		if result.Code == gate.Acquired {
			r.counts.grants++
		}
	}
	for i := range o.Events {
		e := &o.Events[i]
		if e.Since != 0 {
			r.hold.Observe(float64(max(0, e.At-e.Since)) / 1000)
		}
		switch e.Kind {
		case gate.EventExpired:
			r.counts.expiries++
		case gate.EventSessionEnded:
			r.counts.sessionExpiries++
		case gate.EventBroken:
			r.counts.breaks++
		}
	}
}

// Committed implements cluster.Observer.
func (r *Recorder) Committed(commands int, took time.Duration) {
	r.batch.Observe(float64(commands))
	r.commit.Observe(took.Seconds())
}

// Appended implements cluster.Observer.
func (r *Recorder) Appended(took time.Duration) { r.fsync.Observe(took.Seconds()) }

// Run keeps samples for Activity until ctx ends. size returns the present size of the lock table.
func (r *Recorder) Run(ctx context.Context, size func() gate.Size) {
	for tick := time.Tick(sampleEvery); ; {
		present := size()
		r.mu.Lock()
		r.samples = appendLimited(r.samples, r.sample(present), samplesKept)
		r.mu.Unlock()
		if !chans.Await(ctx, tick) {
			return
		}
	}
}

// Activity returns the last hour, up to the present, in which the lock table has that size.
func (r *Recorder) Activity(size gate.Size) api.Activity {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.sample(size)
	// byPresentClock keeps the samples in order and ten seconds apart if the clock was set meanwhile.
	byPresentClock := func(at time.Time) time.Time { return now.At.Add(at.Sub(now.At)).UTC() }
	samples := append(slices.Clone(r.samples), now)
	for i := range samples {
		samples[i].At = byPresentClock(samples[i].At).Truncate(time.Millisecond)
	}
	isOld := func(e api.Election) bool { return now.At.Sub(e.At).Abs() > electionAge }
	return api.Activity{
		Since: r.since.UTC(), Samples: samples, // "lockd restart" knows the process by Since
		Elections: slices.DeleteFunc(slices.Clone(r.elections), isOld),
	}
}

func (r *Recorder) sample(size gate.Size) api.Sample {
	return api.Sample{
		At: r.clock(), Commands: r.counts.commands, Grants: r.counts.grants,
		Losses: r.counts.expiries + r.counts.breaks,
		Holds:  size.Holds, Waiting: size.Requests, Sessions: size.Sessions,
	}
}

// appendLimited appends item and drops the oldest beyond most.
func appendLimited[T any](list []T, item T, most int) []T {
	list = append(list, item)
	return list[max(0, len(list)-most):]
}

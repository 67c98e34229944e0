package virtual

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"lockd/client"
	"lockd/internal/joblease"
)

const (
	defaultTTL = joblease.DefaultTTL
	// longTTL is that of the manual's recipes.
	longTTL = 2 * time.Minute
	// tolerableSync is the slowest fsync with which a default job is promised to outlast the loss of the leader.
	tolerableSync = 400 * time.Millisecond
)

// The outages that docs/GUARANTEES.md promises to survive, by TTL.
var (
	jobOutages     = map[time.Duration]time.Duration{defaultTTL: 8 * time.Second, longTTL: 90 * time.Second}
	libraryOutages = map[time.Duration]time.Duration{
		defaultTTL: 6 * time.Second, time.Minute: 45 * time.Second, longTTL: 70 * time.Second,
	}
)

// A job holds a lock as "lockctl run" does: with its client, its renewals and its margin.
type job struct {
	ttl    time.Duration
	client *client.Client
	// guard is nil if the job has not got its lock.
	guard *client.Guard
}

// client.New measures leases on a clock of the kernel, which knows no virtual time.
//
//go:linkname newClientWithClock lockd/client.newClient
func newClientWithClock(client.Config, *tls.Config, func() time.Duration) *client.Client

func (w *world) startJob(ttl time.Duration, dial dialer) *job {
	config := client.Config{TTL: ttl, Margin: joblease.Margin(ttl, joblease.DefaultKillAfter(ttl)), DialContext: dial}
	return w.hold(joblease.Mark(context.Background()), config)
}

// startProgram is startJob with the timing of the Go client.
func (w *world) startProgram(ttl time.Duration, dial dialer) *job {
	return w.hold(context.Background(), client.Config{TTL: ttl, DialContext: dial})
}

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

func (w *world) hold(ctx context.Context, config client.Config) *job {
	config.Name, config.Logger = "job", slog.New(slog.DiscardHandler)
	for _, name := range w.members {
		config.Addrs = append(config.Addrs, "http://"+name+":80")
	}
	c := newClientWithClock(config, nil, w.now)
	guard, err := c.Lock(ctx, w.run("jobs/job"), client.OwnSession(), client.Wait(patience))
	if err != nil {
		w.violated("a job does not get its lock, and nothing is broken: %v", err)
	}
	return &job{config.TTL, c, guard}
}

func (j *job) isStopped() bool { return j.guard != nil && j.guard.Err() != nil }

// end may leave the lock to expire. No other job wants it.
func (j *job) end() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if j.guard != nil {
		_ = j.guard.Release(ctx)
	}
	_ = j.client.Close(ctx)
}

// watchJob checks that the job keeps its lock. With the default TTL, it may lose it in a long outage on slow disks.
func (r *round) watchJob(j *job) {
	defer j.end()
	for r.pause(monitorInterval) && !j.isStopped() {
	}
	r.mu.Lock()
	outage := longestOutage(append(slices.Clip(r.successes), time.Now()))
	r.mu.Unlock()
	mayBeStopped := j.ttl == defaultTTL && r.sync > tolerableSync && outage > jobOutages[defaultTTL]
	if j.isStopped() && !mayBeStopped {
		r.violated("%v are healthy, and a job with a TTL of %v is stopped after an outage of %v",
			r.healthy, j.ttl, outage)
	}
}

// longestOutage returns the longest time between two successes. Two outages count as one if the cluster has served
// for less than a job's renewal interval between them, because the job's keepalive may have missed that moment.
func longestOutage(successes []time.Time) time.Duration {
	const shortestOutage = 2500 * time.Millisecond // a command takes less on the slow disks of a round
	var longest time.Duration
	var began, ended time.Time
	for i, at := range successes[1:] {
		before := successes[i]
		if at.Sub(before) >= shortestOutage {
			if began.IsZero() || before.Sub(ended) >= joblease.RenewEvery(defaultTTL) {
				began = before
			}
			before, ended = began, at
		}
		longest = max(longest, at.Sub(before))
	}
	return longest
}

func TestOnlyOutagesThatFollowEachOtherAtOnceCountAsOne(t *testing.T) {
	for _, c := range []struct {
		successesMS []int64
		wantMS      int64
	}{
		{[]int64{0, 500, 7000, 7500}, 6500},
		{[]int64{0, 4000, 4300, 10500}, 10500},
		{[]int64{0, 4000, 4500, 5000, 10500}, 5500},
		{[]int64{0, 7000, 9000, 11000}, 7000},
	} {
		var successes []time.Time
		for _, ms := range c.successesMS {
			successes = append(successes, time.UnixMilli(ms))
		}
		if got := longestOutage(successes).Milliseconds(); got != c.wantMS {
			t.Errorf("successes at %v ms: an outage of %d ms, want %d", c.successesMS, got, c.wantMS)
		}
	}
}

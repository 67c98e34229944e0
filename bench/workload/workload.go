package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/bench/report"
	"lockd/bench/system"
	"lockd/client"
)

// ErrBroken is returned if the service broke a promise of a lock.
var ErrBroken = errors.New("broken promise")

// A Workload is one way to use a lock service.
type Workload struct {
	// ID is, for example, "W1".
	ID    string
	Title string
	run   func(ctx context.Context, b *bench) error
}

// All returns the workloads that use a system.Client. Jobs, Callers and Fleets return the others.
func All() []Workload {
	return []Workload{
		{"W1", "own locks: each client acquires and releases a lock of its own, without a session", ownLocks(0)},
		{"W1s", "own locks, each client with a session, every command applied exactly once", ownLocks(sessionTTL)},
		{"W1-stream", "own locks without a session, all clients of a node over one connection", ownLocksShared},
		{"W2", "hand-off: all clients wait for one lock; from the release to the next holder's answer", handOff},
		{"W3", "busy lock: all clients try to acquire a held lock", tryHeldLock},
		{"W4", "query: all clients ask who holds a lock", query},
		{"W5", "many held: resident memory of the servers for each held lock", manyHeld},
		{"W6", "expiry: a holder with a session vanishes; until the next client has the lock", expiry},
		{"W7", "leader killed with SIGKILL under load: until the first client, and until all clients, acquire again", leaderKill},
		{"W8", "sessions: many live sessions are renewed through followers", sessions},
		{"W9", "large table: memory, cost of a cycle, delay by snapshots, and restart with many held locks", largeTable},
		{"W10", "large table: the queries of people and of the web page, mixed with cycles", mixedQueries},
		{"W11", "large table: resident memory of a follower that installs the leader's snapshot", snapshotInstall},
	}
}

// Choose returns the workloads with the given IDs, in that order.
func Choose(ids []string) ([]Workload, error) {
	var chosen []Workload
	for _, id := range ids {
		found := false
		for _, w := range slices.Concat(All(), Jobs(), Callers(), Fleets()) {
			if strings.EqualFold(w.ID, id) {
				chosen, found = append(chosen, w), true
			}
		}
		if !found {
			return nil, fmt.Errorf("there is no workload %q", id)
		}
	}
	return chosen, nil
}

// Config has the sizes of the workloads.
type Config struct {
	// Clients are the numbers of clients of C1, W1, W3 and W4.
	Clients []int
	// InFlight are those of W1-stream.
	InFlight []int
	// Waiters are those of C2 and W2.
	Waiters []int
	// WarmUp precedes each Duration in which W1 to W4 are measured.
	WarmUp, Duration time.Duration
	// Held is the number of locks of W5, and Large the highest of W9 to W11.
	// One address may hold a million locks, so Large must leave room for W9's cycles.
	Held, Large int
	// Expiries is the number of holders that vanish in W6, and TTL that of their sessions.
	Expiries int
	TTL      time.Duration
	// Kills is the number of leaders that W7 kills, and KillClients that of its clients.
	Kills, KillClients int
	// Sessions is the number of sessions of W8. Each is renewed once in every Renew.
	Sessions          int
	SessionTTL, Renew time.Duration
	// Fleet is the number of clients that hold a lock in F1 and F2, and FleetTTL the TTL of their sessions.
	Fleet    int
	FleetTTL time.Duration
	// FleetFaults are the faults of F1, in order.
	FleetFaults []string
	// Through are the nodes that the clients use.
	Through Through
	// Python is the interpreter of J2 and J4, and PythonPath the directory that contains lockd's package.
	Python, PythonPath string
}

// Through selects nodes.
type Through string

const (
	AllNodes   Through = "all"
	LeaderOnly Through = "leader"
	Followers  Through = "followers"
)

// DefaultConfig returns the sizes with which docs/PERFORMANCE.md was measured.
func DefaultConfig() Config {
	return Config{
		Clients: []int{1, 16, 64, 256}, InFlight: []int{64, 1024}, Waiters: []int{16}, WarmUp: 500 * time.Millisecond, Duration: 3 * time.Second,
		Held: 100_000, Large: 999_000, Expiries: 8, TTL: 2 * time.Second, Kills: 5, KillClients: 16,
		Sessions: 10_000, SessionTTL: 30 * time.Second, Renew: 10 * time.Second,
		Fleet: 1000, FleetTTL: client.DefaultTTL, FleetFaults: []string{"kill", "silence", "restart"},
		Through: AllNodes,
	}
}

// Validate returns an error if something cannot be measured.
func (c Config) Validate() error {
	for _, n := range append(append([]int{c.Held, c.Large, c.Expiries, c.Kills, c.KillClients, c.Sessions}, c.Clients...), append(c.InFlight, c.Waiters...)...) {
		if n < 1 {
			return fmt.Errorf("%d: all numbers must be positive", n)
		}
	}
	for _, n := range c.Waiters {
		if n < 2 {
			return errors.New("W2 needs at least 2 waiters")
		}
	}
	if c.WarmUp < 0 || c.Duration <= 0 || c.TTL <= 0 || c.SessionTTL <= 0 || c.Renew <= 0 {
		return errors.New("all durations but the warm-up must be positive")
	}
	if c.Through != AllNodes && c.Through != LeaderOnly && c.Through != Followers {
		return fmt.Errorf("nodes %q: want %s, %s or %s", c.Through, AllNodes, LeaderOnly, Followers)
	}
	for _, flag := range c.FleetFaults {
		if _, err := findFleetFault(flag); err != nil {
			return err
		}
	}
	if c.Renew >= c.SessionTTL {
		return fmt.Errorf("sessions with a TTL of %v expire if they are renewed every %v", c.SessionTTL, c.Renew)
	}
	return nil
}

// Round is one run of a workload on a service of its own.
type Round struct {
	Config
	System  string
	Service system.Service
	// Dir is the directory of the service, in which a workload may keep files.
	Dir string
	// Number is part of the lock names, so that rounds share no locks.
	Number int
	// Report receives each finished line.
	Report func(report.Line)
	// Progress prints a message, like fmt.Printf.
	Progress func(format string, args ...any)
}

// Run runs the workload. It returns errors.ErrUnsupported if the service cannot do it, and ErrBroken if the service
// broke a promise.
func (w Workload) Run(ctx context.Context, round Round) error {
	if err := w.run(ctx, &bench{Round: round, workload: w}); err != nil {
		return fmt.Errorf("%s on %s: %w", w.ID, round.System, err)
	}
	return nil
}

// bench is a round of one workload.
type bench struct {
	Round
	workload Workload
}

// lock returns the name of a lock of this round.
func (b *bench) lock(format string, args ...any) string {
	return fmt.Sprintf("%s.r%d.", strings.ToLower(b.workload.ID), b.Number) + fmt.Sprintf(format, args...)
}

// line reports a finished setting.
func (b *bench) line(setting string, metrics ...report.Metric) {
	b.Report(report.Line{
		Workload: b.workload.ID, Title: b.workload.Title, System: b.System, Setting: setting, Metrics: metrics,
	})
}

func clientCount(n int) string {
	if n == 1 {
		return "1 client"
	}
	return fmt.Sprintf("%d clients", n)
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// rest waits, unless ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

package jobs

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/client"
	"lockd/internal/joblease"
	"lockd/test/real"
)

// In a container of 256 MiB, a node gives Go 204 MiB.
var (
	fleetSize    = flag.Int("fleet", real.ByLength(1000, 120), "the clients of TestAFleetKeepsItsLocksAndPlaces")
	fleetWaiters = flag.Int("waiters", real.ByLength(499, 40), "how many of them also wait in a queue")
	fleetMemory  = flag.String("memory", real.ByLength("204MiB", "51MiB"), "the GOMEMLIMIT of their nodes")
)

// The short form shares its machine with other tests.
var fleetTTL = real.ByLength(joblease.DefaultTTL, 30*time.Second)

// A fleet is many Go clients of one user, four on each address, and nodes with TLS.
type fleet struct {
	*site
	t       *testing.T
	clients []*client.Client
}

// newFleet starts each node after a line of the shell that limits it.
func newFleet(t *testing.T, limit string) *fleet {
	f := &fleet{t: t, site: newTLSSite(t, "sh", "-c", limit+`; exec "$0" "$@"`)}
	usual := debug.SetGCPercent(400) // this process stands for many machines
	t.Cleanup(func() {
		debug.SetGCPercent(usual)
		for _, c := range f.clients {
			_ = c.Close(t.Context()) // that context is done, so no node is asked
		}
	})
	return f
}

func (f *fleet) newClient(user int) *client.Client {
	machine := len(f.clients) / 4
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(machine/250), byte(1+machine%250))}}
	credentials, err := os.ReadFile(f.users[user])
	if err != nil {
		f.t.Fatal(err)
	}
	c, err := client.New(client.Config{
		Credentials: string(credentials), Addrs: client.SplitAddrs(f.cluster.URLs()), DialContext: dialer.DialContext,
		TTL: fleetTTL, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		f.t.Fatal(err)
	}
	f.clients = append(f.clients, c)
	return c
}

// hold returns the guards of that many new clients.
func (f *fleet) hold(count, user int) (guards []*client.Guard) {
	for range count {
		c := f.newClient(user)
		guard, err := c.Lock(f.t.Context(), fmt.Sprint("jobs/fleet/", len(f.clients)), client.Wait(patience))
		if err != nil {
			f.t.Fatal(err)
		}
		guards = append(guards, guard)
	}
	return guards
}

// queue returns the ids of the requests that wait for the first client's lock, in order.
func (f *fleet) queue() (requests []uint64) {
	state, err := f.clients[0].LockGet(f.t.Context(), "jobs/fleet/1")
	if err != nil {
		f.t.Fatal(err)
	}
	for _, w := range state.Waiters {
		requests = append(requests, w.Request)
	}
	return requests
}

func (f *fleet) restart(n *real.Node) {
	n.Stop()
	f.cluster.StartAll()
	real.Pause(f.t.Context(), time.Second)
}

func (f *fleet) checkWarns() bool {
	out, _ := exec.Command(binaries.Lockctl(), "check", "--addr", f.cluster.URLs(), "--credentials", f.users[2],
		"--timeout", patience.String()).Output() // a busy machine causes other warnings
	return strings.Contains(string(out), "keeps closing connections")
}

func (f *fleet) wantNoLoss(guards []*client.Guard, jobs []*job) {
	f.t.Helper()
	lost := slices.DeleteFunc(slices.Clone(guards), func(g *client.Guard) bool { return g.Err() == nil })
	if len(lost) > 0 {
		f.t.Errorf("%d of %d locks were lost: %v", len(lost), len(guards), lost[0].Err())
	}
	if slices.ContainsFunc(jobs, (*job).hasExited) {
		f.t.Error("a job was stopped")
	}
}

func TestAFleetKeepsItsLocksAndPlaces(t *testing.T) {
	t.Run("crash", func(t *testing.T) { testFleet(t, (*real.Node).Kill) })
	if real.Long() {
		t.Run("silence", func(t *testing.T) { testFleet(t, func(n *real.Node) { n.Signal(syscall.SIGSTOP) }) })
	}
}

// testFleet lets the leader fail, and then restarts one node after the other.
func testFleet(t *testing.T, fail func(*real.Node)) {
	f := newFleet(t, "export GOMEMLIMIT="+*fleetMemory)
	guards, jobs := f.hold(*fleetSize, 0), f.startSleepers(t, 3, real.ByLength("--ttl 15s", "--ttl 30s"))
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	waiters := f.clients[1 : 1+*fleetWaiters]
	for _, c := range waiters {
		waiting.Go(func() { _, _ = c.Lock(t.Context(), "jobs/fleet/1") }) // the queue shows a failure
	}
	real.Await(t, patience, "all wait", func() bool { return len(f.queue()) == len(waiters) })
	before := f.queue()
	if real.Long() { // this leaves about half of the clients at the leader
		for _, n := range f.cluster.Followers() {
			f.restart(n)
		}
	}

	leader := f.cluster.Leader()
	fail(leader)
	real.Pause(t.Context(), real.ByLength(joblease.DefaultTTL, 5*time.Second))
	if leader.Running() {
		leader.Kill()
	}
	f.cluster.StartAll()
	var last *real.Node
	for _, takesLeader := range []bool{true, false, true} { // the second hand-over is to a node that has just started
		n := f.cluster.Leader()
		if !takesLeader {
			n = slices.DeleteFunc(f.cluster.Followers(), func(n *real.Node) bool { return n == last })[0]
		}
		last = n
		if refused := sum(t, `lockd_http_refused_total\{.*\}`, n); refused > 0 || f.checkWarns() {
			t.Errorf("%s has refused or closed %v connections and requests, or check warns", n.Name, refused)
		}
		t.Logf("%s: %v connections, %.0f MiB", n.Name, sum(t, "lockd_http_connections", n),
			sum(t, "process_resident_memory_bytes", n)/(1<<20))
		if f.wantNoLoss(guards, jobs); t.Failed() {
			t.Fatalf("before the restart of %s", n.Name)
		}
		f.restart(n)
	}
	real.Pause(t.Context(), fleetTTL)
	f.wantNoLoss(guards, jobs)
	if after := f.queue(); !slices.Equal(before, after) {
		t.Errorf("the queue was %v, and is %v", before, after)
	}
}

// A node with few files allows half as many connections, and sessions of one user on half of those.
func TestBeyondTheLimitNewcomersWaitAndHoldersKeepTheirLocks(t *testing.T) {
	files := real.ByLength(400, 96)
	f := newFleet(t, fmt.Sprint("ulimit -n ", files))
	guards, jobs := f.hold(files/6, 0), f.startSleepers(t, 3, real.ByLength("--ttl 15s", "--ttl 30s"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var newcomers sync.WaitGroup
	granted, failures := make([]*client.Guard, files*3/2), make([]error, files*3/2)
	for i := range granted {
		c := f.newClient(0)
		newcomers.Go(func() { granted[i], failures[i] = c.Lock(ctx, fmt.Sprint("jobs/new/", i)) })
		real.Pause(ctx, 10*time.Millisecond)
	}
	real.Await(t, patience, "check warns", f.checkWarns)
	real.Await(t, patience, "an alert would fire", func() bool {
		_, metrics := f.cluster.Nodes[0].Get("/metrics")
		return strings.Contains(string(metrics), `lockd_task_failing{task="connections"} 1`)
	})
	guards = append(guards, f.hold(1, 1)...) // another user
	real.Pause(ctx, 30*time.Second)
	if real.Long() {
		f.wantNoLoss(guards, jobs)
		f.cluster.Leader().Kill()
		real.Pause(ctx, 2*joblease.DefaultTTL)
	}
	cancel()
	newcomers.Wait()

	guards = append(guards, slices.DeleteFunc(granted, func(g *client.Guard) bool { return g == nil })...)
	t.Logf("%d of %d clients got a lock", len(guards), len(f.clients))
	f.wantNoLoss(guards, jobs)
	if err := errors.Join(failures...); !errors.Is(err, client.ErrOverloaded) {
		t.Errorf("no newcomer was told of the limit: %.500v", err)
	}
}

func TestALeaderThatWaitsForItsFleetDoesNotLookHealthy(t *testing.T) {
	if !real.Long() {
		t.Skip("takes long: run 'make jobs'")
	}
	f := newFleet(t, "true")
	f.hold(100, 0)
	leader, followers := f.cluster.Leader(), f.cluster.Followers()
	f.crowd(leader)
	leader.Signal(syscall.SIGTERM)
	real.Await(t, patience, "it has handed over", func() bool { return !leader.Answers("/leader") })
	out, err := exec.Command(binaries.Lockctl(), "check", "--addr", followers[0].URL,
		"--credentials", f.users[2]).Output()
	if err == nil || !strings.Contains(string(out), "it is stopping") {
		t.Errorf("check says %s", out)
	}
	if !leader.Answers("/livez") || leader.Answers("/readyz") {
		t.Error("want a node that is alive, but not ready")
	}

	restart := exec.CommandContext(t.Context(), binaries.Lockd(), "restart", "--socket", followers[0].Socket())
	stdout, err := restart.StdoutPipe()
	if err := errors.Join(err, restart.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = restart.Wait() }) // the context has killed it
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	if !strings.HasPrefix(line, "Waiting: "+leader.Name+" reports: it is stopping") {
		t.Errorf("restart says %q", line)
	}
}

func TestTheClientsOfAStoppingFollowerMoveWhileItStillServes(t *testing.T) {
	if !real.Long() {
		t.Skip("takes long: run 'make jobs'")
	}
	f := newFleet(t, "true")
	guards, follower := f.hold(150, 0), f.cluster.Followers()[0]
	f.crowd(follower)
	others := slices.DeleteFunc(slices.Clone(f.cluster.Nodes), func(n *real.Node) bool { return n == follower })
	streams := func() float64 { return sum(t, "lockd_http_streams", others...) }
	before, stays := streams(), sum(t, "lockd_http_streams", follower)
	follower.Signal(syscall.SIGTERM)
	real.Await(t, patience, "a fifth have moved", func() bool { return streams() >= before+stays/5 })
	if !follower.Answers("/livez") || streams() >= before+stays {
		t.Error("the clients have not moved one by one")
	}
	real.Await(t, patience, "all have moved", func() bool { return streams() >= before+stays })
	f.wantNoLoss(guards, nil)
}

// crowd opens so many connections to n that it takes its clients for a fleet.
func (f *fleet) crowd(n *real.Node) {
	const count = 520
	for range count {
		conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL, "https://"))
		if err != nil {
			f.t.Fatal(err)
		}
		f.t.Cleanup(func() { _ = conn.Close() })
	}
	real.Await(f.t, patience, "all are connected", func() bool {
		return sum(f.t, "lockd_http_connections", n) >= count
	})
}

package attack

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// attack is one way to harm a cluster, or the other clients.
type attack struct {
	name string
	// what describes the attack in one sentence.
	what string
	// run attacks until it is done or the attacker's ctx ends. It returns what went wrong, or "",
	// if the measurements would not show it. It must check that its load reached the nodes.
	run func(*attacker) (wrong string)

	// short says that the attack belongs to the short form, and typical that it stands for
	// others of its kind, so that two builds can be compared in minutes.
	short, typical bool
	// memory is how much memory a node may use, if not nodeMemory, and descriptors how many files
	// and connections, if not as many as this process.
	memory      int64
	descriptors int
	// tls gives the nodes a certificate, so that they speak HTTP/2.
	tls bool
	// flags are further flags for lockd.
	flags []string
}

// trial is a cluster with the attacks that it must endure.
type trial struct {
	attacks     []attack
	short       bool
	memory      int64
	descriptors int
	tls         bool
	flags       []string
}

// result is a row of the table.
type result struct {
	name string
	// p99 and longest are of the ordinary clients.
	p99, longest time.Duration
	lost, ended  int
	// refused counts what ordinary clients had to ask again, by status.
	refused map[int]int
	// peak is the most memory that a node used during the attack, and restart until it was
	// ready again.
	peak, restart int64
	wrong         []string
	// step is what the trial does at present. It stays if the trial fails.
	step string
}

const tableHead = "| attack | p99 | longest | refused | sessions lost | nodes ended | memory | memory at restart | what else went wrong |\n" +
	"|---|---|---|---|---|---|---|---|---|\n"

func (r *result) row() string {
	wrong := r.wrong
	if r.step != "" {
		wrong = append(slices.Clone(wrong), "not reached: "+r.step)
	}
	return fmt.Sprintf("| %s | %v | %v | %s | %d | %d | %d MB | %d MB | %s |\n", r.name, r.p99.Round(time.Millisecond), r.longest.Round(time.Millisecond),
		strings.TrimPrefix(fmt.Sprint(r.refused), "map"), r.lost, r.ended, r.peak>>20, r.restart>>20, strings.Join(wrong, "; "))
}

// check fails the test if the cluster was harmed, or an attack did not happen.
func (r *result) check(t *testing.T) {
	t.Helper()
	if r.lost > 0 || r.ended > 0 || len(r.wrong) > 0 || r.step != "" {
		t.Errorf("want no session lost, no node ended and nothing wrong:\n%s", tableHead+r.row())
	}
}

// try starts a cluster with ordinary clients, attacks it, and restarts it.
func (r *result) try(t *testing.T, x *trial) {
	t.Helper()
	r.step = "start"
	syscall.Sync() // the disk would otherwise stall in this trial for the files that the last one has deleted
	c := x.cluster(t)
	c.StartAll()
	watches := x.watch(c)
	o := startOrdinary(c.Nodes)
	defer o.stop()
	c.Await(startTime, "the ordinary clients work", func() bool { return o.cycles() > startCycles })

	r.step = "the attack"
	var parts []time.Time
	for _, a := range x.attacks {
		began, struck := r.attack(c, o, x, a)
		parts = append(parts, began, struck)
	}
	wait(t.Context(), aftermath)
	o.stop()
	for i, from := range parts {
		to := time.Now()
		if i+1 < len(parts) {
			to = parts[i+1]
		}
		p99, longest := o.between(from, to)
		r.p99, r.longest = max(r.p99, p99), max(r.longest, longest)
	}
	r.lost, r.refused = o.lost, o.refused
	r.countEnded(c)
	r.peak = r.endWatches(watches)
	r.restartAll(t, c, x)
}

func (r *result) countEnded(c *real.Cluster) {
	for _, n := range c.Nodes {
		if !n.Running() {
			r.ended++
		}
	}
}

// cluster returns three nodes that are not started.
func (x *trial) cluster(t *testing.T) *real.Cluster {
	t.Helper()
	flags := x.flags
	if x.tls {
		cert, key := certificate(t)
		flags = append(slices.Clone(flags), "--tls-cert="+cert, "--tls-key="+key)
	}
	c := real.New(t, binaries, 3, flags...)
	c.HTTP = newHTTP(ordinaryAddr)
	for _, n := range c.Nodes {
		if x.tls {
			n.URL = strings.Replace(n.URL, "http://", "https://", 1)
		}
		if x.descriptors != 0 {
			n.Prefix = []string{"sh", "-c", fmt.Sprintf(`ulimit -n %d; exec "$0" "$@"`, x.descriptors)}
		}
		n.Prefix = append([]string{"env", fmt.Sprintf("GOMEMLIMIT=%d", x.memoryLimit())}, n.Prefix...)
	}
	return c
}

func (x *trial) memoryLimit() int64 { return cmp.Or(x.memory, nodeMemory) }

func (x *trial) watch(c *real.Cluster) (watches []*memory) {
	for _, n := range c.Nodes {
		watches = append(watches, watchMemory(n.PID(), int64(killFactor*float64(x.memoryLimit()))))
	}
	return watches
}

// endWatches returns the most memory that any of the nodes used.
func (r *result) endWatches(watches []*memory) (peak int64) {
	killed := 0
	for _, w := range watches {
		used, over := w.end()
		peak = max(peak, used)
		if over {
			killed++
		}
	}
	if killed > 0 {
		r.wrong = append(r.wrong, fmt.Sprintf("%d nodes killed for memory", killed))
	}
	return peak
}

// attack lets one attack run its course. It returns when the attack and its main part began.
func (r *result) attack(c *real.Cluster, o *ordinary, x *trial, attack attack) (began, struck time.Time) {
	nodes := []*real.Node{c.Leader()}
	for _, n := range c.Nodes {
		if n != nodes[0] {
			nodes = append(nodes, n)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), attackTime)
	a := newAttacker(ctx, nodes, o)
	a.short = x.short
	began = time.Now()
	a.struck = began
	if wrong := attack.run(a); wrong != "" {
		r.wrong = append(r.wrong, wrong)
	}
	if missing := a.missing(); missing != "" {
		r.wrong = append(r.wrong, attack.name+" did not happen: "+missing)
	}
	cancel()
	a.running.Wait()
	a.http.CloseIdleConnections()
	return began, a.struck
}

// restartAll stops all nodes and starts them again. It measures how much memory they need until
// they are ready, and checks that all have the same table and serve.
func (r *result) restartAll(t *testing.T, c *real.Cluster, x *trial) {
	t.Helper()
	r.step = "all nodes stop"
	for _, n := range c.Nodes {
		if n.Running() {
			n.Signal(syscall.SIGTERM)
		}
	}
	for _, n := range c.Nodes {
		n.ExitCode()
	}
	r.step = "all nodes are ready again"
	for _, n := range c.Nodes {
		n.Launch()
	}
	watches := x.watch(c)
	settled := func() bool {
		ended := func(n *real.Node) bool { return !n.Running() }
		return slices.ContainsFunc(c.Nodes, ended) || !slices.ContainsFunc(c.Nodes, func(n *real.Node) bool { return !n.Ready() })
	}
	for end := time.Now().Add(restartTime); !settled() && time.Now().Before(end); {
		wait(t.Context(), memoryPoll)
	}
	r.restart = r.endWatches(watches)
	for _, n := range c.Nodes {
		if !n.Ready() {
			return
		}
	}
	r.step = "all nodes have the same table"
	c.AwaitEqualTables(restartTime, c.Nodes...)
	r.step = "a lock can be taken"
	c.Await(restartTime, r.step, func() bool {
		status, _ := send(t.Context(), c.HTTP, http.MethodPost, c.Nodes[0].URL+"/v1/keys/acquire", `{"key":"afterwards","persistent":true,"run_id":"ordinary"}`)
		return status == http.StatusOK
	})
	r.step = ""
}

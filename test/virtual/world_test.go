package virtual

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/cluster"
	"lockd/cluster/raftstore"
	"lockd/transport/httpapi"

	"github.com/hashicorp/go-hclog"
)

// world is one bubble with nodes, their clients and the network.
type world struct {
	t      *testing.T
	seed   uint64
	began  time.Time
	scale  int
	timing cluster.Timing
	// members are the names of the machines, and founders those that have begun the cluster.
	members, founders []string
	// tune changes the configuration of each node.
	tune    func(config *cluster.Config)
	network *network
	disks   map[string]*disk
	log     io.Writer
	http    *http.Client
	checker *checker
	monitor *monitor

	// rng belongs to the goroutine that injects faults.
	rng *rand.Rand
	// over is closed when the run ends, early after a violation.
	over   chan struct{}
	finish sync.Once
	work   sync.WaitGroup
	// crashed counts the processes that crashed and whose goroutines still run.
	crashed sync.WaitGroup

	mu    sync.Mutex
	nodes map[string]*process
	// replaced counts how often each machine was replaced.
	replaced map[string]int
	lines    []string
	broken   int
	runs     int
	counters counters
	// healthy is since when the cluster has no fault; zero while it has one.
	healthy time.Time
}

type counters struct {
	operations, grants, partitions, faults, restarts, elections, expiries, reads atomic.Int64
	windows, superseded                                                          atomic.Int64
	slowest                                                                      atomic.Int64
}

// process is one process of a node.
type process struct {
	name   string
	node   *cluster.Node
	port   *port
	server *http.Server
	api    *httpapi.Server
	ended  sync.WaitGroup
	// fatal is set when the node has called OnFatal.
	fatal atomic.Bool
}

func newWorld(t *testing.T, seed uint64, scale int, log io.Writer) *world {
	w := &world{
		t: t, seed: seed, scale: scale, began: time.Now(), log: log,
		tune:    func(*cluster.Config) {},
		timing:  cluster.DefaultTiming().Scale(float64(scale)),
		network: newNetwork(seed, scale),
		disks:   make(map[string]*disk),
		rng:     rand.New(rand.NewPCG(seed, 2)),
		over:    make(chan struct{}),
		nodes:   make(map[string]*process),

		replaced: make(map[string]int),
	}
	w.timing.StuckWrite = stuckWrite
	w.checker = &checker{world: w, sessions: make(map[string]*lease)}
	w.monitor = newMonitor(w)
	w.http = &http.Client{Transport: &http.Transport{
		DialContext: w.network.dial, MaxIdleConnsPerHost: 64, DisableCompression: true, IdleConnTimeout: time.Minute,
	}}
	for range 3 {
		w.founders = append(w.founders, w.addMachine())
	}
	return w
}

// addMachine must be called before any node starts.
func (w *world) addMachine() (name string) {
	name = fmt.Sprintf("n%d", len(w.members)+1)
	w.disks[name] = newDisk(rand.New(rand.NewPCG(w.seed, uint64(10+len(w.members)))))
	w.members = append(w.members, name)
	return name
}

// startAll starts all nodes and waits until they serve.
func (w *world) startAll() {
	for _, m := range w.founders {
		w.start(m)
	}
	for _, m := range w.members[len(w.founders):] {
		w.joinEmpty(m, w.founders[0])
	}
	w.recover("the start")
}

// election is the longest time that an election without a split vote takes.
func (w *world) election() time.Duration { return w.timing.Heartbeat + w.timing.Election/2 }

// start starts the node with the contents of its disk.
func (w *world) start(name string) {
	p := &process{name: name, port: w.network.connectNode(w.id(name))}
	_, stores := w.disks[name].open()
	nodeConfig := w.config(p, stores)
	n, err := cluster.Start(nodeConfig)
	if err != nil {
		w.violated("%s does not start: %v", name, err)
		p.port.disconnect()
		return
	}
	p.node = n
	p.port.serve(n)
	config := httpapi.DefaultConfig()
	config.Node, config.NodeName, config.Clock = n, name, nodeConfig.Clock
	config.Hosts = append(config.Hosts, w.members...)
	p.api, err = httpapi.New(config)
	if err != nil {
		w.t.Fatal(err)
	}
	p.server = p.api.HTTPServer()
	p.ended.Go(func() { _ = p.server.Serve(p.api.Listener(p.port.listener)) })
	w.mu.Lock()
	w.nodes[name] = p
	w.mu.Unlock()
	w.trace("start %s", name)
}

func (w *world) config(p *process, stores *raftstore.Stores) cluster.Config {
	config := cluster.DefaultConfig()
	config.ID, config.ClientURL = w.id(p.name), "http://"+p.name+":80"
	if strings.HasSuffix(config.ID, founder) {
		for _, m := range w.founders {
			config.Voters = append(config.Voters, m+founder)
		}
	}
	config.Transport, config.Link, config.Stores = p.port.raft, p.port, stores
	// The clocks of machines may differ by hours.
	offset := time.Duration(w.seed%7)*time.Hour - time.Duration(len(p.name)*int(p.name[1]-'0'))*time.Hour
	config.Clock = func() time.Time { return time.Now().Add(offset) }
	config.Reader = cluster.Reader(httpapi.NewReader(config.Clock))
	config.Timing = w.timing
	config.SnapshotEntries, config.TrailingLogs = snapshotEntries, trailingLogs
	w.tune(&config)
	config.OnFatal = func(err error) { w.fatal(p, err) }
	config.Logger = hclog.NewNullLogger()
	if w.log != nil {
		config.Logger = hclog.New(&hclog.LoggerOptions{Name: p.name, Output: w.log, Level: hclog.Debug, TimeFormat: "15:04:05.000"})
	}
	return config
}

// fatal ends the process of a node that cannot go on.
func (w *world) fatal(p *process, err error) {
	p.fatal.Store(true)
	w.trace("%s gives up: %v", p.name, err)
	if !errors.Is(err, raftstore.ErrWriteFailed) || !w.disks[p.name].wasBroken() {
		w.violated("%s gave up without reason: %v", p.name, err)
	}
	p.port.disconnect()
	w.crashed.Go(func() {
		if w.process(p.name) == p {
			w.crash(p.name)
		}
	})
}

// founder ends the id of a member on its first machine.
const founder = "-00000000"

// id returns the id of the member that has the name at present.
func (w *world) id(name string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return fmt.Sprintf("%s-%08x", name, w.replaced[name])
}

// process returns the node's process; nil if the node is down.
func (w *world) process(name string) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

// take removes and returns the node's process; nil if the node is down.
func (w *world) take(name string) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.nodes[name]
	delete(w.nodes, name)
	return p
}

// crash ends the process like a power cut: it sends no more messages, and its disk
// loses what was not synced. Its goroutines end by themselves.
func (w *world) crash(name string) {
	p := w.take(name)
	if p == nil {
		return
	}
	p.port.disconnect()
	w.disks[name].crash()
	w.trace("crash %s", name)
	w.crashed.Go(func() { w.finishCrashed(p) })
}

// kill is crash for a process whose machine goes on: the others find that its port refuses connections.
func (w *world) kill(name string) {
	w.crash(name)
	w.network.reportStop(w.id(name), w.followers(name)...)
}

func (w *world) finishCrashed(p *process) {
	_ = p.server.Close()
	p.api.Drain()
	ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
	defer cancel()
	if err := p.node.Shutdown(ctx); err != nil {
		w.t.Errorf("seed %d: what is left of %s does not end: %v", w.seed, p.name, err)
	}
	p.ended.Wait()
}

// stop ends the process like SIGTERM.
func (w *world) stop(name string) {
	p := w.take(name)
	if p == nil {
		return
	}
	w.trace("stop %s", name)
	p.api.Drain()
	ctx, cancel := context.WithTimeout(context.Background(), shutdownLimit)
	defer cancel()
	if err := p.node.Shutdown(ctx); err != nil {
		w.violated("%s does not stop: %v", name, err)
	}
	left, end := context.WithTimeout(context.Background(), time.Second)
	defer end()
	if p.server.Shutdown(left) != nil {
		_ = p.server.Close()
	}
	p.ended.Wait()
	p.port.disconnect()
	w.disks[name].crash()
}

// leader returns the name of the ready leader; empty if there is none.
func (w *world) leader() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	name, latest := "", uint64(0)
	for _, p := range w.nodes {
		if p.node.IsLeader() {
			if _, _, term, known := p.node.Leader(); known && term > latest {
				name, latest = p.name, term
			}
		}
	}
	return name
}

// setHealthy records whether the cluster has no fault.
func (w *world) setHealthy(calm bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.healthy = time.Time{}
	if calm {
		w.healthy = time.Now()
	}
}

func (w *world) healthySince() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.healthy
}

// now returns the virtual time since the start.
func (w *world) now() time.Duration { return time.Since(w.began) }

// trace adds a line to the report of a violation.
func (w *world) trace(format string, args ...any) {
	line := fmt.Sprintf("%13.6f ", w.now().Seconds()) + fmt.Sprintf(format, args...)
	w.mu.Lock()
	w.lines = append(w.lines, line)
	if len(w.lines) > 2*traceLines {
		w.lines = append([]string(nil), w.lines[traceLines:]...)
	}
	w.mu.Unlock()
	if w.log != nil {
		fmt.Fprintln(w.log, line)
	}
}

// violated reports a violation and ends the run.
func (w *world) violated(format string, args ...any) {
	w.trace("VIOLATED: "+format, args...)
	w.mu.Lock()
	w.broken++
	first := w.broken == 1
	from := max(0, len(w.lines)-traceLines)
	lines := append([]string(nil), w.lines[from:]...)
	w.mu.Unlock()
	if first {
		text := ""
		for _, line := range lines {
			text += line + "\n"
		}
		w.t.Errorf("seed %d, scale %d: %s\n%s", w.seed, w.scale, fmt.Sprintf(format, args...), text)
	}
	w.end()
}

func (w *world) end() { w.finish.Do(func() { close(w.over) }) }

func (w *world) isOver() bool {
	select {
	case <-w.over:
		return true
	default:
		return false
	}
}

// sleep returns false if the run ended meanwhile.
func (w *world) sleep(d time.Duration) bool {
	select {
	case <-w.over:
		return false
	case <-time.After(d):
		return true
	}
}

// run returns a new run ID.
func (w *world) run(who string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runs++
	return fmt.Sprintf("%s-%d", who, w.runs)
}

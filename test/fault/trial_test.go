package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/history"
	"lockd/test/real"
)

// A trial is one run of a scenario: a cluster, its clients and their recorded history.
type trial struct {
	*testing.T
	network  *network
	cluster  *real.Cluster
	proxies  []*real.Proxy
	recorder *history.Recorder
	// volumes has the file system of each node, if the scenario needs disks.
	volumes []*real.Volume
	// outside is a separate process with clients, if the scenario has one.
	outside *process
	// pipes has the reading ends if the nodes write their logs to pipes.
	pipes []*os.File
	// bookings counts the grants with hold_for, which are not recorded.
	bookings atomic.Int64

	faults int
	began  time.Time
	stop   context.CancelFunc
	all    sync.WaitGroup
}

func (r *trial) urls() []string {
	var urls []string
	for _, n := range r.cluster.Nodes {
		urls = append(urls, n.URL)
	}
	return urls
}

// indexOf returns the node's number in the network.
func (r *trial) indexOf(node *real.Node) int {
	for i, n := range r.cluster.Nodes {
		if n == node {
			return i
		}
	}
	r.Fatalf("%s is not of this cluster", node.Name)
	return 0
}

// newTrial starts the cluster of a scenario.
func newTrial(t *testing.T, s scenario) *trial {
	needNamespaces(t)
	r := &trial{T: t, network: newNetwork(t, 3), recorder: new(history.Recorder)}
	r.cluster = r.network.cluster(s.args...)
	for i, n := range r.cluster.Nodes {
		if s.proxied {
			r.proxies = append(r.proxies, n.AddProxy(r.network.listen(i, proxyPort)))
		}
		if s.disks {
			n.Fsync, r.volumes = real.NewFsync(t), append(r.volumes, n.AddVolume("fault"))
		}
	}
	if s.logPipes {
		r.pipeLogs()
	}
	r.cluster.StartAll()
	return r
}

// pipeLogs gives each node a full pipe for its log, and never reads it.
func (r *trial) pipeLogs() {
	for _, n := range r.cluster.Nodes {
		reading, writing, err := os.Pipe()
		if err != nil {
			r.Fatal(err)
		}
		r.Cleanup(func() {
			_ = reading.Close()
			_ = writing.Close()
		})
		if err := writing.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
			r.Fatal(err)
		}
		if n, err := writing.Write(make([]byte, 1<<24)); !errors.Is(err, os.ErrDeadlineExceeded) {
			r.Fatalf("the pipe took %d bytes: %v", n, err)
		}
		r.pipes = append(r.pipes, reading)
		n.Output = writing
	}
}

// begin starts the clients.
func (r *trial) begin(s scenario) {
	ctx, stop := context.WithCancel(context.Background())
	r.stop, r.began = stop, time.Now()
	r.Cleanup(func() {
		stop()
		r.all.Wait()
	})
	for i := range rawClients {
		w := newHTTPClient(fmt.Sprintf("raw-%d", i+1), r.urls(), i, r.recorder)
		r.all.Go(func() { w.run(ctx, w.operate) })
	}
	for i := range plainClients + streamClients {
		plain := i < plainClients
		name := fmt.Sprintf("stream-%d", i-plainClients+1)
		if plain {
			name = fmt.Sprintf("plain-%d", i+1)
		}
		g, err := newSDKClient(name, r.urls(), i, plain, r.recorder)
		if err != nil {
			r.Fatal(err)
		}
		r.all.Go(func() { g.run(ctx) })
	}
	superseded := make(chan struct{})
	for i := range deployers {
		w := newHTTPClient(fmt.Sprintf("deployer-%d", i+1), r.urls(), i, r.recorder)
		r.all.Go(func() { w.run(ctx, func(ctx context.Context) { w.deploy(ctx, superseded) }) })
	}
	prefixes := []string{"pool-", r.addResources(ctx)}
	for i := range poolClients {
		w := newHTTPClient(fmt.Sprint(prefixes[i%2], i+1), r.urls(), i, r.recorder)
		r.all.Go(func() { w.run(ctx, w.usePool) })
	}
	for i, url := range r.urls() {
		r.all.Go(func() { watch(ctx, fmt.Sprintf("watcher-%d", i+1), url, r.recorder) })
	}
	r.all.Go(func() { r.holdForever(ctx) })
	r.all.Go(func() { r.book(ctx) })
	if s.outside {
		r.outside = startProcess(r.T, "clients", r.urls(), filepath.Join(r.TempDir(), "outside.jsonl"))
	}
}

// holdForever acquires keys without a session and never releases them. They must still be
// held at the end.
func (r *trial) holdForever(ctx context.Context) {
	w := newHTTPClient("keeper", r.urls(), 0, r.recorder)
	defer w.caller.http.CloseIdleConnections()
	for n := 1; ctx.Err() == nil; n++ {
		op := w.op(history.Acquire, []history.Want{{Name: history.Key(fmt.Sprintf("keep-%d", n))}})
		op.Run = fmt.Sprintf("keeper-%d", n)
		a := w.caller.send(context.Background(), answerTime, http.MethodPost, w.node(n%5 == 0), "/v1/keys/acquire",
			api.KeyAcquire{Key: op.Wants[0].Name.Text(), Persistent: true, RunID: op.Run})
		outcome := a.outcome()
		op.Node, op.Index, op.Exact = a.Node(), a.Index(), true
		addAnswer(&op, a, outcome)
		w.finish(op, outcome)
		real.Pause(ctx, 200*time.Millisecond)
	}
}

// injectFaults injects count faults of the scenario, and more while a rare operation is missing. It heals each one
// before the next, and returns when the last one was healed.
func (r *trial) injectFaults(s scenario, count int) (healed time.Time) {
	for ; r.faults < count+extraFaults; r.faults++ {
		if r.faults >= count && !slices.ContainsFunc(r.coverage(), tally.isShort) {
			break
		}
		real.Pause(r.Context(), betweenFaults)
		began := time.Now()
		heal := s.fault(r, r.faults)
		real.Pause(r.Context(), faultLasts-time.Since(began))
		heal()
	}
	return time.Now()
}

// A process runs clients of the cluster, from this test's binary.
type process struct {
	t      *testing.T
	cmd    *exec.Cmd
	file   string
	exited <-chan struct{}
}

// The environment of such a process.
const (
	nodesVariable = "LOCKD_FAULT_NODES"
	fileVariable  = "LOCKD_FAULT_FILE"
)

func startProcess(t *testing.T, role string, nodes []string, file string, more ...string) *process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, cmd: exec.Command(self), file: file}
	p.cmd.Env = append(append(os.Environ(), roleVariable+"="+role,
		nodesVariable+"="+strings.Join(nodes, ","), fileVariable+"="+file), more...)
	p.cmd.Stderr = os.Stderr
	if p.exited, err = real.Spawn(p.cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it has exited, unless the test failed before finish
		<-p.exited
	})
	return p
}

func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
}

// finish stops the process and waits for it.
func (p *process) finish() {
	p.t.Helper()
	p.signal(syscall.SIGTERM)
	if <-p.exited; !p.cmd.ProcessState.Success() {
		p.t.Fatal(p.cmd.ProcessState)
	}
}

// clientsProcess is the main function of a process with clients. They work until SIGTERM,
// and then write their history to a file.
func clientsProcess() int {
	const clients = 4
	ctx, stop := untilSIGTERM()
	defer stop()
	recorder := new(history.Recorder)
	var all sync.WaitGroup
	for i := range clients {
		w := newHTTPClient(fmt.Sprintf("outside-%d", i+1), strings.Split(os.Getenv(nodesVariable), ","), i, recorder)
		all.Go(func() { w.run(ctx, w.operate) })
	}
	all.Wait()
	if err := writeHistory(os.Getenv(fileVariable), recorder.Ops()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func writeHistory(path string, ops []history.Op) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := history.Write(file, ops); err != nil {
		_ = file.Close()
		return err
	}
	return file.Close()
}

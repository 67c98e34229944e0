package lockctl

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	dispatchedTasks = 500
	dispatchWorkers = 4
	// dispatchTime is when a dispatcher counts as hung. It needs little more than one TTL.
	dispatchTime = 3 * time.Minute
)

// endlessTasks keep writing until their first worker is killed.
var endlessTasks = []string{"task-20", "task-120", "task-220"}

// dispatchedWork is the file that the page leaves to its reader. Each line of the journal is one append, so the
// lines are in the order in which they were written.
const dispatchedWork = `
import os, time
from collections.abc import Callable

journal = os.open("journal", os.O_WRONLY | os.O_APPEND)

def work(task: str, key: str, token: Callable[[], int]) -> None:
    def write(step: str) -> None:
        token()
        os.write(journal, f"{step} {task} {key} {os.getpid()}\n".encode())
    write("begin")
    time.sleep(0.01)
    try:
        os.remove(task + ".endless")
    except FileNotFoundError:
        write("end")
        return
    while True:
        write("endless")
        time.sleep(0.05)
`

// submitTwice puts the deliveries of a task, and the five tasks of a key, next to each other, so that they compete.
const submitTwice = `
import inbox
for i in range(%d):
    inbox.submit(f"task-{i}", f"key-{i // 5}")
    inbox.submit(f"task-{i}", f"key-{i // 5}")
`

func testDispatcher(t *testing.T, page string) {
	needProgram(t, "python3")
	for _, program := range []string{"worker.py", "http_worker.py"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			d := newDispatcher(t, page, program)
			for range dispatchWorkers {
				d.workers = append(d.workers, d.startWorker())
			}
			for _, task := range endlessTasks {
				d.killDuring(task)
			}
			d.await("the queue is empty", func() bool { return !slices.ContainsFunc(d.workers, (*dispatchWorker).runs) })
			d.judge()
		})
	}
}

// A dispatcher runs one of the page's programs as several workers, and is their supervisor.
type dispatcher struct {
	t            *testing.T
	cluster      *real.Cluster
	dir, program string
	deadline     time.Time
	workers      []*dispatchWorker
	// restarts counts the workers that were killed, or have exited after the loss of a lock.
	restarts int
}

type dispatchWorker struct {
	cmd    *exec.Cmd
	exited <-chan struct{}
}

func (w *dispatchWorker) runs() bool {
	select {
	case <-w.exited:
		return !w.cmd.ProcessState.Success() // it will be restarted
	default:
		return true
	}
}

func (w *dispatchWorker) kill() {
	_ = w.cmd.Process.Kill() // fails if the process has exited
	<-w.exited
}

func newDispatcher(t *testing.T, page, program string) *dispatcher {
	cluster := real.Start(t, binaries, 3)
	// The directory of the cluster is in memory, where SQLite's fsyncs are fast.
	dir := filepath.Join(filepath.Dir(cluster.Nodes[0].Dir), "dispatcher")
	d := &dispatcher{t: t, cluster: cluster, dir: dir, program: program, deadline: time.Now().Add(dispatchTime)}
	d.check(os.CopyFS(filepath.Join(dir, "lockd"), os.DirFS(filepath.Join(real.Root(), "clients/python/lockd"))))
	files := map[string]string{"tasks.py": dispatchedWork, "journal": "", "log": ""}
	for _, block := range readBlocks(t, page) {
		files[strings.Fields(block.Text)[1]] = block.Text
	}
	for _, task := range endlessTasks {
		files[task+".endless"] = ""
	}
	for name, text := range files {
		d.check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	if out, err := d.python("-c", fmt.Sprintf(submitTwice, dispatchedTasks)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return d
}

func (d *dispatcher) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *dispatcher) read(name string) string {
	text, err := os.ReadFile(filepath.Join(d.dir, name))
	d.check(err)
	return string(text)
}

func (d *dispatcher) python(args ...string) *exec.Cmd {
	cmd := exec.Command("python3", args...)
	cmd.Dir = d.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LOCKD_ADDR=" + d.cluster.URLs()}
	return cmd
}

func (d *dispatcher) startWorker() *dispatchWorker {
	log, err := os.OpenFile(filepath.Join(d.dir, "log"), os.O_WRONLY|os.O_APPEND, 0)
	d.check(err)
	defer log.Close()
	w := &dispatchWorker{cmd: d.python("-u", d.program)}
	w.cmd.Stdout, w.cmd.Stderr = log, log
	w.exited, err = real.Spawn(w.cmd)
	d.check(err)
	d.t.Cleanup(w.kill)
	return w
}

// await restarts workers until done returns true.
func (d *dispatcher) await(what string, done func() bool) {
	isDone := real.Poll(time.Until(d.deadline), func() bool {
		d.restartWorkers()
		return done()
	})
	if !isDone {
		d.judge()
		d.t.Fatalf("not within %v: %s\n%s", dispatchTime, what, d.read("log"))
	}
}

func (d *dispatcher) restartWorkers() {
	const lockLost = 79
	for i, w := range d.workers {
		select {
		case <-w.exited:
		default:
			continue
		}
		switch status := w.cmd.ProcessState.Sys().(syscall.WaitStatus); {
		case status.ExitStatus() == 0:
		case status.ExitStatus() == lockLost, status.Signal() == syscall.SIGKILL, status.Signal() == syscall.SIGALRM:
			d.workers[i] = d.startWorker()
			d.restarts++
		default:
			d.t.Fatalf("a worker has failed: %v\n%s", w.cmd.ProcessState, d.read("log"))
		}
	}
}

// killDuring kills the leader while a worker runs an endless task. Then it kills that worker, and the next one
// wherever that is.
func (d *dispatcher) killDuring(task string) {
	d.await(task+" runs", func() bool { return strings.Contains(d.read("journal"), "endless "+task+" ") })
	leader := d.cluster.Leader()
	leader.Kill()
	d.cluster.Leader()

	journal := d.journal()
	pid := journal[slices.IndexFunc(journal, func(l taskLine) bool { return l.step == "endless" && l.task == task })].pid
	// If it has exited already, the first worker is killed alone.
	i := slices.IndexFunc(d.workers, func(w *dispatchWorker) bool { return w.cmd.Process.Pid == pid })
	if i >= 0 {
		d.workers[i].kill()
	}
	d.workers[(i+1)%dispatchWorkers].kill()
	d.restartWorkers()
	leader.Start()
	d.cluster.AwaitReady(leader)
}

// A taskLine is a line of the journal.
type taskLine struct {
	step, task, key string
	pid             int
}

func (d *dispatcher) journal() (lines []taskLine) {
	for text := range strings.Lines(d.read("journal")) {
		if !strings.HasSuffix(text, "\n") { // a worker is writing it
			break
		}
		var l taskLine
		_, err := fmt.Sscan(text, &l.step, &l.task, &l.key, &l.pid)
		d.check(err)
		lines = append(lines, l)
	}
	return lines
}

// judge looks only at what the tasks wrote. Two executions overlap if one writes between two lines of the other.
func (d *dispatcher) judge() {
	lastOfKey, lastOfTask := make(map[string]taskLine), make(map[string]taskLine)
	overlappedByOther, overlappedByItself := make(map[string]bool), make(map[string]bool)
	done, finishes := make(map[string]bool), 0
	for _, l := range d.journal() {
		if l.step != "begin" && lastOfKey[l.key].task != l.task {
			overlappedByOther[l.task] = true
		}
		if l.step != "begin" && lastOfTask[l.task].pid != l.pid {
			overlappedByItself[l.task] = true
		}
		lastOfKey[l.key], lastOfTask[l.task] = l, l
		if l.step == "end" {
			done[l.task] = true
			finishes++
		}
	}
	figures := fmt.Sprintf("%d of %d tasks finished %d times, with %d restarts of workers; "+
		"%d overlapped another task of their key, and %d overlapped themselves",
		len(done), dispatchedTasks, finishes, d.restarts, len(overlappedByOther), len(overlappedByItself))
	// A task finishes again only if its worker has died before it could record that.
	isRepeated := finishes > len(done)+d.restarts
	if len(done) != dispatchedTasks || isRepeated || len(overlappedByOther)+len(overlappedByItself) > 0 {
		d.t.Error(figures)
		return
	}
	d.t.Log(figures)
}

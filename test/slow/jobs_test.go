package slow

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"lockd/test/real"
)

// A job is a lockctl run with a TTL of 15 s. Its command runs until input is closed.
type job struct {
	name   string
	cmd    *exec.Cmd
	input  io.Closer
	exited <-chan struct{}
	log    string
}

func (j *job) output() string {
	text, _ := os.ReadFile(j.log) // startJob has created it
	return string(text)
}

// startJobs starts three jobs, or none for etcd. It does not wait until they have their locks.
func (r *trial) startJobs() []*job {
	if !r.isLockd() {
		return nil
	}
	return []*job{r.startJob("job-1"), r.startJob("job-2"), r.startJob("job-3")}
}

// startHoldingJobs is startJobs, and waits until the jobs have their locks.
func (r *trial) startHoldingJobs() []*job {
	jobs := r.startJobs()
	for _, j := range jobs {
		r.await(patience, j.name+" has its lock", func() bool { return strings.Contains(j.output(), "holding") })
	}
	return jobs
}

func (r *trial) startJob(name string) *job {
	j := &job{name: name, log: filepath.Join(r.TempDir(), "log")}
	log, err := os.Create(j.log)
	if err != nil {
		r.Fatal(err)
	}
	defer log.Close()
	j.cmd = exec.Command(binaries.Lockctl(), "--addr", r.cluster.URLs(), "run", "--ttl", "15s", name,
		"--", "sh", "-c", "echo holding; cat")
	j.cmd.Stdout, j.cmd.Stderr = log, log
	if j.input, err = j.cmd.StdinPipe(); err != nil {
		r.Fatal(err)
	}
	if j.exited, err = real.Spawn(j.cmd); err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() {
		_ = j.input.Close()
		_ = j.cmd.Process.Kill() // it has exited, unless the trial gave up
		<-j.exited
	})
	return j
}

// finishJobs lets the commands finish, and checks that the jobs have kept their locks.
func (r *trial) finishJobs(jobs []*job) {
	if len(jobs) == 0 {
		return
	}
	for _, j := range jobs {
		_ = j.input.Close() // fails if the job has exited
	}
	kept, deadline := 0, time.Now().Add(callTimeout)
	for _, j := range jobs {
		select {
		case <-j.exited:
		case <-time.After(time.Until(deadline)):
			_ = j.cmd.Process.Kill() // it may have just exited
			<-j.exited
		}
		if j.cmd.ProcessState.Success() {
			kept++
		} else {
			r.Errorf("%s: %v: %s", j.name, j.cmd.ProcessState, j.output())
		}
	}
	r.note("%d of %d jobs kept their locks", kept, len(jobs))
}

package clients

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"lockd/client"
	"lockd/test/real"
)

const (
	// anchorRef is held throughout, so that a client cannot clean up by closing a shared session.
	anchorRef = "crowd/anchor"
	// cleanUpTime is how long a client may take to withdraw a request. It is below two thirds of the programs'
	// TTL of 45 s, so a lock that was just left behind cannot expire meanwhile.
	cleanUpTime = 20 * time.Second
	// settleTime is the pause before a measurement. The Java client's timers refer to a lock for up to 0.5 s after
	// its release, and on a quiet machine all batches of the round "growth" would fit into that time.
	settleTime = time.Second
)

// crowdRun is one program of testdata/crowd, with a cluster of its own.
type crowdRun struct {
	*trial
	program     *driver
	judge       crowdJudge
	network     crowdNetwork
	credentials string
	usage       chan crowdUsage
	// random belongs to the goroutine of the test.
	random *rand.Rand
}

// startCrowd uses API tokens without TLS, so that the network can read the requests.
func startCrowd(x *trial) *crowdRun {
	x.Cluster = real.NewClosed(x.T, binaries, 3)
	x.StartAll()
	var err error
	x.admin, err = client.New(client.Config{Addrs: client.SplitAddrs(x.URLs()), Credentials: real.Credentials()})
	x.must(err)
	x.Cleanup(func() { _ = x.admin.Close(x.Context()) }) // the cluster may be dead
	c := &crowdRun{
		trial: x, credentials: x.AddUser("crowd", "lock crowd"),
		usage: make(chan crowdUsage, 1), random: rand.New(rand.NewPCG(*crowdSeed, 0)),
		judge: crowdJudge{
			errorf: x.Errorf, holders: map[string]*crowdCall{}, tokens: map[string]uint64{}, events: map[string]int{},
		},
	}
	var urls []string
	for _, node := range x.Nodes {
		urls = append(urls, c.network.listen(x, node))
	}
	x.env = []string{"PYTHONPATH=site", "LOCKD_ADDR=" + strings.Join(urls, ","), "LOCKD_CREDENTIALS=" + c.credentials}
	c.program = x.start(job{})
	c.judge.setStarved(c.watchStarvation())
	var reader sync.WaitGroup
	reader.Go(c.readOutput)
	x.Cleanup(reader.Wait)
	c.begin(&crowdCall{ref: anchorRef, wait: patience, hold: 24 * time.Hour})
	x.awaitLocks(anchorRef)
	return c
}

func (c *crowdRun) readOutput() {
	for c.program.lines.Scan() && c.Context().Err() == nil {
		line := c.program.lines.Text()
		var heap, tasks int
		if _, err := fmt.Sscanf(line, "usage %d %d", &heap, &tasks); err == nil {
			c.usage <- crowdUsage{"heap": heap, "tasks": tasks}
		} else {
			c.judge.observe(line)
		}
	}
}

// begin starts a caller that makes the calls one after the other, and returns them. Any goroutine may call it.
func (c *crowdRun) begin(calls ...*crowdCall) []*crowdCall {
	if _, err := fmt.Fprintln(c.program.in, c.judge.register(calls)); err != nil {
		c.Errorf("the program has exited: %v", err)
	}
	return calls
}

// finish waits for calls that have begun, and gives up if one hangs. Any goroutine may call it.
func (c *crowdRun) finish(calls []*crowdCall) {
	for _, call := range calls {
		select {
		case <-call.done:
		case <-time.After(2 * patience):
			c.Errorf("a call hangs: %s with wait %v and cancel %v", call.ref, call.wait, call.cancel)
			return
		}
	}
}

// checkNothingIsLeft waits until the cluster has only the anchor.
func (c *crowdRun) checkNothingIsLeft() {
	var left []string
	isClean := real.Poll(cleanUpTime, func() bool {
		list, err := c.admin.LockList(c.Context(), client.Page{})
		c.must(err)
		left = nil
		for _, lock := range list.Locks {
			left = append(left, fmt.Sprintf("%s (%d hold, %d wait)", lock.Ref, len(lock.Holders), len(lock.Waiters)))
		}
		return len(left) == 1 && list.Locks[0].Ref == anchorRef
	})
	if !isClean {
		c.Errorf("%v after the last call, want only %s, but the cluster has %v", cleanUpTime, anchorRef, left)
	}
}

// watchStarvation returns a function that reports the longest time that a thread of the program has since spent in
// the kernel's run queue.
func (c *crowdRun) watchStarvation() func() time.Duration {
	read := func() map[string]time.Duration {
		delays := make(map[string]time.Duration)
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", c.program.cmd.Process.Pid))
		for _, file := range files {
			var running, queued time.Duration
			text, _ := os.ReadFile(file) // a thread that has exited counts as zero
			_, _ = fmt.Sscan(string(text), &running, &queued)
			delays[file] = queued
		}
		return delays
	}
	before := read()
	return func() (longest time.Duration) {
		for thread, delay := range read() {
			longest = max(longest, delay-before[thread])
		}
		return longest
	}
}

func (c *crowdRun) measure() (usage crowdUsage) {
	c.idle(settleTime)
	c.program.tell("measure")
	select {
	case usage = <-c.usage:
	case <-time.After(patience):
		c.Fatal("the program does not report its usage")
	}
	for resource, folder := range map[string]string{"threads": "task", "files": "fd"} {
		entries, err := os.ReadDir(fmt.Sprintf("/proc/%d/%s", c.program.cmd.Process.Pid, folder))
		c.must(err)
		usage[resource] = len(entries)
	}
	c.Log("usage:", usage)
	return usage
}

package clients

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// callers are numbered clients, which each choose a node on their own. They take shared locks with measuredTTL.
type callers interface {
	// start has a client lock ref in the background.
	start(number int, ref string, wait time.Duration)
	// join waits for the calls that were started, and returns how many have failed.
	join() (failed int)
	// holds reports whether the lock of such a call is still valid. It may release the lock.
	holds(number int, ref string) bool
	// kill frees the CPU for the next measurement.
	kill()
}

func lockName(number int, ref string) string { return fmt.Sprint(number, " ", ref) }

// consoleCallers are the clients of one driver.
type consoleCallers struct {
	*driver
	g       *group
	started int
}

func (c *consoleCallers) start(number int, ref string, wait time.Duration) {
	config := options{"ttl": measuredTTL.Seconds()}
	if c.g.kind.sharesNodes { // nothing listens at the further address
		config["addresses"] = append(slices.Clip(c.g.urls), fmt.Sprint("https://127.0.0.1:", 1000+number))
	}
	c.do(step{
		Do: "start", Count: 1, Client: fmt.Sprint(number), Config: config, Lock: lockName(number, ref),
		Names: []any{ref}, Options: options{"shared": true, "wait": wait.Seconds()},
	}).want("started")
	c.started++
}

func (c *consoleCallers) join() (failed int) {
	failed, c.started = c.started, 0
	for word := range strings.FieldsSeq(c.do(step{Do: "join"}).next()) {
		if count, found := strings.CutPrefix(word, "held="); found {
			held, err := strconv.Atoi(count)
			c.x.must(err)
			failed -= held
		}
	}
	return failed
}

func (c *consoleCallers) holds(number int, ref string) bool {
	return strings.HasPrefix(c.do(step{Do: "check", Lock: lockName(number, ref)}).next(), "valid ")
}

func (c *consoleCallers) kill() { c.signal(os.Kill) }

// jobCallers start "lockctl run" for each call.
type jobCallers struct {
	x       *trial
	jobs    map[string]*driver
	started []*driver
}

func (c *jobCallers) start(number int, ref string, wait time.Duration) {
	x := *c.x
	x.command = slices.Concat(x.command, []string{
		"run", ref, "--ttl", "15s", "--shared", "--wait", wait.String(),
		"--", "sh", "-c", "echo held && read -r line && echo finished",
	})
	d := x.start(job{})
	c.jobs[lockName(number, ref)] = d
	c.started = append(c.started, d)
}

func (c *jobCallers) join() (failed int) {
	for _, d := range c.started {
		if d.next() != "held" {
			failed++
		}
	}
	c.started = nil
	return failed
}

func (c *jobCallers) holds(number int, ref string) bool {
	d := c.jobs[lockName(number, ref)]
	_, _ = fmt.Fprintln(d.in) // a job that was stopped reads nothing
	return d.next() == "finished"
}

func (c *jobCallers) kill() {
	for _, d := range c.jobs {
		_ = d.cmd.Process.Kill() // it may have exited
	}
}

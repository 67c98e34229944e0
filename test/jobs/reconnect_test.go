package jobs

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// maxReconnects is how many connections an outage of 8 s may cost the nodes for each running job.
const maxReconnects = 10

// startSleepers returns jobs that hold a lock each, and need no CPU time for their work.
func (s *site) startSleepers(t *testing.T, count int, flags string) (jobs []*job) {
	for i := range count {
		line := fmt.Sprintf("%s jobs/%d/app -- sh -c 'echo begun; exec sleep 600'", flags, i)
		j := s.newScene(t, i).start("sleeper", patient, line)
		real.Await(t, patience, "the job begins", func() bool { return strings.Contains(j.output(), "begun") })
		jobs = append(jobs, j)
	}
	return jobs
}

// pauseNodes is the extreme of slow nodes: the kernel accepts connections, and no handshake advances.
func pauseNodes(c *real.Cluster, _ []*job, length time.Duration) {
	over := time.After(length)
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGSTOP)
	}
	<-over
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGCONT)
	}
}

// The long form needs the machine for itself. The short one has a lease that outlasts a busy machine.
func TestJobsReconnectWithFewHandshakes(t *testing.T) {
	for name, c := range map[string]struct {
		outage
		length time.Duration
	}{
		"lost":    {outages["lost"], 8 * time.Second},
		"dropped": {outages["dropped"], 8 * time.Second},
		"paused":  {pauseNodes, 6 * time.Second}, // an election may follow
	} {
		if name != "lost" && !real.Long() {
			continue
		}
		t.Run(name, func(t *testing.T) {
			s := newTLSSite(t)
			jobs := s.startSleepers(t, real.ByLength(50, 5), real.ByLength("--ttl 15s", "--ttl 30s"))
			real.Pause(t.Context(), time.Second)
			for _, j := range jobs {
				j.newConnections()
			}
			c.outage(s.cluster, jobs, c.length)
			real.Pause(t.Context(), 6*time.Second) // a stopped job has exited by then, and each dial has ended
			stopped, total, most := 0, 0, 0
			for _, j := range jobs {
				if j.hasExited() {
					stopped++
				}
				made := j.newConnections()
				total, most = total+made, max(most, made)
			}
			t.Logf("%d jobs made %d connections, at most %d each, and %d were stopped", len(jobs), total, most, stopped)
			if stopped > 0 || most > maxReconnects {
				t.Errorf("want at most %d connections each, and no job stopped", maxReconnects)
			}
		})
	}
}

// A job that resumes may first notice the end of its lease, or first read that the cluster has ended its session.
func TestAPausedJobNamesThePause(t *testing.T) {
	t.Parallel()
	jobs := newTLSSite(t).startSleepers(t, real.ByLength(60, 10), "--ttl 15s")
	real.Pause(t.Context(), 2*time.Second) // a node reports losses to the stream that has sent a keepalive
	for _, j := range jobs {
		j.signalGroup(syscall.SIGSTOP)
	}
	real.Pause(t.Context(), 20*time.Second)
	for _, j := range jobs {
		j.heal()
		real.Await(t, patience, "lockctl exits", j.hasExited)
		if said := j.output(); !strings.Contains(said, "was paused") || !strings.Contains(said, "--ttl") {
			t.Errorf("want the pause and --ttl: %s", said)
		}
	}
}

package jobs

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/client"
	"lockd/internal/joblease"
	"lockd/test/real"
)

var crowdSize = flag.Int("crowd", 1000, "the number of jobs of BenchmarkRunningJobs")

// A crowd is many jobs of one user and one address.
type crowd struct {
	jobs   []*exec.Cmd
	exited []<-chan struct{}
}

// startCrowd returns when all jobs hold their locks.
func startCrowd(b *testing.B, c *real.Cluster, size int) *crowd {
	all := new(crowd)
	b.Cleanup(all.stop)
	user := c.AddUser("ci", "lock jobs")
	for i := range size {
		cmd := exec.Command(binaries.Lockctl(), "run", "--ttl", "15s", "--credentials", user, "--addr", c.URLs(),
			fmt.Sprint("jobs/", i), "--", "sh", "-c", "echo; exec sleep 3600")
		output, err := cmd.StdoutPipe()
		if err != nil {
			b.Fatal(err)
		}
		exited, err := real.Spawn(cmd)
		if err != nil {
			b.Fatal(err)
		}
		all.jobs, all.exited = append(all.jobs, cmd), append(all.exited, exited)
		if _, err := output.Read(make([]byte, 1)); err != nil {
			b.Fatalf("job %d has not started: %v", i, err)
		}
	}
	return all
}

func (c *crowd) stop() {
	for i, cmd := range c.jobs {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have exited
		<-c.exited[i]
	}
}

func (c *crowd) stopped() (count int) {
	for _, exited := range c.exited {
		select {
		case <-exited:
			count++
		default:
		}
	}
	return count
}

// sum adds up the metrics of the nodes whose names and labels match the pattern.
func sum(b testing.TB, pattern string, nodes ...*real.Node) (total float64) {
	for _, n := range nodes {
		_, body := n.Get("/metrics")
		found := regexp.MustCompile(`(?m)^`+pattern+` (\S+)$`).FindAllSubmatch(body, -1)
		if found == nil && !strings.Contains(pattern, "429") {
			b.Fatalf("%s has no metric %s", n.Name, pattern)
		}
		for _, match := range found {
			value, _ := strconv.ParseFloat(string(match[1]), 64) // the format of Prometheus
			total += value
		}
	}
	return total
}

// BenchmarkRunningJobs measures what the renewals of default jobs cost. One operation is a second.
func BenchmarkRunningJobs(b *testing.B) {
	c := real.Found(b, binaries)
	guards := holdAsJobs(b, c, *crowdSize)
	real.Pause(b.Context(), 15*time.Second) // a client may change to the leader after some requests
	const cpu = "process_cpu_seconds_total"
	leader, followers := c.Leader(), c.Followers()
	leaderBefore, followersBefore := sum(b, cpu, leader), sum(b, cpu, followers...)
	for b.Loop() {
		real.Pause(b.Context(), time.Second)
	}
	percent := 100 / b.Elapsed().Seconds()
	b.ReportMetric((sum(b, cpu, leader)-leaderBefore)*percent, "%CPU/leader")
	b.ReportMetric((sum(b, cpu, followers...)-followersBefore)*percent/2, "%CPU/follower")
	b.ReportMetric(sum(b, "process_resident_memory_bytes", leader)/(1<<20), "MiB/leader")
	refused := sum(b, `lockd_http_refused_total\{.*\}`, c.Nodes...) + sum(b, `lockd_\w+_total\{.*"429".*\}`, c.Nodes...)
	b.ReportMetric(refused, "refusals")
	lost := slices.DeleteFunc(guards, func(g *client.Guard) bool { return g.Err() == nil })
	if len(lost) > 0 || refused > 0 {
		b.Errorf("%d locks were lost, and %v requests refused", len(lost), refused)
	}
}

// holdAsJobs gives each lock a client of its own, with lockctl's renewals. A thousand processes would
// take the processors of a small machine from the nodes.
func holdAsJobs(b *testing.B, c *real.Cluster, count int) (guards []*client.Guard) {
	config := client.Config{Credentials: c.AddUser("ci", "lock jobs"), Addrs: client.SplitAddrs(c.URLs())}
	config.TTL = joblease.DefaultTTL
	config.Margin = joblease.Margin(joblease.DefaultTTL, joblease.DefaultKillAfter(joblease.DefaultTTL))
	for i := range count {
		own, err := client.New(config)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = own.Close(context.Background()) }) // the verdict is known by then
		guard, err := own.Lock(joblease.Mark(b.Context()), fmt.Sprint("jobs/", i), client.OwnSession())
		if err != nil {
			b.Fatalf("job %d: %v", i, err)
		}
		guards = append(guards, guard)
	}
	return guards
}

// BenchmarkSilentLeader counts the default jobs that are stopped if the leader falls silent on slow disks.
// One operation is one cluster with ten jobs.
func BenchmarkSilentLeader(b *testing.B) {
	for _, sync := range []time.Duration{400 * time.Millisecond, 800 * time.Millisecond} {
		b.Run(sync.String(), func(b *testing.B) {
			stopped := 0
			for b.Loop() {
				stopped += silenceLeader(b, sync)
			}
			b.ReportMetric(float64(stopped), "stopped")
		})
	}
}

func silenceLeader(b *testing.B, sync time.Duration) (stopped int) {
	c := real.NewClosed(b, binaries, 3)
	for _, n := range c.Nodes {
		n.Fsync = real.NewFsync(b)
	}
	c.StartAll()
	all, leader := startCrowd(b, c, 10), c.Leader()
	for _, n := range c.Nodes {
		n.Fsync.Delay(sync)
	}
	real.Pause(b.Context(), 2*time.Second)
	leader.Signal(syscall.SIGSTOP)
	real.Pause(b.Context(), 13*time.Second) // a stopped job has exited by then
	stopped = all.stopped()
	for _, n := range c.Nodes {
		n.Fsync.Delay(0)
	}
	all.stop()
	for _, n := range c.Nodes {
		n.Kill()
	}
	return stopped
}

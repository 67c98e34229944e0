package slow

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"lockd/test/real"
)

func noFault(r *trial) { r.wait(length()) }

func delayFsyncs(delay time.Duration, nodes ...*real.Node) {
	for _, n := range nodes {
		n.Fsync.Delay(delay)
	}
}

// waitAndNoteSlowest lets a fault last, and notes the slowest call.
func (r *trial) waitAndNoteSlowest() {
	r.wait(length())
	r.load.stop()
	var slowest time.Duration
	for _, c := range r.load.answeredSince(r.began) {
		slowest = max(slowest, c.answered.Sub(c.sent))
	}
	r.note("slowest answer %s", seconds(slowest))
}

// slowAll also runs jobs, which get and release their locks while the disks are slow.
func slowAll(delay time.Duration) func(*trial) {
	return func(r *trial) {
		delayFsyncs(delay, r.cluster.Nodes...)
		jobs := r.startJobs()
		r.waitAndNoteSlowest()
		r.finishJobs(jobs)
	}
}

func slowFollower(r *trial) {
	delayFsyncs(700*time.Millisecond, r.others(r.leader())[0])
	r.waitAndNoteSlowest()
}

func slowLeader(r *trial) {
	leader, began := r.leader(), time.Now()
	r.wait(2 * time.Second)
	before := r.load.rate(began)
	delayFsyncs(700*time.Millisecond, leader)
	r.measured("another node leads after", r.awaitOtherLeader(leader), 3*time.Second)
	began = time.Now()
	r.wait(length())
	after := r.load.rate(began)
	r.note("%.0f calls/s before, %.0f after", before, after)
	// A third of the clients still call the slow node.
	r.expect(after >= before/2 || !real.Long(), "the rate fell from %.0f/s to %.0f/s", before, after)
}

// killLeader kills the leader once no client calls it, and returns the time to the next answer.
func (r *trial) killLeader(within time.Duration) (killed *real.Node, gap time.Duration) {
	killed = r.leader()
	r.load.avoid(killed)
	killed.Kill()
	return killed, r.awaitAnswer(within)
}

func killSlowLeader(r *trial) {
	delayFsyncs(40*time.Millisecond, r.cluster.Nodes...)
	r.wait(length() / 4)
	_, gap := r.killLeader(patience)
	r.measured("a new leader answers after", gap, 2*time.Second)
	r.wait(length()*3/4 - gap)
}

func killLeaders(r *trial) {
	var gaps []time.Duration
	for range real.ByLength(7, 3) {
		killed, gap := r.killLeader(patience)
		gaps = append(gaps, gap)
		killed.Launch()
		r.await(patience, "the killed node is ready", r.allReady)
		r.wait(faultEvery)
	}
	slices.Sort(gaps)
	r.measured("median gap", gaps[len(gaps)/2], 250*time.Millisecond)
	r.note("longest %s", seconds(slices.Max(gaps)))
}

func silenceLeader(r *trial) {
	var longest time.Duration
	for range real.ByLength(3, 1) {
		leader := r.leader()
		r.load.avoid(leader)
		leader.Signal(syscall.SIGSTOP)
		r.wait(retryPause) // a signal takes a moment to stop all threads
		longest = max(longest, retryPause+r.awaitAnswer(patience))
		leader.Signal(syscall.SIGCONT)
		r.wait(faultEvery)
		r.await(patience, "the old leader is ready", r.allReady)
	}
	r.measured("longest gap", longest, 2*time.Second)
}

func pauseAll(r *trial)    { r.pauseOften(r.cluster.Nodes...) }
func pauseLeader(r *trial) { r.pauseOften(r.leader()) }

func (r *trial) pauseOften(nodes ...*real.Node) {
	for range length() / faultEvery {
		for _, n := range nodes {
			n.Signal(syscall.SIGSTOP)
		}
		r.wait(pauseTime)
		for _, n := range nodes {
			n.Signal(syscall.SIGCONT)
		}
		r.wait(faultEvery - pauseTime)
	}
}

func resetConnections(r *trial) {
	reset := 0
	for range length() / faultEvery {
		for _, p := range r.proxies {
			reset += p.Reset()
		}
		r.wait(faultEvery)
	}
	r.note("%d connections", reset)
	r.expect(reset > 0, "no connection was reset: the row tests nothing")
}

// freeze stops the disks of the nodes until thaw is called, or the trial gives up.
func (r *trial) freeze(nodes ...*real.Node) (thaw func()) {
	var volumes []*real.Volume
	for _, n := range nodes {
		volumes = append(volumes, r.volumes[n])
	}
	thaw = real.Freeze(volumes...)
	r.Cleanup(thaw)
	return thaw
}

// expectAllRun checks that no node has exited, and that no supervisor would restart one.
func (r *trial) expectAllRun() {
	r.Helper()
	for _, n := range r.cluster.Nodes {
		r.expect(n.Running() && (!r.isLockd() || n.Answers("/livez")), "%s has exited, or /livez fails", n.Name)
	}
}

// stallAll stops all disks for stall, and the leader's earlier by headStart.
func stallAll(stall, headStart time.Duration) func(*trial) {
	return func(r *trial) {
		jobs := r.startHoldingJobs()
		together, thawLeader := r.cluster.Nodes, func() {}
		if headStart > 0 {
			leader := r.leader()
			together, thawLeader = r.others(leader), r.freeze(leader)
			r.wait(headStart)
		}
		thaw := r.freeze(together...)
		frozen := time.Now()
		r.wait(stall)
		r.expectAllRun()
		if answers := r.load.answeredSince(frozen.Add(stall / 2)); len(answers) > 0 {
			r.Errorf("%d commands succeeded while no disk could write", len(answers))
		}
		thawLeader()
		thaw()
		defer r.finishJobs(jobs)
		r.measured("works again after", r.awaitAnswer(patience), time.Second)
		r.wait(length() / 2)
		r.expectAllRun()
	}
}

func stallLeader(r *trial) {
	defer r.finishJobs(r.startHoldingJobs())
	leader := r.leader()
	thaw := r.freeze(leader)
	defer thaw()
	r.measured("another node leads after", r.awaitOtherLeader(leader), 3*time.Second)
	r.awaitAnswer(patience)
	r.note("/readyz fails %s later", seconds(r.await(patience, "/readyz fails",
		func() bool { return !leader.Ready() })))
	r.wait(length())
	r.expect(!leader.Ready(), "%s is ready while its disk has stalled", leader.Name)
	r.expectAllRun()
	thaw()
	r.await(patience, "the old leader is ready again", r.allReady)
}

func followerReturns(r *trial) {
	followers := r.others(r.leader())
	r.load.avoid(followers[0])
	followers[0].Stop()
	// Raft's attempts to reach a peer that is down come 10 s apart, one of them after 20.5 s. The
	// follower returns just after that one.
	r.wait(21 * time.Second)
	followers[0].Launch()
	r.note("ready after %s", seconds(r.await(patience, "the follower is ready", followers[0].Ready)))
	r.load.avoid(followers[1])
	followers[1].Kill()
	r.measured("the next answer after", r.awaitAnswer(patience), time.Second)
	r.wait(length() / 2)
}

// setFar makes all disks slow and all links long, or undoes that.
func (r *trial) setFar(far bool) {
	fsync, roundTrip := farFsync, farRoundTrip
	if !far {
		fsync, roundTrip = 0, 0
	}
	delayFsyncs(fsync, r.cluster.Nodes...)
	for _, p := range r.proxies {
		p.Delay(roundTrip/2, 0)
	}
}

func farFounding(r *trial) {
	r.setFar(true)
	for _, n := range r.cluster.Nodes {
		n.Launch()
	}
	r.note("founded after %s", seconds(r.await(farPatience, "the cluster is founded", r.allReady)))
	r.startLoad(r.cluster.Nodes...)
	r.awaitAnswer(patience)
	_, gap := r.killLeader(farPatience)
	r.note("a new leader answers after %s", seconds(gap))
}

var joinLine = regexp.MustCompile(`sudo lockd join (\S+ \S+)\n`)

func farJoining(r *trial) {
	first, joiners := r.cluster.Nodes[0], r.cluster.Nodes[1:]
	launch := func(n *real.Node, command string, args ...string) {
		n.Command = command
		n.Args = append([]string{"--initial-cluster=", "--cluster-key=", "--peer-advertise=" + n.PeerAddr}, args...)
		n.Launch()
	}
	r.setFar(real.Long()) // the short form has no time for a slow init
	launch(first, "init")
	r.note("founded after %s", seconds(r.await(farPatience, "the first node is ready", first.Ready)))

	r.setFar(false)
	r.cluster.AddAdmin()
	r.startLoad(first)
	r.await(farPatience, "the first node has dropped the beginning of its log", func() bool {
		status, err := first.Status()
		return err == nil && status.AppliedIndex > droppedAfter
	})

	r.setFar(true)
	log, err := os.ReadFile(first.Log)
	lines := joinLine.FindAllStringSubmatch(string(log), -1)
	if len(lines) < len(joiners) {
		r.Fatalf("init has printed %d lines for joining: %v", len(lines), err)
	}
	for i, n := range joiners {
		launch(n, "join", strings.Fields(lines[i][1])...)
	}
	r.note("joined after %s", seconds(r.await(farPatience, "three nodes vote", r.allReady)))
	r.awaitAnswer(patience)
	for _, n := range joiners {
		r.expect(n.Said("nstalled remote snapshot"), "%s has installed no snapshot: the row tests too little", n.Name)
	}
}

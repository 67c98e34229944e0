package clients

import (
	"strings"
	"syscall"
	"time"

	"lockd/client"
	"lockd/test/badnode"
	"lockd/test/real"
)

const (
	// grace is how long after its wait a call may fail if no node serves.
	grace = 5 * time.Second
	// leaveSilent is the 3.5 s of docs/GUARANTEES.md, and a second for the next node and the driver.
	leaveSilent = 4500 * time.Millisecond
)

func limitsWaitWithoutQuorum(x *trial) {
	x.limitsWait(x.Followers(), (*real.Node).Kill, (*real.Node).Start)
}

func limitsWaitWithoutNodes(x *trial) { x.limitsWait(x.Nodes, (*real.Node).Kill, (*real.Node).Start) }

func limitsWaitInSilence(x *trial) { x.limitsWait(x.Nodes, pause, resume) }

func pause(n *real.Node)  { n.Signal(syscall.SIGSTOP) }
func resume(n *real.Node) { n.Signal(syscall.SIGCONT) }

// limitsWait has new clients, clients with connections and a queued request meet an outage.
func (x *trial) limitsWait(nodes []*real.Node, fail, repair func(*real.Node)) {
	x.occupy(name)
	fresh, used, queued := x.console(), x.console(), x.console()
	used.do(step{Do: "lock", Names: []any{"kept"}}).want("held .*")
	asked := time.Now()
	queued.do(step{Do: "lock", Options: options{"wait": 4}})
	x.await(1, 1)
	for _, n := range nodes {
		fail(n)
	}
	began := time.Now()
	fresh.do(step{Do: "lock", Key: true, Options: options{"wait": 0}})
	used.do(step{Do: "start", Count: 8, Names: []any{"free/#"}, Options: options{"wait": 1}}).want("started")
	fresh.wantBy(began, grace, "unavailable .*")
	used.do(step{Do: "join"}).wantBy(began, time.Second+grace, "unavailable=8")
	queued.wantBy(asked, 4*time.Second+grace, "unavailable .*")
	for _, n := range nodes {
		repair(n)
	}
	x.AwaitReady(x.Nodes...)
	fresh.do(step{Do: "lock", Key: true}).want("held .*")
	x.awaitLocks("kept", name)
	used.do(step{Do: "check"}).want("valid .*")
}

func triesThroughFailover(x *trial) {
	d, try := x.console(), options{"wait": 0}
	d.do(step{Do: "lock", Options: try}).want("held .*")
	leader := x.Leader()
	leader.Kill()
	d.do(step{Do: "lock", Names: []any{"after/crash"}, Options: try}).want("held .*")
	leader.Start()
	x.AwaitReady(x.Nodes...)
	d.do(step{Do: "lock", Options: try}).want("refused occupied .*")
	leader = x.Leader()
	pause(leader)
	defer resume(leader)
	d.do(step{Do: "lock", Names: []any{"after/silence"}, Options: try}).want("held .*")
}

// countsOutageFromStart has a request wait for longer than the timeout before each fault. Go has no
// such timeout, and waits on.
func countsOutageFromStart(x *trial) {
	const timeout = 4 * time.Second
	holder, d := x.occupy(name), x.console()
	d.do(step{Do: "lock", Config: options{"timeout": timeout.Seconds()}})
	x.await(1, 1)
	x.idle(timeout + 500*time.Millisecond)
	x.killLeader()
	x.must(holder.Release(x.Context()))
	d.want("held 2")
	d.do(step{Do: "release"}).want("released")

	holder = x.occupy(name)
	d.do(step{Do: "lock"})
	x.await(1, 1)
	x.idle(timeout - 500*time.Millisecond)
	began := time.Now()
	for _, n := range x.Nodes {
		n.Kill()
	}
	if x.language == "Go" {
		x.StartAll()
		x.must(holder.Release(x.Context()))
		d.want("held .*")
		return
	}
	d.wantBy(began, timeout+grace, "unavailable .*")
	// The client may count from the last response, and probes once a second.
	if took := time.Since(began); took < timeout-1500*time.Millisecond {
		x.Errorf("the call failed after %v of an outage, and its timeout is %v", took, timeout)
	}
}

// leavesSilentNode frees the lock just as the waiters' node falls silent. They learn of their grants
// only from another node.
func leavesSilentNode(x *trial) {
	leader, read := x.Leader(), step{Do: "lock", Options: options{"shared": true}}
	holder := x.occupy(name)
	var waiters []*driver
	var used, spare []*real.Proxy
	for _, node := range []string{leader.URL, badnode.Proxy(withoutStream)(x.T, leader.URL)} {
		target := strings.TrimPrefix(node, "http://")
		first, second := real.StartProxy(x.T, target), real.StartProxy(x.T, target)
		second.Refuse(true)
		x.env = append(x.env, "LOCKD_ADDR=http://"+first.Addr()+",http://"+second.Addr())
		waiters, used, spare = append(waiters, x.console().do(read)), append(used, first), append(spare, second)
	}
	x.await(1, 2)
	for i := range used {
		spare[i].Refuse(false)
		used[i].Drop()
	}
	began := time.Now()
	x.must(holder.Release(x.Context()))
	for _, d := range waiters {
		d.wantBy(began, leaveSilent, "held .*")
		d.do(step{Do: "release"}).want("released")
	}

	// The same for a leader that is paused, with a limited wait. One waiter uses the leader, and one a follower.
	followers := x.Followers()
	other, err := client.New(client.Config{Addrs: []string{followers[0].URL, followers[1].URL}})
	x.must(err)
	defer other.Close(x.Context())
	holder, err = other.Lock(x.Context(), name)
	x.must(err)
	waiters = nil
	for _, first := range []*real.Node{leader, followers[0]} {
		_, open := x.startAt(first)
		waiters = append(waiters, x.console().do(step{Do: "lock", Options: options{"shared": true, "wait": 60}}))
		x.await(1, len(waiters))
		open()
	}
	pause(leader)
	defer resume(leader)
	began = time.Now()
	x.must(holder.Release(x.Context()))
	limit := max(leaveSilent, time.Since(began)+time.Second) // the election may be slower
	for _, d := range waiters {
		d.wantBy(began, limit, "held .*")
	}
}

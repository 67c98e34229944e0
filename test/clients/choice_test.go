package clients

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// requestsAt returns how many requests the node has served on the routes that end with suffix.
func requestsAt(n *real.Node, suffix string) (sum int) {
	_, metrics := n.Get("/metrics")
	pattern := regexp.MustCompile(`lockd_http_requests_total{route="[^"]*` + suffix + `",status="20."} (\d+)`)
	for _, m := range pattern.FindAllSubmatch(metrics, -1) {
		count, _ := strconv.Atoi(string(m[1])) // they are digits
		sum += count
	}
	return sum
}

// startAt gives the next drivers a link to each node. Only the link to first works, until the test calls open.
func (x *trial) startAt(first *real.Node) (links map[*real.Node]*real.Proxy, open func()) {
	links = make(map[*real.Node]*real.Proxy)
	var urls []string
	for _, n := range x.Nodes {
		links[n] = real.StartProxy(x.T, hostOf(n))
		links[n].Refuse(n != first)
		urls = append(urls, "http://"+links[n].Addr())
	}
	x.env = append(x.env, "LOCKD_ADDR="+strings.Join(urls, ","))
	return links, func() {
		for _, link := range links {
			link.Refuse(false)
		}
	}
}

// A lateListener closes its first connection.
type lateListener struct {
	net.Listener
	hasRefused atomic.Bool
}

func (l *lateListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil && !l.hasRefused.Swap(true) {
		_ = conn.Close()
		return l.Listener.Accept()
	}
	return conn, err
}

// lateLink returns a URL of n that fails once, so that a client also tries its other address.
func (x *trial) lateLink(n *real.Node) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	return "http://" + real.NewProxy(x.T, &lateListener{Listener: listener}, hostOf(n)).Addr()
}

func usesLeaderWhileBusy(x *trial) {
	d := x.console()
	cycle := func() {
		d.do(step{Do: "lock"}).want("held .*")
		d.do(step{Do: "release"}).want("released")
	}
	cycle()
	own := x.Nodes[slices.IndexFunc(x.Nodes, func(n *real.Node) bool { return requestsAt(n, "/acquire") > 0 })]
	if own == x.Leader() {
		x.must(x.admin.LeaderTransfer(x.Context(), x.Followers()[0].Name))
		x.AwaitReady(x.Nodes...)
	}
	leader := x.Leader()
	for range 6 { // TypeScript and Java send up to three commands in each
		x.idle(500 * time.Millisecond) // on a slow machine, a loop would make the client busy
		cycle()
	}
	if got := requestsAt(leader, "/acquire"); got > 0 {
		x.Errorf("%d of a few locks went to the leader", got)
	}
	x.Await(patience, "the busy client uses the leader", func() bool {
		cycle()
		return requestsAt(leader, "/acquire") > 10
	})
}

// clientAt returns the lock step of a client whose own node is follower, and the link between the two. The client
// also has the leader's URL, so it takes new clients until one picks the follower.
func (d *driver) clientAt(follower, leader *real.Node) (lock step, link *real.Proxy) {
	for tries := 0; requestsAt(follower, "/acquire") == 0; tries++ {
		if tries == 30 {
			d.x.Fatal("no client starts at the follower")
		}
		link = real.StartProxy(d.x.T, hostOf(follower))
		lock = step{
			Do: "lock", Client: fmt.Sprint(tries),
			Config: options{"addresses": []string{"http://" + link.Addr(), leader.URL}},
		}
		d.do(lock).want("held .*")
		d.do(step{Do: "release"}).want("released")
	}
	return lock, link
}

// keepClosingSessions cancels the reservations of slower clients (rule 8), so that their locks need more requests.
func (x *trial) keepClosingSessions() (stop func()) {
	other := newGoClient(x.T, client.Config{Addrs: []string{x.Followers()[0].URL}})
	ctx, cancel := context.WithCancel(x.Context())
	var closer sync.WaitGroup
	closer.Go(func() {
		for ; ctx.Err() == nil; real.Pause(ctx, 50*time.Millisecond) {
			if guard, err := other.Lock(ctx, "other", client.OwnSession()); err == nil { // stop may cancel it
				_ = guard.Release(ctx)
			}
		}
	})
	return func() {
		cancel()
		closer.Wait()
	}
}

func leavesFarFollowerWhileLooping(x *trial) {
	d, leader := x.console(), x.Leader()
	lock, link := d.clientAt(x.Followers()[0], leader)
	link.Delay(100*time.Millisecond, 0) // at most 20 requests in 4 s
	// The driver gets all steps at once, so that it never waits for this process.
	cycles := func(count int) {
		for range count {
			d.do(lock).do(step{Do: "release"})
		}
		for range count {
			d.want("held .*")
			d.want("released")
		}
	}
	before := requestsAt(leader, "/acquire")
	stopClosing := x.keepClosingSessions()
	for range 3 {
		x.idle(time.Second)
		cycles(1)
	}
	stopClosing()
	if got := requestsAt(leader, "/acquire") - before; got > 0 {
		x.Fatalf("%d occasional locks went to the leader", got)
	}
	x.Await(patience, "the looping client uses the leader", func() bool {
		cycles(4)
		return requestsAt(leader, "/acquire") > before+10
	})
}

func staysAtItsNodeAsAStandby(x *trial) {
	const tries = 12
	d, leader := x.console(), x.Leader()
	lock, _ := d.clientAt(x.Followers()[0], leader)
	x.occupy(name)
	lock.Options = options{"wait": 0.5}
	acquiresAtLeader := func() string {
		_, metrics := leader.Get("/metrics")
		counters := regexp.MustCompile(`lockd_http_requests_total{route="[^"]*/acquire".*`)
		return fmt.Sprint(counters.FindAllString(string(metrics), -1))
	}
	before := acquiresAtLeader()
	for range tries {
		d.do(lock)
	}
	for range tries {
		d.want("refused occupied .*")
	}
	if after := acquiresAtLeader(); after != before {
		x.Errorf("the standby has moved to the leader: %s, and then %s", before, after)
	}
}

// A client that gave each machine 2.5 s would mostly miss the limit in one of its starts.
func skipsMachinesThatAreOff(x *trial) {
	const machines, starts, limit = 12, 3, 20 * time.Second
	urls := []string{x.Leader().URL}
	for range machines {
		off := real.StartProxy(x.T, hostOf(x.Leader()))
		off.LosePackets(true)
		urls = append(urls, "http://"+off.Addr())
	}
	x.env = append(x.env, "LOCKD_ADDR="+strings.Join(urls, ","))
	var started []*driver
	for range starts {
		started = append(started, x.console().do(step{Do: "lock", Options: options{"shared": true}}))
	}
	began := time.Now()
	for _, d := range started {
		d.wantBy(began, limit, "held .*")
	}
}

// inEachLanguageCalmly runs a long test on nodes that have not started yet.
func inEachLanguageCalmly(t *testing.T, test func(*trial)) {
	needDrivers(t)
	if !real.Long() {
		t.Skip("takes long: run 'make clients LENGTH=long'")
	}
	for _, language := range languages {
		t.Run(language.name, func(t *testing.T) {
			t.Parallel()
			x := &trial{T: t, Cluster: real.New(t, binaries, 3), language: language.name, command: language.command}
			x.connect(client.Config{})
			test(x)
		})
	}
}

func TestACalmFleetSpreadsOverTheNodes(t *testing.T) {
	const clients, ttl = 180, 12 // chance gives a node more than half in one run of 200 000
	inEachLanguageCalmly(t, func(x *trial) {
		x.StartAll()
		defer runtime.KeepAlive(x.occupy(name))
		d, closedPort := x.console(), real.Ports(x.T, 1)
		for i := range clients {
			// The clients of a process share their connections, unless their addresses differ.
			addresses := append(client.SplitAddrs(x.URLs()), fmt.Sprintf("http://127.0.1.%d:%d", i+1, closedPort))
			s := step{Client: fmt.Sprint(i), Lock: fmt.Sprint(i), Config: options{"ttl": ttl, "addresses": addresses}}
			if i%2 == 0 {
				s.Do, s.Names = "lock", []any{fmt.Sprint("held/", i)}
				d.do(s).want("held .*")
			} else {
				s.Do, s.Count = "start", 1
				d.do(s).want("started")
			}
		}
		x.await(1, clients/2)
		x.idle(3 * ttl * time.Second) // ten responses for each client
		counts, sum := make([]int, len(x.Nodes)), 0
		for i, n := range x.Nodes {
			counts[i] = -requestsAt(n, "/keepalive")
		}
		x.idle(ttl * time.Second)
		for i, n := range x.Nodes {
			counts[i] += requestsAt(n, "/keepalive")
			sum += counts[i]
		}
		if sum < 2*clients || 2*slices.Max(counts) > sum {
			x.Errorf("the nodes get %v keepalives", counts)
		}
	})
}

// atFollower is a holder and a waiter that use a follower, and could use the other nodes.
type atFollower struct {
	*trial
	follower       *real.Node
	links          map[*real.Node]*real.Proxy
	blocker        *client.Guard
	holder, waiter *driver
	place          api.Wait
}

func (x *trial) settleAtFollower() *atFollower {
	f := &atFollower{trial: x, follower: x.Followers()[0], blocker: x.occupy(name)}
	links, open := x.startAt(f.follower)
	f.links, f.holder, f.waiter = links, x.startHolders(1)[0], x.startClient(name, nil)
	f.place = x.await(1, 1).Waiters[0]
	x.idle(measuredTTL) // they open their connections, and forget that the other nodes have failed
	open()
	return f
}

func (f *atFollower) wantLockAndPlace() {
	wantValid([]*driver{f.holder})
	if now := f.await(1, 1).Waiters[0]; now.Request != f.place.Request {
		f.Errorf("the waiter was %+v, and is %+v", f.place, now)
	}
	f.must(f.blocker.Release(f.Context()))
	f.waiter.want("held .*")
}

func TestClientsOfAFollowerMakeNoConnectionWhenTheLeaderDies(t *testing.T) {
	inEachLanguageCalmly(t, func(x *trial) {
		x.StartAll()
		f := x.settleAtFollower()
		for _, link := range f.links {
			link.NewConnections()
		}
		x.Leader().Kill()
		x.idle(measuredTTL)
		for n, link := range f.links {
			if count := link.NewConnections(); count > 0 {
				x.Errorf("%d new connections to %s; the clients were at %s", count, n.Name, f.follower.Name)
			}
		}
		f.wantLockAndPlace()
	})
}

func TestClientsOfACutOffFollowerKeepLockAndPlace(t *testing.T) {
	inEachLanguageCalmly(t, func(x *trial) {
		p := x.NewPartition()
		x.StartAll()
		f := x.settleAtFollower()
		p.Cut(f.follower)
		x.Await(patience, "the follower is cut off", func() bool { return !f.follower.Ready() })
		x.idle(2 * measuredTTL)
		f.wantLockAndPlace()
	})
}

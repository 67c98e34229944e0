package clients

import (
	"context"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"lockd/client"
	"lockd/test/real"
)

// A kind is a client, and how many holders it gets.
type kind struct {
	name    string
	holders int
	// sharesNodes says that the clients of a process choose a node together, unless their addresses differ.
	sharesNodes bool
}

var kinds = []kind{
	{"Go", 45, false}, {"Python", 12, false}, {"TypeScript", 12, true}, {"Java", 12, true}, {"lockctl", 6, false},
}

// With more clients, their handshakes after a fault would overload two cores.
const waitersPerGroup, newcomersPerGroup = 6, 9

// A group is one kind of client from one build. It has a network of its own, in which the nodes' usual addresses
// lead to its own proxies.
type group struct {
	*namedCluster
	kind  kind
	build *build
	// prefix begins its references.
	prefix string
	urls   []string
	// inNetwork begins the command of each of its programs.
	inNetwork []string
	// leases is the file in which its fleet records leases.
	leases           string
	fleet, newcomers callers
	loners           []*driver
	values           map[figure]float64
}

func (r *round) newGroup(k kind, b *build, side string) *group {
	x := &trial{T: r.T, Cluster: r.Cluster, admin: r.admin, dir: b.drivers}
	g := &group{
		namedCluster: &namedCluster{trial: x, fronts: make(map[*real.Node]*real.Proxy)}, kind: k, build: b,
		prefix: side + "/" + k.name, leases: filepath.Join(r.TempDir(), "leases"), values: make(map[figure]float64),
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // for good, so that the thread exits with this goroutine
		g.enterNewNetwork()
		g.addFronts(r)
	}()
	if <-done; r.Failed() {
		r.FailNow()
	}
	x.env = []string{
		"PYTHONPATH=site", "LOCKD_CREDENTIALS=" + real.Credentials(), "LOCKD_ADDR=" + strings.Join(g.urls, ","),
		"HTTPS_PROXY=", "https_proxy=", "NO_PROXY=", "no_proxy=",
	}
	return g
}

// enterNewNetwork moves the calling thread to a network that has only a loopback device.
func (g *group) enterNewNetwork() {
	g.must(syscall.Unshare(syscall.CLONE_NEWNET))
	g.must(exec.Command("ip", "link", "set", "lo", "up").Run())
	network, err := os.Open("/proc/thread-self/ns/net")
	g.must(err)
	g.Cleanup(func() { _ = network.Close() })
	g.inNetwork = []string{"nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), network.Fd())}
}

// addFronts listens in the network of the calling thread. The proxies dial from other threads.
func (g *group) addFronts(r *round) {
	var config net.ListenConfig
	config.SetMultipathTCP(false) // LosePackets needs a plain TCP socket
	for _, n := range g.Nodes {
		url, address := n.URL, hostOf(n)
		if r.byName {
			ip := g.newIP()
			g.zone.addresses.Store(dnsName(n), ip)
			url, address = namedURL(n), ip+":7410"
		}
		listener, err := config.Listen(context.Background(), "tcp", address)
		g.must(err)
		g.fronts[n] = real.NewProxy(g.T, listener, hostOf(n))
		g.fronts[n].Delay(r.delayTo(n), 0)
		g.urls = append(g.urls, url)
	}
	if r.byName {
		resolver, _ := g.withNameServer()
		g.inNetwork = append(g.inNetwork, resolver...)
	}
}

func (g *group) pullCable(isOut bool) {
	for _, front := range g.fronts {
		front.LosePackets(isOut)
	}
	if isOut {
		g.zone.response.Store(dnsSilent)
	} else {
		g.zone.response.Store(dnsOK)
	}
}

func (g *group) newConnections() (count int) {
	for _, front := range g.fronts {
		count += front.NewConnections()
	}
	return count
}

// program returns a trial that starts the group's client. Its leases are recorded in the file leases.
func (g *group) program(leases string) *trial {
	x := *g.trial
	// Without nice, the clients would starve the proxies and the nodes.
	x.command = slices.Concat([]string{"nice"}, g.inNetwork, g.build.measured[g.kind.name])
	x.env = append(slices.Clip(x.env), "LOCKD_TEST_LEASES="+leases)
	return &x
}

func (g *group) newCallers(leases string) callers {
	if g.kind.name == "lockctl" {
		return &jobCallers{x: g.program(leases), jobs: make(map[string]*driver)}
	}
	return &consoleCallers{driver: g.program(leases).console(), g: g}
}

func (g *group) startFleet() {
	g.must(os.WriteFile(g.leases, nil, 0o644))
	g.fleet = g.newCallers(g.leases)
	g.newConnections()
}

// stagger spreads count calls of start over the time between two keepalives.
func (g *group) stagger(count int, start func(i int)) {
	began := time.Now()
	for i := range count {
		g.idle(time.Until(began.Add(measuredTTL / 3 * time.Duration(i) / time.Duration(count))))
		start(i)
	}
}

func (g *group) heldRef(i int) string { return fmt.Sprint(g.prefix, "/held/", i) }

func (g *group) startHolders() {
	g.stagger(g.kind.holders, func(i int) { g.fleet.start(i, g.heldRef(i), time.Minute) })
	if failed := g.fleet.join(); failed > 0 {
		g.Fatalf("%s: %d holders have not got their locks", g.prefix, failed)
	}
}

func (g *group) startWaiters() {
	g.stagger(waitersPerGroup, func(i int) { g.fleet.start(g.kind.holders+i, name, time.Minute) })
}

// awaitGrants counts a waiter that fails as a lost lock.
func (g *group) awaitGrants() {
	began := time.Now()
	g.values[locksLost] += float64(g.fleet.join())
	g.values[lastGrant] = roundTo10ms(time.Since(began).Seconds())
}

func roundTo10ms(seconds float64) float64 { return math.Round(seconds*100) / 100 }

func (g *group) judgeFleet() {
	g.values[connections] = math.Round(10*float64(g.newConnections())/float64(g.kind.holders+waitersPerGroup)) / 10
	text, err := os.ReadFile(g.leases)
	g.must(err)
	least := math.Inf(1)
	for word := range strings.FieldsSeq(string(text)) {
		left, err := strconv.ParseFloat(word, 64)
		g.must(err)
		least = min(least, left)
	}
	if least > measuredTTL.Seconds() {
		g.Fatalf("%s has recorded no lease", g.prefix)
	}
	for i := range g.kind.holders {
		if !g.fleet.holds(i, g.heldRef(i)) {
			g.values[locksLost]++
			least = 0
		}
	}
	g.values[leastLease] = roundTo10ms(max(least, 0))
	g.fleet.kill()
}

func (g *group) startNewcomers() { g.newcomers = g.newCallers(os.DevNull) }

// tryFirstLocks has new clients try three free locks, without waiting. The fault of a node still lasts.
func (g *group) tryFirstLocks() {
	began := make(map[string]time.Time)
	try := func(i int) {
		ref := fmt.Sprint(g.prefix, "/tried/", len(began))
		began[ref] = time.Now()
		g.newcomers.start(i, ref, 0)
	}
	g.stagger(newcomersPerGroup, try) // all at once, they would wait for the CPU
	g.values[failedTries] = float64(g.newcomers.join())
	if g.kind.name != "lockctl" { // its process makes only one try
		for range 2 {
			for i := range newcomersPerGroup {
				try(i)
			}
			g.values[failedTries] += float64(g.newcomers.join())
		}
	}
	granted, err := g.admin.LockList(g.Context(), client.Page{Prefix: g.prefix + "/tried/"})
	g.must(err)
	var sum time.Duration
	for _, lock := range granted.Locks {
		for _, h := range lock.Holders {
			sum += h.AcquiredAt.Sub(began[lock.Ref])
		}
	}
	g.values[triesTime] = roundTo10ms(sum.Seconds() / newcomersPerGroup)
}

func (g *group) cycle(loner *driver) {
	loner.do(step{Do: "lock", Names: []any{g.prefix + "/loner"}, Config: options{"ttl": measuredTTL.Seconds()}})
	loner.want("held .*")
	loner.do(step{Do: "release"}).want("released")
}

// startLoners starts a process at each node. They have forgotten the refusals of the other nodes when they loop.
func (g *group) startLoners() {
	if g.kind.name == "lockctl" { // each of its cycles is a first try
		return
	}
	for _, own := range g.Nodes {
		loner := g.program(os.DevNull).console()
		for n, front := range g.fronts {
			front.Refuse(n != own)
		}
		g.cycle(loner)
		g.loners = append(g.loners, loner)
	}
	for _, front := range g.fronts {
		front.Refuse(false)
	}
}

// loopLoners records the rate of the slowest of them. They first loop for warmUp.
func (g *group) loopLoners(warmUp time.Duration) {
	var rates []float64
	for _, loner := range g.loners {
		for began := time.Now(); time.Since(began) < warmUp; {
			g.cycle(loner)
		}
		began, cycles := time.Now(), 0.0
		for ; time.Since(began) < 4*time.Second; cycles++ {
			g.cycle(loner)
		}
		rates = append(rates, cycles/time.Since(began).Seconds())
		g.values[cycleRate] = math.Round(100*slices.Min(rates)) / 100
	}
}

// standbyRef is held by another process while the standbys ask for it.
const standbyRef = "standby"

// loopStandbys has new clients wait briefly, again and again. Once they have their connections, they need no more.
func (g *group) loopStandbys(leader *real.Node) {
	const standbys, warmUp, rounds = 9, 3, 14
	if g.kind.name == "lockctl" { // each of its tries is a new process
		return
	}
	clients := g.newCallers(os.DevNull)
	for round := range rounds {
		if round == warmUp {
			g.fronts[leader].NewConnections()
		}
		for i := range standbys {
			clients.start(i, standbyRef, 500*time.Millisecond)
		}
		clients.join()
	}
	g.values[moves] = float64(g.fronts[leader].NewConnections())
	clients.kill()
}

package clients

import (
	"net"
	"sync"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/real"
)

// A round is one run of a cell, on a cluster of its own.
type round struct {
	*trial
	cell
	far, victim *real.Node
	// groups has two groups for each kind of client: the old one, and then the new one.
	groups []*group
}

func newRound(t *testing.T, c cell, builds [2]*build) *round {
	r := &round{trial: &trial{T: t, Cluster: real.NewClosed(t, binaries, 3)}, cell: c}
	r.ServeTLS()
	r.far = r.Nodes[2]
	delays := make(map[*real.Proxy]time.Duration)
	for _, n := range r.Nodes {
		if c.byName {
			n.Args = append(n.Args, "--advertise="+namedURL(n))
		}
		if c.site.fsync > 0 {
			n.Fsync = real.NewFsync(t)
		}
		if c.site.farNode > 0 {
			r.addPeerProxies(n, delays)
		}
	}
	r.StartAll()
	r.Await(patience, "the far node follows", func() bool {
		if r.Leader() != r.far {
			return true
		}
		r.far.Stop()
		r.StartAll()
		return false
	})
	r.chooseVictim()
	for proxy, delay := range delays {
		proxy.Delay(delay, 0)
	}
	for _, n := range r.Nodes {
		if n.Fsync != nil {
			n.Fsync.Delay(c.site.fsync)
		}
	}
	for _, k := range kinds {
		r.groups = append(r.groups, r.newGroup(k, builds[0], "old"), r.newGroup(k, builds[1], "new"))
	}
	return r
}

// chooseVictim also connects admin to the other near node.
func (r *round) chooseVictim() {
	victim, other := r.Nodes[0], r.Nodes[1]
	if victim.Leads() != r.fault.hitsLeader {
		victim, other = other, victim
	}
	r.victim = victim
	r.admin = newGoClient(r.T, client.Config{Addrs: []string{other.URL}, Credentials: real.Credentials()})
}

func (r *round) delayTo(n *real.Node) time.Duration {
	if n == r.far {
		return r.site.farNode
	}
	return r.site.links
}

// addPeerProxies puts proxies before the peer port of n, and adds them to delays.
func (r *round) addPeerProxies(n *real.Node, delays map[*real.Proxy]time.Duration) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	if r.delayTo(n) == r.site.farNode {
		delays[n.AddProxy(listener)] = r.site.farNode
		return
	}
	fromFar := divertedListener{listener, make(chan net.Conn)}
	delays[n.AddProxy(divertingListener{listener, r.far, fromFar.conns})] = r.site.links
	delays[real.NewProxy(r.T, fromFar, n.PeerListen)] = r.site.farNode
}

// A divertingListener passes the connections that one node has dialled to a divertedListener.
type divertingListener struct {
	net.Listener
	from *real.Node
	to   chan<- net.Conn
}

func (l divertingListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			close(l.to)
			return nil, err
		}
		if !l.from.Running() || !real.HasDialled(l.from, conn) {
			return conn, nil
		}
		l.to <- conn
	}
}

type divertedListener struct {
	net.Listener
	conns chan net.Conn
}

func (l divertedListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// together runs do for all groups at the same time.
func (r *round) together(do func(*group)) {
	var all sync.WaitGroup
	for _, g := range r.groups {
		all.Go(func() { do(g) })
	}
	all.Wait()
	if r.Failed() {
		r.FailNow()
	}
}

// measure returns the figures of both builds.
func (r *round) measure() map[subject]pair {
	isCalm := r.fault.inject == nil
	hasLoners := isCalm && r.site.links == 0 && r.site.fsync == 0 // elsewhere, they would make too few cycles
	if hasLoners {
		r.together((*group).startLoners)
	}
	blocker := r.occupy(name)
	r.together((*group).startFleet)
	r.together((*group).startHolders)
	r.together((*group).startWaiters)
	r.await(1, len(r.groups)*waitersPerGroup)
	r.idle(3 * time.Second) // the last waiters learn the voters and open their streams

	var mishaps sync.WaitGroup
	if !isCalm {
		r.together(func(g *group) { g.newConnections() })
		mishaps.Go(func() { r.fault.inject(r) })
	}
	began := time.Now()
	r.idle(time.Second)
	mishaps.Go(func() { r.must(blocker.Release(r.Context())) })
	r.together((*group).awaitGrants)
	mishaps.Wait()
	r.idle(time.Until(began.Add(measuredTTL)))
	r.together((*group).judgeFleet)

	r.together((*group).startNewcomers)
	r.together((*group).tryFirstLocks)
	if hasLoners {
		var warmUp time.Duration
		if r.site.farNode > 0 { // the seven slow requests after which a client leaves that node take up to 5 s
			warmUp = 6 * time.Second
		}
		r.together(func(g *group) { g.loopLoners(warmUp) })
	}
	if isCalm && r.site == lan {
		r.occupy(standbyRef)
		leader := r.Leader()
		r.together(func(g *group) { g.loopStandbys(leader) })
	}
	values := make(map[subject]pair)
	for i := 0; i < len(r.groups); i += 2 {
		old, new := r.groups[i], r.groups[i+1]
		for f := range old.values {
			values[subject{old.kind.name, f}] = pair{old.values[f], new.values[f]}
		}
	}
	return values
}

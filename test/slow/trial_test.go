package slow

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// A trial is one run of a row against one service.
type trial struct {
	*testing.T
	row     row
	service service
	cluster *real.Cluster
	proxies []*real.Proxy
	volumes map[*real.Node]*real.Volume
	// load and firstTerm are set by startLoad.
	load      *load
	firstTerm uint64
	// began is when the fault began. The table counts the answers since then.
	began time.Time
	// figures are for the table.
	figures []string
}

func (r *trial) run() {
	if r.row.notForEtcd != "" && !r.isLockd() {
		r.skip("not run: " + r.row.notForEtcd)
	}
	if r.row.fullOnly && !real.Long() {
		r.skip("part of `make slow`")
	}
	r.setUp()
	if !r.row.startsNodes {
		r.startNodes()
		r.startLoad(r.cluster.Nodes...)
		r.wait(warmUp)
	}
	r.began = time.Now()
	r.row.fault(r)
	r.load.stop()
	r.check()
}

func (r *trial) setUp() {
	newCluster := real.New
	if r.row.authenticates {
		newCluster = real.NewClosed
	}
	r.cluster, r.volumes = newCluster(r.T, binaries, 3, r.row.args...), make(map[*real.Node]*real.Volume)
	for _, n := range r.cluster.Nodes {
		if r.row.needs&fsyncs != 0 {
			n.Fsync = real.NewFsync(r.T)
		}
		if r.row.needs&volumes != 0 {
			r.volumes[n] = n.AddVolume("fault")
		}
		if r.row.needs&proxies != 0 {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				r.Fatal(err)
			}
			r.proxies = append(r.proxies, n.AddProxy(listener))
		}
	}
	r.service.prepare(r)
}

// starting lets one cluster start at a time, because a start keeps the processors busy.
var starting sync.Mutex

func (r *trial) startNodes() {
	starting.Lock()
	defer starting.Unlock()
	for _, n := range r.cluster.Nodes {
		n.Launch()
	}
	r.await(patience, "the nodes are ready", r.allReady)
}

func (r *trial) startLoad(nodes ...*real.Node) {
	var err error
	r.firstTerm = r.term()
	if r.load, err = startLoad(r.service, r.cluster.HTTP, nodes, cmp.Or(r.row.clients, defaultClients)); err != nil {
		r.giveUp("%v", err)
	}
}

func (r *trial) isLockd() bool { return r.service == lockd{} }

// note adds a figure to the table.
func (r *trial) note(format string, args ...any) {
	r.figures = append(r.figures, fmt.Sprintf(format, args...))
}

func (r *trial) skip(why string) {
	r.note("%s", why)
	r.Skip(why)
}

// expect fails the test unless ok is true. The test measures etcd, but expects nothing of it.
func (r *trial) expect(ok bool, format string, args ...any) {
	r.Helper()
	if !ok && r.isLockd() {
		r.Errorf(format, args...)
	}
}

// giveUp stops a trial that cannot go on.
func (r *trial) giveUp(format string, args ...any) {
	r.Helper()
	r.note(format, args...)
	r.expect(false, format, args...)
	r.Skipf("%s did not get through the row", r.service.name())
}

// measured adds a time to the table. The full form checks it against bound.
func (r *trial) measured(what string, took, bound time.Duration) {
	r.Helper()
	r.note("%s %s", what, seconds(took))
	r.expect(took <= bound || !real.Long(), "%s %v, want at most %v", what, took, bound)
}

func (r *trial) wait(d time.Duration) { real.Pause(r.Context(), d) }

// await waits until done returns true, and returns how long that took.
func (r *trial) await(within time.Duration, what string, done func() bool) time.Duration {
	r.Helper()
	began := time.Now()
	for !done() {
		if time.Since(began) > within {
			r.giveUp("not within %v: %s", within, what)
		}
		r.wait(pollEvery)
	}
	return time.Since(began)
}

// awaitAnswer returns the time from now to the answer to a new call.
func (r *trial) awaitAnswer(within time.Duration) time.Duration {
	r.Helper()
	took, ok := r.load.awaitAnswer(time.Now(), within)
	if !ok {
		r.giveUp("no call is answered for %v", within)
	}
	return took
}

func (r *trial) allReady() bool {
	return !slices.ContainsFunc(r.cluster.Nodes, func(n *real.Node) bool { return !r.service.ready(n) })
}

func (r *trial) leader() (leader *real.Node) {
	r.Helper()
	r.await(patience, "there is a leader", func() bool {
		i := slices.IndexFunc(r.cluster.Nodes, r.service.leads)
		if i >= 0 {
			leader = r.cluster.Nodes[i]
		}
		return i >= 0
	})
	return leader
}

func (r *trial) others(node *real.Node) []*real.Node {
	return slices.DeleteFunc(slices.Clone(r.cluster.Nodes), func(n *real.Node) bool { return n == node })
}

// awaitOtherLeader returns the time until a node other than old leads.
func (r *trial) awaitOtherLeader(old *real.Node) time.Duration {
	r.Helper()
	return r.await(patience, "another node leads", func() bool {
		return slices.ContainsFunc(r.others(old),
			r.service.leads)
	})
}

// term returns the highest term of the nodes, or 0 if none answers.
func (r *trial) term() (term uint64) {
	for _, n := range r.cluster.Nodes {
		term = max(term, r.service.term(n))
	}
	return term
}

// elections returns the number of terms that began under load. It is negative if no node answers.
func (r *trial) elections() int { return int(r.term()) - int(r.firstTerm) }

// check compares what the clients have seen with what the row allows.
func (r *trial) check() {
	l, elections := r.load, r.elections()
	r.expect(r.firstTerm > 0 && elections >= 0, "no node reports its term")
	r.expect(r.row.elections == unlimited || elections <= r.row.elections,
		"%d elections, want at most %d", elections, r.row.elections)
	failed, keepalivesFailed := l.failed, l.keepalivesFailed
	r.Logf("failed calls: [%v], failed keepalives: [%v]", failed, keepalivesFailed)
	isNo503 := func(err error) bool { return refusalIn(err).status != http.StatusServiceUnavailable }
	if r.row.refusesCalls {
		failed = failed.where(isNo503)
	}
	if r.row.refusesKeepalives {
		keepalivesFailed = keepalivesFailed.where(isNo503)
	}
	untrue := failed.where(func(err error) bool { return errors.Is(err, errUntrue) })
	r.expect(len(untrue) == 0, "%d answers are not true: %v", len(untrue), untrue)
	r.expect(len(failed) == 0, "%d calls failed: %v", len(failed), failed)
	r.expect(len(keepalivesFailed) == 0, "%d keepalives failed: %v", len(keepalivesFailed), keepalivesFailed)
	r.expect(!r.row.steadyKeepalives || l.longestGap <= real.ByLength(keepaliveGap, sessionTTL/3),
		"no keepalive succeeded for %v", l.longestGap)
	if l.sessionLost() {
		r.note("the session is lost")
	}
	if r.row.needs&fsyncs != 0 &&
		!slices.ContainsFunc(r.cluster.Nodes, func(n *real.Node) bool { return n.Fsync.Delayed() > 0 }) {
		r.Error("no fsync was delayed: the row tests nothing")
	}
	if r.isLockd() {
		r.checkHeldKeys()
	}
}

// checkHeldKeys fails if a key is held although its release succeeded, or although its acquire was
// refused as not applied.
func (r *trial) checkHeldKeys() {
	for after, more := "", true; more; {
		var page api.KeyList
		r.await(patience, "the keys are listed", func() bool {
			return slices.ContainsFunc(r.cluster.Nodes, func(n *real.Node) bool {
				status, body := n.Get("/v1/keys?limit=1000&prefix=" + keyPrefix + after)
				return status == http.StatusOK && json.Unmarshal(body, &page) == nil
			})
		})
		for _, key := range page.Keys {
			r.expect(r.load.mayBeHeld[key.Key], "%s is held, and the answers say that it is not", key.Key)
		}
		after, more = "&after="+page.Next, page.Next != ""
	}
}

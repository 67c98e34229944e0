package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// maxGap is how long the cluster may refuse writes after its leader was killed. The usual gap
// is below one second, but the machine may be busy with other tests.
const maxGap = 15 * time.Second

func TestLocksSurviveTheKillOfTheLeader(t *testing.T) {
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	var last uint64
	for round := range 3 {
		key := fmt.Sprintf("key-%d", round)
		held := k.acquireKey(key, "holder")
		if held.Token <= last {
			t.Fatalf("token %d after %d", held.Token, last)
		}
		leader := c.Leader()
		leader.Kill()
		survivors := newCaller(t, c)
		survivors.nodes = others(c, leader)

		died := time.Now()
		var next api.KeyAcquired
		c.Await(maxGap, "a survivor grants again", func() bool {
			r, err := survivors.attempt(http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: key + "-next", Persistent: true, RunID: "other"})
			if err != nil || r.Status != http.StatusOK {
				return false
			}
			next = read[api.KeyAcquired](r)
			return true
		})
		t.Logf("no grant for %v", time.Since(died))
		if next.Token <= held.Token {
			t.Errorf("token %d was granted after %d", next.Token, held.Token)
		}
		last = next.Token
		survivors.refused(api.CodeOccupied, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: "other"})
		if got := survivors.acquireKey(key, "holder"); !got.Reentrant || got.Token != held.Token {
			t.Errorf("the holder had token %d and has %+v", held.Token, got)
		}
		leader.Start()
		c.AwaitReady(leader)
	}
	c.AwaitEqualTables(maxGap, c.Nodes...)
}

func TestLocksSurviveTheKillOfAllNodes(t *testing.T) {
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	held := k.acquireKey("k", "holder")
	shared := k.acquireLock(api.LockAcquire{Ref: "a/b", Mode: api.Shared, Persistent: true, RunID: "reader"})
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.StartAll()
	if got := k.acquireKey("k", "holder"); !got.Reentrant || got.Token != held.Token {
		t.Errorf("had %+v, has %+v", held, got)
	}
	k.refused(api.CodeOccupied, "/v1/locks/acquire", api.LockAcquire{Ref: "a/b", Persistent: true, RunID: "writer"})
	if got := k.acquireKey("new", "other"); got.Token <= shared.Locks[0].Token {
		t.Errorf("token %d was granted after %d", got.Token, shared.Locks[0].Token)
	}
	c.AwaitEqualTables(maxGap, c.Nodes...)
}

func TestAMinorityAnswersThatThereIsNoLeader(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	k.acquireKey("k", "holder")
	alone := c.Followers()[0]
	for _, n := range c.Nodes {
		if n != alone {
			n.Kill()
		}
	}
	k = k.only(alone)
	// Until the node knows, it sends commands to the old leader, and cannot tell what becomes of them.
	c.Await(maxGap, "the node sees no leader", func() bool { return read[api.Status](k.get("/v1/status")).Leader == nil })
	for path, body := range map[string]any{
		"/v1/keys/acquire": api.KeyAcquire{Key: "k", RunID: "other", Persistent: true},
		"/v1/keys/release": api.KeyRelease{Key: "k", RunID: "other"},
	} {
		began := time.Now()
		p := k.refused(api.CodeNoLeader, path, body)
		if took := time.Since(began); took > callTimeout/2 {
			t.Errorf("%s: answered after %v", path, took)
		}
		if p.Applied != api.AppliedNo || !p.Retryable || p.Detail == "" {
			t.Errorf("%s: %+v", path, p)
		}
	}
	k.call(http.StatusServiceUnavailable, http.MethodGet, "/v1/keys/k", nil)
	k.call(http.StatusServiceUnavailable, http.MethodGet, "/readyz", nil)
	k.get("/livez")
	if s := read[api.Status](k.get("/v1/status")); s.Role == "leader" || s.Leader != nil {
		t.Errorf("%+v", s)
	}
}

func TestANodeBehindTheLogCatchesUpFromASnapshot(t *testing.T) {
	c := real.Start(t, binaries, 3, "--snapshot-entries=50", "--trailing-logs=10", "--snapshot-interval=100ms")
	k := newCaller(t, c)
	k.acquireKey("before", "holder")
	behind := c.Followers()[0]
	behind.Kill()
	up := newCaller(t, c)
	up.nodes = others(c, behind)
	for i := range 300 {
		up.acquireKey(fmt.Sprintf("key-%03d", i), "holder")
	}
	behind.Start()
	c.AwaitReady(behind)
	c.Await(maxGap, "the restarted node has the last key", func() bool {
		r, err := k.only(behind).attempt(http.MethodGet, "/v1/keys/key-299?consistency=stale", nil)
		return err == nil && r.Status == http.StatusOK && read[api.KeyState](r).HolderRunID == "holder"
	})
	c.AwaitEqualTables(maxGap, c.Nodes...)
	for _, n := range c.Nodes {
		if n != behind {
			n.Kill()
		}
	}
	got := read[api.KeyState](k.only(behind).get("/v1/keys/before?consistency=stale"))
	if got.HolderRunID != "holder" {
		t.Errorf("the key from before the snapshot: %+v", got)
	}
}

func TestAGracefulStopHandsLeadershipOver(t *testing.T) {
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	k.acquireKey("k", "holder")
	leader := c.Leader()
	left := newCaller(t, c)
	left.nodes = others(c, leader)
	if code := leader.Stop(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	began := time.Now()
	left.acquireKey("next", "other")
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("no grant for %v after the stop", took)
	}
}

func TestASecondSignalStopsTheNodeAtOnce(t *testing.T) {
	c := real.Start(t, binaries, 1)
	node := c.Nodes[0]
	connection, err := net.Dial("tcp", strings.TrimPrefix(node.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	// A request without its body delays the graceful stop. The node answers 100 when it has
	// begun to read the request.
	if _, err := io.WriteString(connection,
		"POST /v1/keys/acquire HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(connection).ReadString('\n'); err != nil || !strings.Contains(line, "100") {
		t.Fatalf("answer %q: %v", line, err)
	}
	node.Signal(syscall.SIGTERM)
	c.Await(maxGap, "the node stops", func() bool { return node.Said("stopping") })
	node.Signal(syscall.SIGTERM)
	if code := node.ExitCode(); code != real.BySignal {
		t.Errorf("exit code %d: the second signal did not end it", code)
	}
}

// others returns all nodes except one.
func others(c *real.Cluster, except *real.Node) []*real.Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *real.Node) bool { return n == except })
}

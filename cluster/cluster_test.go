package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/cluster/raftstore"
	"lockd/gate"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

// The ids of the members.
const (
	n1 = "n1-00000001"
	n2 = "n2-00000002"
	n3 = "n3-00000003"
	n4 = "n4-00000004"
	n9 = "n9-00000009"
)

// testCluster is a few nodes, from n1 on, in one bubble.
type testCluster struct {
	t       *testing.T
	network *network
	// members are the first voters.
	members []string
	nodes   map[string]*Node
	stores  map[string]*raftstore.Stores
	tune    func(*Config)
	// crashed has the node that has crashed, see restartCrashed.
	crashed chan string
}

// inCluster runs the test with a cluster that has a leader, in a bubble of
// virtual time.
func inCluster(t *testing.T, test func(t *testing.T, c *testCluster)) {
	inTunedCluster(t, func(*Config) {}, test)
}

func inTunedCluster(t *testing.T, tune func(*Config), test func(t *testing.T, c *testCluster)) {
	inClusterOf(t, 3, tune, test)
}

// inClusterOf runs the test with a cluster that begins with that many voters.
func inClusterOf(t *testing.T, voters int, tune func(*Config), test func(t *testing.T, c *testCluster)) {
	testenv.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, voters, tune)
		c.run(func() { test(t, c) })
	})
}

func newTestCluster(t *testing.T, voters int, tune func(*Config)) *testCluster {
	return &testCluster{
		t: t, network: newNetwork(), members: []string{n1, n2, n3}[:voters],
		nodes: make(map[string]*Node), stores: make(map[string]*raftstore.Stores), tune: tune, crashed: make(chan string, 1),
	}
}

// run starts the first voters, runs the test once they have a leader, and stops all nodes.
func (c *testCluster) run(test func()) {
	defer func() {
		c.network.heal()
		for name := range c.nodes {
			c.stop(name)
		}
		// Raft does not wait for its messages to others that are under way.
		time.Sleep(time.Minute)
	}()
	for _, m := range c.members {
		c.start(m)
	}
	c.leader()
	test()
}

func testConfig(t *testing.T, name string, members []string) Config {
	config := DefaultConfig()
	config.ID, config.Voters, config.ClientURL = name, members, "http://"+name
	config.Logger = hclog.New(&hclog.LoggerOptions{Name: name, Output: t.Output(), Level: hclog.Info, TimeFormat: "05.000"})
	config.Reader = holderReader
	config.OnFatal = func(err error) { t.Errorf("%s: fatal: %v", name, err) }
	return config
}

// holderReader answers the name of a key with the run that holds it.
func holderReader(view *gate.View, _ uint64, _ func(gate.SessionID) (time.Duration, bool), query []byte) []byte {
	lock := view.Lock(gate.Name{Kind: gate.Key, Text: string(query)})
	if len(lock.Holders) == 0 {
		return nil
	}
	return []byte(lock.Holders[0].Run)
}

// start starts the node, with what it had stored before. One that is no first voter joins.
func (c *testCluster) start(name string) *Node {
	c.t.Helper()
	if c.stores[name] == nil {
		store := raft.NewInmemStore()
		c.stores[name] = &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
	}
	var voters []string
	if slices.Contains(c.members, name) {
		voters = c.members
	}
	config := testConfig(c.t, name, voters)
	config.Stores = c.stores[name]
	config.Transport, config.Link = c.network.join(name)
	c.tune(&config)
	n, err := Start(config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.network.serve(name, n)
	c.nodes[name] = n
	return n
}

func (c *testCluster) stop(name string) {
	c.t.Helper()
	n := c.nodes[name]
	delete(c.nodes, name)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		c.t.Errorf("%s: shutdown: %v", name, err)
	}
	c.network.refuse(name)
}

// leader waits for a leader that all nodes in contact know, and returns it.
func (c *testCluster) leader() *Node {
	c.t.Helper()
	for range 500 {
		c.restartCrashed()
		for _, n := range c.nodes {
			if _, _, err := n.Read(within(c.t, 100*time.Millisecond), []byte("?")); err == nil && n.IsLeader() {
				return n
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	c.t.Fatal("no leader within 10 s")
	return nil
}

// restartCrashed starts the crashed node again, if there is one.
func (c *testCluster) restartCrashed() {
	select {
	case id := <-c.crashed:
		time.Sleep(time.Second)
		c.stop(id)
		c.network.heal()
		c.start(id)
	default:
	}
}

// newLeader waits for another leader than the old one.
func (c *testCluster) newLeader(old *Node) *Node {
	c.t.Helper()
	for range 500 {
		if n := c.leader(); n != old {
			return n
		}
		time.Sleep(20 * time.Millisecond)
	}
	c.t.Fatal("no new leader")
	return nil
}

// followers returns the other nodes.
func (c *testCluster) followers(leader *Node) []*Node {
	var others []*Node
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		if n := c.nodes[name]; n != leader {
			others = append(others, n)
		}
	}
	return others
}

func (n *Node) parts() replica.Parts { return n.replica.PartsForTest() }

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

func key(text string) gate.Name { return gate.Name{Kind: gate.Key, Text: text} }

func acquire(run, text string) *gate.Command {
	return &gate.Command{Op: &gate.Acquire{Run: run, Wants: []gate.Want{{Name: key(text)}}}}
}

// waitFor is an acquire that queues.
func waitFor(session gate.SessionID, run, text string, wait time.Duration) *gate.Command {
	cmd := acquire(run, text)
	cmd.Session = session
	cmd.Op.(*gate.Acquire).Wait = wait
	return cmd
}

func release(run, text string) *gate.Command {
	return &gate.Command{Op: &gate.Release{Run: run, Gives: []gate.Give{{Name: key(text)}}}}
}

// releaseIn is release for a hold in a session.
func releaseIn(session gate.SessionID, run, text string) *gate.Command {
	cmd := release(run, text)
	cmd.Session = session
	return cmd
}

// do has the node apply the command and fails the test if that fails.
func do(t *testing.T, n *Node, cmd *gate.Command, want gate.Code) *Reply {
	t.Helper()
	reply, err := n.Do(t.Context(), cmd)
	if err != nil {
		t.Fatalf("%s: %T: %v", n.config.ID, cmd.Op, err)
	}
	if reply.Result.Code != want {
		t.Fatalf("%s: %T: code %d, want %d: %+v", n.config.ID, cmd.Op, reply.Result.Code, want, reply.Result)
	}
	return reply
}

func openSession(t *testing.T, n *Node, ttl time.Duration) gate.SessionID {
	t.Helper()
	return do(t, n, &gate.Command{Op: &gate.OpenSession{TTL: ttl, Nonce: 7}}, gate.SessionOpened).Result.Session
}

// holder reads who holds the key, linearizably.
func holder(t *testing.T, n *Node, text string) string {
	t.Helper()
	answer, _, err := n.Read(within(t, 30*time.Second), []byte(text))
	if err != nil {
		t.Fatalf("%s: read: %v", n.config.ID, err)
	}
	return string(answer)
}

// late waits for the late answer.
func late(t *testing.T, reply *Reply, limit time.Duration) Reply {
	t.Helper()
	select {
	case r := <-reply.Late:
		return r
	case <-time.After(limit):
		t.Fatalf("no late answer within %s", limit)
		return Reply{}
	}
}

// keepalive renews one session.
func keepalive(t *testing.T, n *Node, id gate.SessionID) (Lease, error) {
	t.Helper()
	leases, err := n.Keepalive(within(t, 5*time.Second), gate.Caller{}, []gate.SessionID{id})
	if err != nil {
		return Lease{}, err
	}
	return leases[0], nil
}

func wantError(t *testing.T, err error, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}

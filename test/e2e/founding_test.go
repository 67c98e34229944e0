package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster/datadir"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// foundingTime is enough for three nodes to found a cluster on a busy machine.
const foundingTime = 60 * time.Second

// orders are all orders in which three nodes can start.
var orders = [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}

func named(order [3]int) string {
	return fmt.Sprintf("n%d,n%d,n%d", order[0]+1, order[1]+1, order[2]+1)
}

// isEmpty reports whether nothing is in the node's data directory.
func isEmpty(t *testing.T, n *real.Node) bool {
	t.Helper()
	files, err := os.ReadDir(n.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return len(files) == 0
}

// clusterOf returns the id of the cluster that the node's directory belongs to, or "".
func clusterOf(t *testing.T, n *real.Node) string {
	t.Helper()
	identity, err := datadir.ReadIdentity(n.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if identity == nil {
		return ""
	}
	return identity.Cluster
}

// says waits until the node is not ready and its answer contains each of the words.
func says(t *testing.T, n *real.Node, words ...string) {
	t.Helper()
	var status int
	var body []byte
	for deadline := time.Now().Add(foundingTime); ; <-time.After(20 * time.Millisecond) {
		status, body = n.Get("/readyz")
		missing := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return strings.Contains(string(body), word) })
		if status == http.StatusServiceUnavailable && len(missing) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s answers %d and does not say %q: %s", n.Name, status, missing, body)
		}
	}
}

func TestNodesFoundOneClusterInAnyOrder(t *testing.T) {
	for _, order := range orders {
		t.Run(named(order), func(t *testing.T) {
			t.Parallel()
			c := real.New(t, binaries, 3)
			first, second, third := c.Nodes[order[0]], c.Nodes[order[1]], c.Nodes[order[2]]
			first.Start()
			says(t, first, second.Name, third.Name)
			second.Start()
			says(t, first, third.Name)
			says(t, second, third.Name)
			for _, n := range []*real.Node{first, second} {
				if !n.Answers("/livez") || !isEmpty(t, n) {
					t.Errorf("%s does not live, or has written something", n.Name)
				}
			}
			third.Launch()
			awaitOneCluster(t, c)
		})
	}
}

// awaitOneCluster waits until the three nodes are one cluster that grants a lock once.
func awaitOneCluster(t *testing.T, c *real.Cluster) {
	t.Helper()
	c.AwaitReady(c.Nodes...)
	for _, n := range c.Nodes {
		c.Await(foundingTime, n.Name+" knows three voters", func() bool { return n.Voters() == len(c.Nodes) })
		if id := clusterOf(t, n); id == "" || id != clusterOf(t, c.Nodes[0]) {
			t.Errorf("%s belongs to cluster %q, n1 to %q", n.Name, id, clusterOf(t, c.Nodes[0]))
		}
	}
	k := newCaller(t, c)
	k.acquireKey("founding", "first")
	for range c.Nodes {
		k.refused(api.CodeOccupied, "/v1/keys/acquire", api.KeyAcquire{Key: "founding", Persistent: true, RunID: "other"})
	}
}

func TestEmptiedDirectoriesNeverGrantAgain(t *testing.T) {
	t.Parallel()
	for set, emptied := range [][]int{{0}, {1}, {2}, {0, 1}, {0, 2}, {1, 2}} {
		var names []string
		for _, i := range emptied {
			names = append(names, fmt.Sprintf("n%d", i+1))
		}
		t.Run(strings.Join(names, ","), func(t *testing.T) {
			t.Parallel()
			x := newEmptying(t)
			for i, order := range orders {
				if real.Long() || i%3 == set%3 { // one and two emptied directories each see all orders
					x.check(emptied, order)
				}
			}
		})
	}
}

// An emptying is a cluster with a held key whose directories are emptied again and again.
type emptying struct {
	*testing.T
	c     *real.Cluster
	saved string
	id    string
}

func newEmptying(t *testing.T) *emptying {
	x := &emptying{T: t, c: real.Start(t, binaries, 3), saved: t.TempDir()}
	newCaller(t, x.c).acquireKey("held", "holder")
	x.id = clusterOf(t, x.c.Nodes[0])
	for _, n := range x.c.Nodes {
		n.Stop()
		if err := os.CopyFS(filepath.Join(x.saved, n.Name), os.DirFS(n.Dir)); err != nil {
			t.Fatal(err)
		}
	}
	return x
}

// check starts the nodes in an order after some of the directories were emptied.
func (x *emptying) check(emptied []int, order [3]int) {
	x.Helper()
	for i, n := range x.c.Nodes {
		if err := os.RemoveAll(n.Dir); err != nil {
			x.Fatal(err)
		}
		if slices.Contains(emptied, i) {
			continue
		}
		if err := os.CopyFS(n.Dir, os.DirFS(filepath.Join(x.saved, n.Name))); err != nil {
			x.Fatal(err)
		}
	}
	for _, i := range order {
		x.c.Nodes[i].Start()
	}
	for _, i := range emptied {
		if len(emptied) == 1 {
			says(x.T, x.c.Nodes[i], "lockctl member replace "+x.c.Nodes[i].Name)
		} else {
			says(x.T, x.c.Nodes[i], "lockd recover")
		}
	}
	for i, n := range x.c.Nodes {
		status, body := post(x.T, x.c, n, "/v1/keys/acquire", api.KeyAcquire{Key: "held", Persistent: true, RunID: "other"})
		if serves := len(emptied) == 1 && !slices.Contains(emptied, i); serves && status != http.StatusConflict || !serves && status != http.StatusServiceUnavailable {
			x.Errorf("%s, started %s: %s answers %d %s", x.Name(), named(order), n.Name, status, body)
		}
		if id := clusterOf(x.T, n); id != x.id && id != "" {
			x.Errorf("%s, started %s: %s belongs to a second cluster", x.Name(), named(order), n.Name)
		}
	}
	for _, n := range x.c.Nodes {
		n.Kill()
	}
}

func TestThreeEmptiedDirectoriesFoundAnotherCluster(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	before := clusterOf(t, c.Nodes[0])
	// Two of them first want to join the cluster of the third, until that one is emptied, too.
	for _, emptied := range [][]*real.Node{c.Nodes[1:], c.Nodes[:1]} {
		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range emptied {
			if err := os.RemoveAll(n.Dir); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range c.Nodes {
			n.Start()
		}
		if len(emptied) == 2 {
			says(t, c.Nodes[1], "lockd recover")
			says(t, c.Nodes[2], "lockd recover")
		}
	}
	awaitOneCluster(t, c)
	if clusterOf(t, c.Nodes[0]) == before {
		t.Error("the new cluster has the id of the old one")
	}
}

func TestNodesThatDisagreeFoundNothing(t *testing.T) {
	for name, x := range map[string]struct {
		change func(t *testing.T, c *real.Cluster)
		words  string
	}{
		"another list": {func(_ *testing.T, c *real.Cluster) {
			c.Nodes[1].Args = []string{fmt.Sprintf("--initial-cluster=n1=%s,n2=%s,n4=%s", c.Nodes[0].PeerAddr, c.Nodes[1].PeerAddr, c.Nodes[2].PeerAddr)}
		}, "the same --initial-cluster"},
		"another order": {func(_ *testing.T, c *real.Cluster) {
			c.Nodes[1].Args = []string{fmt.Sprintf("--initial-cluster=n2=%s,n1=%s,n3=%s", c.Nodes[1].PeerAddr, c.Nodes[0].PeerAddr, c.Nodes[2].PeerAddr)}
		}, "the same --initial-cluster"},
		"another key": {func(t *testing.T, c *real.Cluster) {
			key := filepath.Join(t.TempDir(), "cluster.key")
			real.NewKey(t, key)
			c.Nodes[1].Args = []string{"--cluster-key=" + key}
		}, "key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := real.New(t, binaries, 3)
			x.change(t, c)
			for _, n := range c.Nodes {
				n.Start()
			}
			says(t, c.Nodes[0], "n2", x.words)
			says(t, c.Nodes[1], "n1", x.words)
			for _, n := range c.Nodes {
				if !isEmpty(t, n) {
					t.Errorf("%s has written something", n.Name)
				}
			}
			c.Nodes[1].Kill()
			c.Nodes[1].Args = nil
			c.Nodes[1].Start()
			awaitOneCluster(t, c)
		})
	}
}

// Nodes are killed while they found the cluster and join it. They must then end up with three
// voters without help.
func TestNodesKilledWhileTheyFoundACluster(t *testing.T) {
	t.Parallel()
	for range 4 {
		seed := rand.Uint64()
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			c := real.New(t, binaries, 3)
			for _, n := range c.Nodes {
				n.Launch()
			}
			for range 4 {
				<-time.After(time.Duration(random.Int64N(int64(time.Second))))
				victims := random.Perm(3)[:1+random.IntN(3)]
				for _, i := range victims {
					c.Nodes[i].Kill()
				}
				for _, i := range victims {
					c.Nodes[i].Launch()
				}
			}
			awaitOneCluster(t, c)
		})
	}
}

// post makes one request of one node, which need not belong to a cluster.
func post(t *testing.T, c *real.Cluster, n *real.Node, path string, body any) (status int, text []byte) {
	t.Helper()
	answer := httpcall.Client{HTTP: c.HTTP}.Do(context.Background(), http.MethodPost, n.URL+path, body)
	if answer.Err != nil {
		t.Fatal(answer.Err)
	}
	return answer.Status, answer.Body
}

func TestTheFirstCredentialsListAllFounders(t *testing.T) {
	t.Parallel()
	c := real.New(t, binaries, 3)
	for _, n := range c.Nodes {
		n.Launch()
	}
	c.AwaitReady(c.Nodes[0])
	add := exec.Command(binaries.Lockctl(), "--timeout=1m", "--addr="+c.Nodes[0].URL,
		"user", "add", "ci", "--allow=lock *", "--file=-")
	add.Stderr = t.Output()
	text, err := add.Output()
	var credentials api.Credentials
	if err := cmp.Or(err, api.Unmarshal(text, &credentials)); err != nil || len(credentials.Addresses) != 3 {
		t.Errorf("%q, %v", credentials.Addresses, err)
	}
}

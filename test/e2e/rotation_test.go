package e2e

import (
	"crypto/rand"
	"net/http"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"lockd/api"
	"lockd/gate"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/test/real"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// joined returns one set of keys with all keys of the given ones.
func joined(t *testing.T, keys ...*clusterkey.Keys) *clusterkey.Keys {
	t.Helper()
	var text []byte
	for _, k := range keys {
		text = append(text, k.Text()...)
	}
	all, err := clusterkey.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func newKey(t *testing.T) *clusterkey.Keys {
	t.Helper()
	key, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// accepts reports whether the node's peer port accepts a certificate that was signed with the
// first of the keys.
func accepts(t *testing.T, n *real.Node, keys *clusterkey.Keys) bool {
	t.Helper()
	id, err := memberid.New("stranger", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	book, err := addressbook.Open("", id, "")
	if err != nil {
		t.Fatal(err)
	}
	p, err := peer.Listen(peer.Config{
		Addr: "127.0.0.1:0", ID: id, Keys: func() *clusterkey.Keys { return keys }, Book: book, MaxLevel: gate.MaxLevel,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	_, err = p.Greet(t.Context(), n.PeerAddr)
	return err == nil
}

func TestTheClusterKeyIsChangedInThreeRounds(t *testing.T) {
	t.Parallel()
	old, next := newKey(t), newKey(t)
	c := real.New(t, binaries, 3)
	files := make(map[*real.Node]string)
	write := func(n *real.Node, keys *clusterkey.Keys) {
		if err := keys.WriteFile(files[n]); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range c.Nodes {
		files[n] = filepath.Join(t.TempDir(), "cluster.key")
		n.Args = append(n.Args, "--cluster-key="+files[n])
		write(n, old)
	}
	c.StartAll()
	newCaller(t, c).acquireKey("kept", "run-1")
	for round, keys := range []*clusterkey.Keys{joined(t, old, next), joined(t, next, old), next} {
		for _, n := range c.Nodes {
			write(n, keys)
			n.Signal(syscall.SIGHUP)
			expected := []bool{round < 2, true}
			c.Await(foundingTime, n.Name+" has read its file", func() bool {
				return slices.Equal([]bool{accepts(t, n, joined(t, old, next)), accepts(t, n, joined(t, next, old))}, expected)
			})
			c.AwaitReady(c.Nodes...)
		}
	}
	for _, n := range c.Nodes {
		if status, text := post(t, c, n, "/v1/keys/acquire", api.KeyAcquire{Key: "kept", Persistent: true, RunID: "run-2"}); status != http.StatusConflict {
			t.Errorf("%s: %d %s", n.Name, status, text)
		}
	}
}

package sdk

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"lockd/cluster"
	"lockd/cluster/raftstore"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// TestMain runs a cluster of one node in this process, and names it in LOCKD_ADDR.
func TestMain(m *testing.M) { os.Exit(testMain(m)) }

func testMain(m *testing.M) int {
	nodes, err := startCluster(1)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	os.Setenv("LOCKD_ADDR", nodes[0].url)
	code := m.Run()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err = errors.Join(nodes[0].stop(ctx), goleak.Find()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// lockd is a node in this process. It keeps its state in memory.
type lockd struct {
	url    string
	node   *cluster.Node
	peers  *peer.Peer
	api    *httpapi.Server
	server *http.Server
	served chan struct{}
}

func startCluster(size int) ([]*lockd, error) {
	listeners, err := ports(size)
	if err != nil {
		return nil, err
	}
	var members []addressbook.Entry
	for i, l := range listeners {
		members = append(members, addressbook.Entry{ID: fmt.Sprintf("n%d-00000000", i+1), Address: l.Addr().String(), Change: 1})
		if err := l.Close(); err != nil { // peer.Listen opens it again
			return nil, err
		}
	}
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		return nil, err
	}
	var nodes []*lockd
	for i := range members {
		n, err := startNode(keys, members, i)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func ports(n int) ([]net.Listener, error) {
	var all []net.Listener
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}

func startNode(keys *clusterkey.Keys, members []addressbook.Entry, i int) (*lockd, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	book, err := addressbook.Open("", members[i].ID, members[i].Address)
	if err == nil {
		_, err = book.Merge(members)
	}
	if err != nil {
		return nil, err
	}
	pc := peer.DefaultConfig()
	pc.Addr, pc.ID, pc.ClusterID = members[i].Address, members[i].ID, "test"
	pc.Keys, pc.Book = func() *clusterkey.Keys { return keys }, book
	peers, err := peer.Listen(pc)
	if err != nil {
		return nil, err
	}
	l := &lockd{url: "http://" + listener.Addr().String(), peers: peers, served: make(chan struct{})}
	store := raft.NewInmemStore()
	nc := cluster.DefaultConfig()
	nc.ID, nc.ClientURL = members[i].ID, l.url
	for _, m := range members {
		nc.Voters = append(nc.Voters, m.ID)
	}
	nc.Transport, nc.Link = peers.RaftTransport(), peers
	nc.Stores = &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
	nc.Reader = httpapi.NewReader(time.Now)
	nc.Timing = nc.Timing.Scale(4) // for loaded machines
	nc.OnFatal = func(err error) { panic(err) }
	if l.node, err = cluster.Start(nc); err != nil {
		return nil, err
	}
	peers.Serve(l.node)
	hc := httpapi.DefaultConfig()
	hc.Node, hc.NodeName = l.node, memberid.Name(members[i].ID)
	handler, err := httpapi.New(hc)
	if err != nil {
		return nil, err
	}
	l.api, l.server = handler, handler.HTTPServer()
	go func() {
		defer close(l.served)
		_ = l.server.Serve(l.api.Listener(listener))
	}()
	return l, nil
}

// crash disconnects the node from clients and other nodes.
func (l *lockd) crash() error {
	err := errors.Join(l.server.Close(), l.peers.Close())
	l.api.Close()
	<-l.served
	return err
}

// stop disconnects the node and shuts it down.
func (l *lockd) stop(ctx context.Context) error { return errors.Join(l.crash(), l.node.Shutdown(ctx)) }

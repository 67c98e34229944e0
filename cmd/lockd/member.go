package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster/raftstore"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/bootstrap"
)

// Files of the data directory, beside those of package raftstore.
const (
	keyFileName   = "cluster.key"
	addressesName = "addresses.json"
	meetingsName  = "meetings.json"
	auditName     = "audit.json"
)

// A member is what makes this node a member of a cluster: an identity, the cluster's key,
// and the addresses of the other members.
type member struct {
	identity *raftstore.Identity
	keys     *keyFile
	book     *addressbook.Book
}

// keyFile is the cluster key as the file had it when it was last read.
type keyFile struct {
	path string
	atomic.Pointer[clusterkey.Keys]
}

func (k *keyFile) read() error {
	keys, err := clusterkey.ReadFile(k.path)
	if err == nil {
		k.Store(keys)
	}
	return err
}

// others returns the ids of the other members that have an address.
func (m *member) others() []string {
	var ids []string
	for _, entry := range m.book.Entries() {
		if entry.ID != m.identity.ID {
			ids = append(ids, entry.ID)
		}
	}
	return ids
}

// memberAPI is the httpapi.Membership of a member.
type memberAPI struct {
	*member
	peers *peer.Peer
}

func (m memberAPI) Invite(id string) (command string, until time.Time) {
	return joinLine(m.book.Address(m.identity.ID), m.keys.Load(), id)
}

func (m memberAPI) ClientAuthority() ([]byte, error) { return m.keys.Load().ClientAuthority() }
func (m memberAPI) Address(id string) string         { return m.book.Address(id) }
func (m memberAPI) Trouble(id string) error          { return m.peers.Trouble(id) }

func (m memberAPI) KeyFile() string {
	if path, err := filepath.Abs(m.keys.path); err == nil {
		return path
	}
	return m.keys.path
}

// reloadKeys returns a function that reads the key file anew.
func (m *member) reloadKeys(peers *peer.Peer) func() error {
	return func() error {
		err := m.keys.read()
		if err == nil {
			peers.CheckKeys()
		}
		return err
	}
}

func (o *options) keyPath() string {
	if o.clusterKey != "" {
		return o.clusterKey
	}
	return filepath.Join(o.node.DataDir, keyFileName)
}

func (o *options) openBook(id string) (*addressbook.Book, error) {
	return addressbook.Open(filepath.Join(o.node.DataDir, addressesName), id, o.peerAdvertise)
}

// lockDataDir makes sure that no other process uses the data directory, if there is one.
func (o *options) lockDataDir() (err error) {
	if o.node.DataDirLock == nil && exists(o.node.DataDir) {
		o.node.DataDirLock, err = raftstore.LockDirectory(o.node.DataDir)
	}
	return err
}

// openMember reads what the data directory says. An empty directory becomes that of a new
// member, which may wait until the other nodes answer.
func openMember(ctx context.Context, o *options, logger hclog.Logger) (*member, error) {
	if err := o.lockDataDir(); err != nil {
		return nil, err
	}
	identity, err := raftstore.ReadIdentity(o.node.DataDir)
	if err != nil {
		return nil, err
	}
	// A member without a log may have asked a cluster that is gone. The others on the list know.
	if identity == nil || !identity.HasBegun() && len(o.founders) > 1 {
		if err := o.setAddresses(""); err != nil {
			return nil, err
		}
		if identity, err = newMember(ctx, o, identity, logger); err != nil {
			return nil, err
		}
	}
	if identity.Unfinished {
		return nil, fmt.Errorf("'lockd init --from' or 'lockd recover' was cut short in %s: run the same command again", o.node.DataDir)
	}
	if identity.Superseded != "" {
		return nil, errors.New(identity.Superseded)
	}
	if name := memberid.Name(identity.ID); o.isNamed && o.name != name {
		return nil, fmt.Errorf("%s has the data of %s, not of %s: correct --name or --data-dir", o.node.DataDir, name, o.name)
	}
	m := &member{identity: identity, keys: &keyFile{path: o.keyPath()}}
	if err := m.keys.read(); err != nil {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	if m.book, err = o.openBook(identity.ID); err != nil {
		return nil, err
	}
	if err := o.setAddresses(m.book.Address(identity.ID)); err != nil {
		return nil, err
	}
	return m, m.book.Announce(o.peerAdvertise)
}

// newMember gives an empty data directory its identity. If last is not nil, it is the identity
// of a member that had not joined yet. It stays the same if its cluster still exists.
func newMember(ctx context.Context, o *options, last *raftstore.Identity, logger hclog.Logger) (*raftstore.Identity, error) {
	noCluster := fmt.Errorf("%s is empty, so that this machine belongs to no cluster: run 'lockd init' on the first machine "+
		"and 'lockd join' on the others, or mount the volume that has the data", o.node.DataDir)
	switch {
	case o.installed && len(o.founders) <= 1:
		return nil, noCluster
	case len(o.founders) <= 1:
		return foundAlone(o, raftstore.Identity{Cluster: clusterid.New()})
	}
	keys := &keyFile{path: o.clusterKey}
	if err := keys.read(); err != nil {
		return nil, fmt.Errorf("--cluster-key: %w", err)
	}
	id, err := memberid.New(o.name, rand.Reader)
	if err != nil {
		return nil, err
	}
	decision, err := waitForOthers(ctx, o, id, keys, logger)
	if err != nil {
		return nil, err
	}
	if decision.Founds && o.isBare {
		return nil, noCluster
	}
	if last != nil && last.Cluster == decision.ClusterID && memberid.Name(last.ID) == o.name {
		return last, nil
	}
	identity := raftstore.Identity{ID: id, Cluster: decision.ClusterID, Founder: decision.Founds}
	if !identity.Founder {
		if identity.Nonce, err = joinNonce(o.node.DataDir, id); err != nil {
			return nil, err
		}
	}
	return createMember(o, identity, nil, decision.Book)
}

// foundAlone makes this node the first member of a new cluster. It completes the identity.
func foundAlone(o *options, identity raftstore.Identity) (*raftstore.Identity, error) {
	id, err := memberid.New(o.name, rand.Reader)
	if err != nil {
		return nil, err
	}
	var keys *clusterkey.Keys
	if o.clusterKey == "" {
		if keys, err = clusterkey.New(rand.Reader); err != nil {
			return nil, err
		}
	}
	identity.ID, identity.Founder = id, true
	return createMember(o, identity, keys, nil)
}

// createMember writes the files of a new member, with the keys unless they are nil. The identity
// comes last: a directory without one is as good as empty.
func createMember(o *options, identity raftstore.Identity, keys *clusterkey.Keys, others []addressbook.Entry) (*raftstore.Identity, error) {
	if err := raftstore.CreateDirectory(o.node.DataDir); err != nil {
		return nil, err
	}
	if err := o.lockDataDir(); err != nil {
		return nil, err
	}
	last, err := raftstore.ReadIdentity(o.node.DataDir)
	if err != nil {
		return nil, err
	}
	if last == nil || last.ID != identity.ID {
		if err := raftstore.RemoveIdentity(o.node.DataDir, addressesName, meetingsName); err != nil {
			return nil, err
		}
	}
	if keys != nil {
		if err := keys.WriteFile(o.keyPath()); err != nil {
			return nil, fmt.Errorf("write the cluster key: %w", err)
		}
	}
	book, err := o.openBook(identity.ID)
	if err == nil {
		_, err = book.Merge(others)
	}
	if err != nil {
		return nil, err
	}
	return &identity, raftstore.CreateIdentity(o.node.DataDir, identity)
}

// waitForOthers finds out with the other nodes in --initial-cluster which cluster this one
// belongs to. Meanwhile the client port says for what it waits.
func waitForOthers(ctx context.Context, o *options, id string, keys *keyFile, logger hclog.Logger) (*bootstrap.Decision, error) {
	var waiting atomic.Value
	waiting.Store("it has just started")
	listener, err := listenClients(o.listen)
	if err != nil {
		return nil, explainListen("--listen", err)
	}
	if o.speaksTLS() {
		listener = tls.NewListener(listener, o.clientTLS(keys))
	}
	server := &http.Server{Handler: httpapi.Waiting(o.name, func() string { return waiting.Load().(string) }, nil), ReadTimeout: closeGrace, WriteTimeout: closeGrace}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() { _ = server.Close(); <-served }()

	config := o.peerConfig(logger)
	config.ID, config.Keys = id, keys.Load
	for _, founder := range o.founders {
		config.Founding = append(config.Founding, founder.Name)
	}
	if config.Book, err = addressbook.Open("", id, o.peerAdvertise); err != nil {
		return nil, err
	}
	peers, err := peer.Listen(config)
	if err != nil {
		return nil, explainListen("--peer-listen", err)
	}
	// The service manager may start the next node only when this one is ready.
	care := &upkeep{
		logger: logger, manager: o.manager, hangups: o.hangups, reload: append(slices.Clip(o.reload), keys.read),
		alive: func(context.Context) error { return nil },
	}
	defer care.begin()()
	decision, err := bootstrap.Decide(ctx, peers, o.founders, o.name, func(reason string) {
		if waiting.Swap("it waits for "+reason) != "it waits for "+reason {
			logger.Info("waiting for the other nodes", "for", reason)
		}
	})
	return decision, errors.Join(err, peers.Close())
}

package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster/datadir"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/httpapi"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/bootstrap"
)

// A member is what makes this node a member of a cluster: an identity, the cluster's key,
// and the addresses of the other members.
type member struct {
	identity *datadir.Identity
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
	return filepath.Join(o.node.DataDir, datadir.KeyFile)
}

func (o *options) openBook(id string) (*addressbook.Book, error) {
	return addressbook.Open(filepath.Join(o.node.DataDir, datadir.AddressesFile), id, o.peerAdvertise)
}

// lockDataDir makes sure that no other process uses the data directory, if there is one.
func (p *program) lockDataDir() (err error) {
	if p.dataDirLock == nil && datadir.Exists(p.node.DataDir) {
		p.dataDirLock, err = datadir.Lock(p.node.DataDir)
	}
	return err
}

// openMember reads what the data directory says. An empty directory becomes that of a new
// member, which may wait until the other nodes answer.
func (p *program) openMember(ctx context.Context, logger hclog.Logger) (*member, error) {
	if err := p.lockDataDir(); err != nil {
		return nil, err
	}
	identity, err := datadir.ReadIdentity(p.node.DataDir)
	if err != nil {
		return nil, err
	}
	// A member without a log may have tried to join a cluster that is gone, so ask the nodes in --initial-cluster again.
	if identity == nil || !identity.HasBegun() && len(p.founders) > 1 {
		if err := p.setAddresses(""); err != nil {
			return nil, err
		}
		if identity, err = p.newMember(ctx, identity, logger); err != nil {
			return nil, err
		}
	}
	if identity.Unfinished {
		return nil, fmt.Errorf("'lockd init --from' or 'lockd recover' was cut short in %s: run the same command again", p.node.DataDir)
	}
	if identity.Superseded != "" {
		return nil, errors.New(identity.Superseded)
	}
	if name := memberid.Name(identity.ID); p.isNamed && p.name != name {
		return nil, fmt.Errorf("%s has the data of %s, not of %s: correct --name or --data-dir", p.node.DataDir, name, p.name)
	}
	m := &member{identity: identity, keys: &keyFile{path: p.keyPath()}}
	if err := m.keys.read(); err != nil {
		return nil, fmt.Errorf("cluster key: %w", err)
	}
	if m.book, err = p.openBook(identity.ID); err != nil {
		return nil, err
	}
	if err := p.setAddresses(m.book.Address(identity.ID)); err != nil {
		return nil, err
	}
	return m, m.book.Announce(p.peerAdvertise)
}

// newMember gives an empty data directory its identity. If last is not nil, it is the identity
// of a member that had not joined yet. It stays the same if its cluster still exists.
func (p *program) newMember(ctx context.Context, last *datadir.Identity, logger hclog.Logger) (*datadir.Identity, error) {
	noCluster := fmt.Errorf("%s is empty, so that this machine belongs to no cluster: run 'lockd init' on the first machine "+
		"and 'lockd join' on the others, or mount the volume that has the data", p.node.DataDir)
	switch {
	case p.installed && len(p.founders) <= 1:
		return nil, noCluster
	case len(p.founders) <= 1:
		return p.foundAlone(datadir.Identity{Cluster: clusterid.New()})
	}
	keys := &keyFile{path: p.clusterKey}
	if err := keys.read(); err != nil {
		return nil, fmt.Errorf("--cluster-key: %w", err)
	}
	id, err := memberid.New(p.name, rand.Reader)
	if err != nil {
		return nil, err
	}
	decision, err := p.waitForOthers(ctx, id, keys, logger)
	if err != nil {
		return nil, err
	}
	if decision.Founds && p.isBare {
		return nil, noCluster
	}
	if last != nil && last.Cluster == decision.ClusterID && memberid.Name(last.ID) == p.name {
		return last, nil
	}
	identity := datadir.Identity{ID: id, Cluster: decision.ClusterID, Founder: decision.Founds}
	if !identity.Founder {
		if identity.Nonce, err = joinNonce(p.node.DataDir, id); err != nil {
			return nil, err
		}
	}
	return p.createMember(identity, nil, decision.Book)
}

// foundAlone makes this node the first member of a new cluster. It completes the identity.
func (p *program) foundAlone(identity datadir.Identity) (*datadir.Identity, error) {
	id, err := memberid.New(p.name, rand.Reader)
	if err != nil {
		return nil, err
	}
	var keys *clusterkey.Keys
	if p.clusterKey == "" {
		if keys, err = clusterkey.New(rand.Reader); err != nil {
			return nil, err
		}
	}
	identity.ID, identity.Founder = id, true
	return p.createMember(identity, keys, nil)
}

// createMember writes the files of a new member, with the keys unless they are nil.
func (p *program) createMember(identity datadir.Identity, keys *clusterkey.Keys, others []addressbook.Entry) (*datadir.Identity, error) {
	if err := datadir.Create(p.node.DataDir); err != nil {
		return nil, err
	}
	if err := p.lockDataDir(); err != nil {
		return nil, err
	}
	return &identity, datadir.CreateIdentity(p.node.DataDir, identity, func() error {
		if keys != nil {
			if err := keys.WriteFile(p.keyPath()); err != nil {
				return fmt.Errorf("write the cluster key: %w", err)
			}
		}
		book, err := p.openBook(identity.ID)
		if err == nil {
			_, err = book.Merge(others)
		}
		return err
	})
}

// waitForOthers finds out with the other nodes in --initial-cluster which cluster this one
// belongs to. Meanwhile the client port says for what it waits.
func (p *program) waitForOthers(ctx context.Context, id string, keys *keyFile, logger hclog.Logger) (*bootstrap.Decision, error) {
	var waiting atomic.Value
	waiting.Store("it has just started")
	listener, err := listenClients(p.listen)
	if err != nil {
		return nil, explainListen("--listen", err)
	}
	if p.speaksTLS() {
		listener = tls.NewListener(listener, p.clientTLS(keys))
	}
	server := &http.Server{
		Handler:     httpapi.Waiting(p.name, func() string { return waiting.Load().(string) }, nil),
		ReadTimeout: closeGrace, WriteTimeout: closeGrace, ErrorLog: logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() { _ = server.Close(); <-served }()

	config := p.peerConfig(logger)
	config.ID, config.Keys = id, keys.Load
	for _, founder := range p.founders {
		config.Founding = append(config.Founding, founder.Name)
	}
	if config.Book, err = addressbook.Open("", id, p.peerAdvertise); err != nil {
		return nil, err
	}
	peers, err := peer.Listen(config)
	if err != nil {
		return nil, explainListen("--peer-listen", err)
	}
	// The service manager may start the next node only when this one is ready.
	upkeep := &upkeep{
		logger: logger, manager: p.manager, hangups: p.hangups, reload: []func() error{keys.read}, certificate: p.certificate,
		alive: func(context.Context) error { return nil },
	}
	defer upkeep.begin()()
	decision, err := bootstrap.Decide(ctx, peers, p.founders, p.name, func(reason string) {
		if waiting.Swap("it waits for "+reason) != "it waits for "+reason {
			logger.Info("waiting for the other nodes", "for", reason)
		}
	})
	return decision, errors.Join(err, peers.Close())
}

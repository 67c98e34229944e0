package client

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
)

// ownAuthority begins the name of a CA that comes from a cluster key. Only members can make its certificates.
const ownAuthority = "lockd client authority "

// learner is the state of a client that learns the voters from its cluster.
type learner struct {
	// next, on the client's clock, is when it may ask again.
	next atomic.Int64
	// told says that it has logged that its addresses are out of date.
	told atomic.Bool
}

// Addrs returns the addresses that the client was given, in its configuration or its credentials.
func (c *Client) Addrs() []string {
	var urls []string
	for _, at := range c.nodes.givenNodes() {
		urls = append(urls, at.url)
	}
	return urls
}

// Voters reads where clients reach the members that vote.
func (c *Client) Voters(ctx context.Context) (*api.Voters, error) {
	return get[api.Voters](ctx, c, "/v1/voters", nil)
}

// mayLearn reports whether TLS keeps the token from every host that the cluster's own CA does not
// vouch for, whatever addresses the client learns.
func mayLearn(addrs []string, config *tls.Config) bool {
	if config.RootCAs == nil || slices.ContainsFunc(addrs, func(addr string) bool { return !isNodeURL(addr) }) {
		return false
	}
	//lint:ignore SA1019 Subjects is incomplete for the system's pool only, and this is another one.
	for _, der := range config.RootCAs.Subjects() {
		var subject pkix.RDNSequence
		var name pkix.Name
		if _, err := asn1.Unmarshal(der, &subject); err != nil {
			return false
		}
		if name.FillFromRDNSequence(&subject); !strings.HasPrefix(name.CommonName, ownAuthority) {
			return false
		}
	}
	return true
}

// isNodeURL reports whether addr is https://HOST or https://HOST:PORT. Only proxies have paths.
func isNodeURL(addr string) bool {
	u, err := url.Parse(addr)
	return err == nil && u.Host != "" && strings.TrimRight(addr, "/") == "https://"+u.Host
}

// learnSoon asks a node that has just served for the voters, in the background, if that is due. An
// idle client asks nothing, and neither does one that newer clients have displaced.
func (c *Client) learnSoon(at *node) {
	if c.learner == nil {
		return
	}
	now, next := c.now(), c.learner.next.Load()
	if int64(now) >= next && c.learner.next.CompareAndSwap(next, int64(now+learnEvery)) {
		c.background.Go(func() {
			if sleep(c.ctx, learnDelay) != nil || !c.connected.Load() {
				return
			}
			if c.learnFrom(at); !c.connected.Load() { // it was displaced while its connection was busy
				c.disconnectIfIdle()
			}
		})
	}
}

// learnFrom replaces the learned nodes with the voters that at names. If at does not tell, they stay.
func (c *Client) learnFrom(at *node) {
	got := c.askForVoters(at.route, learnTimeout)
	if got == nil {
		return
	}
	var voters []string
	given := c.nodes.givenNodes()
	for _, addr := range got.ClientURLs {
		if addr = spelledAs(given, addr); isNodeURL(addr) && !slices.Contains(voters, addr) && len(voters) < maxLearned {
			voters = append(voters, addr)
		}
	}
	others := slices.DeleteFunc(c.Addrs(), func(addr string) bool { return slices.Contains(voters, addr) })
	isNew := func(addr string) bool { return findNode(c.nodes.givenNodes(), addr) < 0 }
	if spelledAs([]*node{at}, got.Self) != at.url || slices.ContainsFunc(voters, isNew) && c.hasProxy(others) {
		c.nodes.learn(nil, "")
		return
	}
	c.nodes.learn(voters, got.Version)
	c.prefetch()
	reached := len(c.nodes.givenNodes()) - len(others)
	if len(others) > 0 && 2*reached < len(voters) && !c.learner.told.Swap(true) {
		c.config.Logger.Info("lockd: the given addresses reach too few voters; update them before the next start",
			"given", c.Addrs(), "voters", voters)
	}
}

// prefetch looks up the names of the nodes in the background, if that is due.
func (c *Client) prefetch() {
	for _, at := range c.nodes.takePrefetch() {
		c.wire.Prefetch(at.url)
	}
}

// hasProxy reports whether a node answers at one of addrs that has another address itself.
func (c *Client) hasProxy(addrs []string) bool {
	var found atomic.Bool
	var asking sync.WaitGroup
	for _, addr := range addrs {
		asking.Go(func() {
			if got := c.askForVoters(addr, proxyTimeout); got != nil && spelledAs(c.nodes.givenNodes(), got.Self) != addr {
				found.Store(true)
			}
		})
	}
	asking.Wait()
	return found.Load()
}

// askForVoters makes one attempt, whose failure does not count against the node. It returns nil then.
func (c *Client) askForVoters(addr string, timeout time.Duration) *api.Voters {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	response, err := c.wire.Do(ctx, addr, &wire.Request{Method: http.MethodGet, Path: "/v1/voters", Patient: true})
	if err != nil || !isSuccess(response) {
		return nil
	}
	voters, _ := decode[api.Voters](response) // nil with an error
	return voters
}

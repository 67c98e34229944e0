package client

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"sync"
	"time"
)

// rereader is the state of a client that follows changes of its credentials and its CA file.
type rereader struct {
	// ownAddrs says that the addresses do not come from the credentials.
	ownAddrs bool

	mu sync.Mutex
	// next, on the client's clock, is when the files are read again.
	next time.Duration
	// addrs and authorities are in use.
	addrs       []string
	authorities []byte
}

// reread takes a new CA and new addresses from the files, if that is due. If a file is missing or damaged, as while
// it is being replaced, those in use stay.
func (c *Client) reread() {
	r := c.rereader
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.now() < r.next {
		return
	}
	r.next = c.now() + rereadEvery

	cfg := c.config
	cfg.Credentials = *c.credentials
	if !r.ownAddrs {
		cfg.Addrs = nil
	}
	cfg, err := cfg.withCredentials()
	if len(cfg.Addrs) == 0 {
		cfg.Addrs = r.addrs
	}
	if err != nil || cfg.Validate() != nil {
		return
	}
	authorities, err := cfg.authorities()
	hasNewCA := !bytes.Equal(authorities, r.authorities)
	hasChanged := hasNewCA || !slices.Equal(cfg.Addrs, r.addrs)
	if err != nil || !hasChanged {
		return
	}
	if hasNewCA && !isIntact(authorities) {
		return
	}
	tlsConfig, err := cfg.tlsTrusting(authorities)
	if err != nil {
		return
	}
	r.addrs, r.authorities = cfg.Addrs, authorities
	c.nodes.setGiven(cfg.Addrs, mayLearn(cfg.Addrs, tlsConfig))
	if hasNewCA {
		c.wire.SetTLS(tlsConfig)
	}
}

// isIntact reports whether a PEM text contains certificates, of which none is cut off or damaged.
func isIntact(text []byte) bool {
	parsed := 0
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			parsed++
		}
	}
	return parsed > 0 && parsed >= bytes.Count(text, []byte("-----BEGIN CERTIFICATE"))
}

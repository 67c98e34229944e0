package daemon

import (
	"crypto/tls"
	"strings"
	"sync"
	"time"

	"lockd/internal/clusterkey"
)

const (
	// derivedCertificateMargin is how near the clock may come to either end of the validity of a
	// certificate of the cluster's own CA. Both were twice as far when it was made.
	derivedCertificateMargin = 180 * 24 * time.Hour
	// maxDerivedCertificates limits the cache. A node needs about one for each of its names and addresses.
	maxDerivedCertificates = 256
)

// derivedCertificates are the certificates of the cluster's own CA for the client port. They follow the
// cluster key and the clock, which may jump in either direction.
type derivedCertificates struct {
	clusterKeys func() *clusterkey.Keys
	clock       func() time.Time

	mu      sync.Mutex
	byHosts map[string]*tls.Certificate
	// keys have signed all of byHosts.
	keys *clusterkey.Keys
}

// get returns a certificate for exactly these hosts.
func (d *derivedCertificates) get(hosts []string) (*tls.Certificate, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	keys, now := d.clusterKeys(), d.clock()
	if keys != d.keys || len(d.byHosts) >= maxDerivedCertificates {
		d.keys, d.byHosts = keys, make(map[string]*tls.Certificate)
	}
	id := strings.Join(hosts, " ")
	cached := d.byHosts[id]
	if cached != nil && now.After(cached.Leaf.NotBefore.Add(derivedCertificateMargin)) &&
		now.Before(cached.Leaf.NotAfter.Add(-derivedCertificateMargin)) {
		return cached, nil
	}
	next, err := keys.ClientCertificate(hosts, now)
	if err != nil {
		return nil, err
	}
	d.byHosts[id] = &next
	return &next, nil
}

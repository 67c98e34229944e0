package daemon

import (
	"crypto/tls"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cmd/lockd/internal/enroll"
	"lockd/internal/clusterkey"
)

const (
	// certificateCheck is how often new connections have lockd look whether the files of the
	// certificate have changed.
	certificateCheck = time.Second
	// expiryCheck is how often lockd looks whether the certificate has expired.
	expiryCheck = 24 * time.Hour
	// derivedCertificateMargin is how long before it expires a certificate of the cluster's own
	// CA is replaced. It was valid for twice that time from the start.
	derivedCertificateMargin = 180 * 24 * time.Hour
)

// A Certificate is that of the client port, and follows its files. New connections use a changed
// certificate at once. While the files are broken, they use the last good one.
type Certificate struct {
	cert, key string
	// logger may be set until the first connection.
	logger hclog.Logger

	current atomic.Pointer[tls.Certificate]
	// checked is when a connection last had the files looked at, in Unix nanoseconds.
	checked atomic.Int64

	mu sync.Mutex
	// seen are the two files as they were before the last attempt to read them.
	seen [2]fs.FileInfo
}

// LoadCertificate reads the files for the first time. Its error names the flags.
func LoadCertificate(cert, key string) (*Certificate, error) {
	c := &Certificate{cert: cert, key: key, logger: hclog.NewNullLogger()}
	return c, c.reload()
}

// get is the GetCertificate of a tls.Config.
func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	last, now := c.checked.Load(), time.Now().UnixNano()
	if now-last >= int64(certificateCheck) && c.checked.CompareAndSwap(last, now) && c.haveChanged() {
		if err := c.reload(); err != nil {
			c.logger.Error("the new certificate is broken; the old one stays in use", "error", err)
		} else {
			c.logger.Info("new certificate", "file", c.cert, "expires", c.current.Load().Leaf.NotAfter)
		}
	}
	return c.current.Load(), nil
}

func (c *Certificate) haveChanged() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, file := range c.stat() {
		seen := c.seen[i]
		if file == nil || seen == nil {
			return (file == nil) != (seen == nil)
		}
		if !os.SameFile(file, seen) || !file.ModTime().Equal(seen.ModTime()) {
			return true
		}
	}
	return false
}

// stat returns nil for a file that is missing.
func (c *Certificate) stat() (files [2]fs.FileInfo) {
	for i, name := range []string{c.cert, c.key} {
		if file, err := os.Stat(name); err == nil {
			files[i] = file
		}
	}
	return files
}

// reload reads the files. If it returns an error, the certificate stays as it was.
func (c *Certificate) reload() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = c.stat() // before the files are read, so that no later change is missed
	pair, err := readKeyPair(c.cert, c.key)
	if err != nil {
		return fmt.Errorf("--tls-cert %s, --tls-key %s: %w", c.cert, c.key, err)
	}
	c.current.Store(&pair)
	return nil
}

// expiry returns when the certificate expires, or zero if c is nil.
func (c *Certificate) expiry() time.Time {
	if c == nil {
		return time.Time{}
	}
	return c.current.Load().Leaf.NotAfter
}

// CheckExpiry returns an error if clients refuse the certificate because it has expired. c may be nil.
func (c *Certificate) CheckExpiry() error {
	if expired := c.expiry(); c != nil && time.Now().After(expired) {
		return fmt.Errorf("--tls-cert %s: expired on %s, so clients refuse it", c.cert, expired.Format(time.DateOnly))
	}
	return nil
}

// warnIfExpired tells the log if clients have reason to refuse the certificate.
func (c *Certificate) warnIfExpired() {
	if expired := c.expiry(); time.Now().After(expired) {
		c.logger.Warn("the certificate of the client port has expired, and clients refuse it: replace its files",
			"file", c.cert, "expired", expired)
	}
}

// clientTLS returns the configuration of a client port that speaks TLS. If files is nil, the
// certificate for hosts comes from the cluster's own CA, and a new one is made long
// before it expires.
func clientTLS(files *Certificate, clusterKeys *enroll.KeyFile, hosts []string) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	if files != nil {
		config.GetCertificate = files.get
		return config
	}
	names := slices.Concat(hosts, []string{"localhost", "127.0.0.1", "::1"})
	var mu sync.Mutex
	var current *tls.Certificate
	var keys *clusterkey.Keys
	config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		if keys == clusterKeys.Current() && now.Before(current.Leaf.NotAfter.Add(-derivedCertificateMargin)) {
			return current, nil
		}
		next, err := clusterKeys.Current().ClientCertificate(names, now)
		if err == nil {
			keys, current = clusterKeys.Current(), &next
		}
		return current, err
	}
	return config
}

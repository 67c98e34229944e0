package daemon

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cmd/lockd/internal/config"
)

const (
	// certificateCheck is how often new connections have lockd look whether the files of the
	// certificate have changed.
	certificateCheck = time.Second
	// expiryCheck is how often lockd looks whether the certificate has expired.
	expiryCheck = 24 * time.Hour

	// CertificateRemedy says what to do about an error of Certificate.Check.
	CertificateRemedy = "replace the files of tls-cert, or set advertise to a URL with a name in the certificate"
)

// A Certificate is that of --tls-cert, and follows its files. New connections use a changed
// certificate at once. While the files are broken, they use the last good one.
type Certificate struct {
	cert, key string
	// logger may be set until the first connection.
	logger hclog.Logger

	current atomic.Pointer[tls.Certificate]
	// checked is when a connection last had the files looked at. Its monotonic reading counts.
	checked atomic.Pointer[time.Time]

	mu sync.Mutex
	// seen are the two files as they were before the last attempt to read them.
	seen [2]fs.FileInfo
}

// LoadCertificate reads the files for the first time. Its error names the flags.
func LoadCertificate(cert, key string) (*Certificate, error) {
	c := &Certificate{cert: cert, key: key, logger: hclog.NewNullLogger()}
	return c, c.reload()
}

// latest returns the certificate for a new connection, or nil if c is nil.
func (c *Certificate) latest() *tls.Certificate {
	if c == nil {
		return nil
	}
	last, now := c.checked.Load(), time.Now()
	isDue := last == nil || now.Sub(*last) >= certificateCheck
	if isDue && c.checked.CompareAndSwap(last, &now) && c.haveChanged() {
		if err := c.reload(); err != nil {
			c.logger.Error("the new certificate is broken; the old one stays in use", "error", err)
		} else {
			c.logger.Info("new certificate", "file", c.cert, "expires", c.current.Load().Leaf.NotAfter)
		}
	}
	return c.current.Load()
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
	_, until := validityOf(c.current.Load())
	return until
}

// validityOf returns when the certificate and all that are needed to verify it are valid.
func validityOf(chain *tls.Certificate) (from, until time.Time) {
	from, until = chain.Leaf.NotBefore, chain.Leaf.NotAfter
	for _, der := range chain.Certificate[1:] {
		// A client has its own copy of a root.
		if issuer, err := x509.ParseCertificate(der); err == nil && issuer.CheckSignatureFrom(issuer) != nil {
			from = slices.MaxFunc([]time.Time{from, issuer.NotBefore}, time.Time.Compare)
			until = slices.MinFunc([]time.Time{until, issuer.NotAfter}, time.Time.Compare)
		}
	}
	return from, until
}

// Check reads the files. It returns an error if a node could not start with them, or if the certificate is of no
// use to clients whatever the date is. c may be nil.
func (c *Certificate) Check(port *config.ClientPort) error {
	if c == nil {
		return nil
	}
	return c.check(port, false)
}

// check is Check. If mustNameAddress is false, a certificate for other hosts is good if the callers at the node's
// client URL get one of the cluster's own CA.
func (c *Certificate) check(port *config.ClientPort, mustNameAddress bool) error {
	pair, err := readKeyPair(c.cert, c.key)
	if err != nil {
		return fmt.Errorf("the next start would fail at --tls-cert %s, --tls-key %s: %w", c.cert, c.key, err)
	}
	leaf := pair.Leaf
	isUnused := len(leaf.DNSNames) == 0 && !isDefault(leaf, port)
	needsAddress := mustNameAddress || isUnused || isAdvertised(leaf, port)
	if needsAddress && strings.HasPrefix(port.URL, "https:") && leaf.VerifyHostname(port.Host()) != nil {
		names := slices.Clone(leaf.DNSNames)
		for _, ip := range leaf.IPAddresses {
			names = append(names, ip.String())
		}
		return fmt.Errorf("clients refuse %s, the address that credentials list: --tls-cert %s has %s",
			port.URL, c.cert, cmp.Or(strings.Join(names, ", "), "no subjectAltName"))
	}
	if uses := leaf.ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) &&
		!slices.Contains(uses, x509.ExtKeyUsageAny) {
		return fmt.Errorf("clients refuse --tls-cert %s: its extendedKeyUsage lacks serverAuth", c.cert)
	}
	return nil
}

// CheckExpiry returns an error if the certificate expires within that time. c may be nil.
func (c *Certificate) CheckExpiry(within time.Duration) error {
	if until := c.expiry(); c != nil && time.Until(until) < within {
		return fmt.Errorf("--tls-cert %s expires at %s", c.cert, until.UTC().Format(time.RFC3339))
	}
	return nil
}

// CheckValidity returns an error if clients refuse the certificate because of its dates. c may be nil.
func (c *Certificate) CheckValidity() error {
	if c == nil {
		return nil
	}
	switch from, until := validityOf(c.current.Load()); {
	case time.Now().After(until):
		return fmt.Errorf("--tls-cert %s: expired on %s, so clients refuse it", c.cert, until.Format(time.DateOnly))
	case time.Now().Before(from):
		return fmt.Errorf("--tls-cert %s: not valid before %s: check the clocks of this machine and of the one "+
			"that made it", c.cert, from.Format(time.RFC3339))
	}
	return nil
}

// warnIfInvalid tells the log if clients have reason to refuse the certificate.
func (c *Certificate) warnIfInvalid() {
	switch leaf, now := c.current.Load().Leaf, time.Now(); {
	case now.After(leaf.NotAfter):
		c.logger.Warn("the certificate of the client port has expired, and clients refuse it: replace its files",
			"file", c.cert, "expired", leaf.NotAfter)
	case now.Before(leaf.NotBefore):
		c.logger.Warn("the certificate of the client port is not valid yet: check the clocks of this machine "+
			"and of the one that made it", "file", c.cert, "valid_from", leaf.NotBefore)
	}
}

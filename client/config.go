package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/hostname"
	"lockd/internal/secret"
)

// Config configures a client. A field that is zero has its default value.
type Config struct {
	// Credentials is the name of a file that "lockctl user add" has written, or its content. It has
	// what Addrs, TokenFile and CACert say; each of these wins if it is set. The client uses a new
	// token as soon as the file has it, and a new CA and new addresses within a second.
	Credentials string
	// Addrs are the client URLs of all nodes. On the machine of a node,
	// unix:/run/lockd/lockd.sock is its Unix socket. The default is the local cluster: ports
	// 7410, 7420 and 7430 of 127.0.0.1. Their order does not matter: the client starts at a
	// Unix socket, or else at a random node.
	//
	// The client also learns the present voters, and turns to them when these nodes fail. It does so
	// only if it trusts no other CA than the cluster's own, and all addresses use HTTPS and lead to no
	// proxy. Otherwise it sends requests to no other node, even if that one leads.
	Addrs []string
	// TokenFile contains the bearer token that authenticates the client. The client
	// uses a new token as soon as the file has it. It sends a token only over HTTPS, or to
	// this machine.
	TokenFile string
	// CACert (PEM) contains the authorities that must have signed the certificates of
	// the nodes. The default is those of the system. The client follows changes of the file.
	CACert string
	// ClientCert and ClientKey (PEM) authenticate the client to a proxy that asks for them. They are read
	// again for each connection.
	ClientCert, ClientKey string

	// Name is shown to users who ask who holds a lock. The default is the name of the
	// program.
	Name string
	// TTL is how long the cluster keeps the locks of a client that it does not hear
	// from: 1 s to 24 h. The default is DefaultTTL, and 15 s for Campaign.
	TTL time.Duration
	// LockDelay is how long the locks stay blocked for every run after the session of the
	// client has expired or an operator has broken them.
	LockDelay time.Duration
	// Margin is how long before the end of the lease the contexts of guards end, so
	// that the work under them can stop in time. The default is a tenth of the TTL, but
	// at least 100 ms and at most 2 s.
	Margin time.Duration

	// PlainHTTP sends each request as an HTTP request of its own. By default all requests
	// to a node share one stream, a WebSocket, over which the node also reports at once
	// that a lock was lost. Without streams the client learns it from the next keepalive.
	// The client uses plain HTTP by itself when a node or a proxy does not support
	// streams.
	PlainHTTP bool

	// Logger logs problems. The default is slog.Default.
	Logger *slog.Logger
	// DialContext makes connections. The default is that of a net.Dialer. If it wraps a TCP connection, give the
	// wrapper a method NetConn, as tls.Conn has. Otherwise the client cannot reset the connection, and a call that
	// was given up may still reach the node later (rule 12).
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)

	// authority has the certificates in Credentials.
	authority string
}

// Format prints c without what may be a secret: the names of files, and invalid addresses.
func (c Config) Format(f fmt.State, verb rune) {
	type masked Config // has no methods
	for _, file := range []*string{&c.Credentials, &c.TokenFile, &c.CACert, &c.ClientCert, &c.ClientKey} {
		*file = secret.Hide(*file)
	}
	c.Addrs = slices.Clone(c.Addrs)
	for i, addr := range c.Addrs {
		if _, err := parseAddr(addr); err != nil {
			c.Addrs[i] = secret.Hide(addr)
		}
	}
	fmt.Fprintf(f, fmt.FormatString(f, verb), masked(c))
}

// DefaultConfig returns the configuration of a client of the local cluster. It leaves TTL zero, because that
// default depends on the call.
func DefaultConfig() Config {
	return Config{
		Addrs:  []string{"http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"},
		Name:   filepath.Base(os.Args[0]),
		Logger: slog.Default(),
	}
}

// ConfigFromEnv returns DefaultConfig with the settings of the environment: LOCKD_CREDENTIALS, LOCKD_ADDR
// (client URLs, separated by commas) and the file names LOCKD_TOKEN_FILE, LOCKD_CACERT,
// LOCKD_CLIENT_CERT and LOCKD_CLIENT_KEY.
func ConfigFromEnv() Config {
	cfg := DefaultConfig()
	cfg.Credentials = os.Getenv("LOCKD_CREDENTIALS")
	if addrs := SplitAddrs(os.Getenv("LOCKD_ADDR")); len(addrs) > 0 || cfg.Credentials != "" {
		cfg.Addrs = addrs
	}
	cfg.TokenFile = os.Getenv("LOCKD_TOKEN_FILE")
	cfg.CACert = os.Getenv("LOCKD_CACERT")
	cfg.ClientCert = os.Getenv("LOCKD_CLIENT_CERT")
	cfg.ClientKey = os.Getenv("LOCKD_CLIENT_KEY")
	return cfg
}

// SplitAddrs splits a list of URLs at commas and white space.
func SplitAddrs(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// withDefaults returns c with the defaults in place of zero values, except for TTL.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
	if len(c.Addrs) == 0 {
		c.Addrs = d.Addrs
	}
	c.Name, c.Logger = cmp.Or(c.Name, d.Name), cmp.Or(c.Logger, d.Logger)
	return c
}

// Validate returns an error that wraps ErrConfig if a setting is wrong. It does not read
// the files.
func (c Config) Validate() error {
	c = c.withDefaults()
	c.TTL = cmp.Or(c.TTL, DefaultTTL)
	for _, addr := range c.Addrs {
		u, err := parseAddr(addr)
		if err != nil {
			return err
		}
		if (c.TokenFile != "" || c.Credentials != "") && u.Scheme == "http" && !hostname.IsLoopback(u.Hostname()) {
			return fmt.Errorf("%w: anyone on the path to %s could read the token: use https:// in the address",
				ErrConfig, addr)
		}
	}
	switch {
	case c.TTL < minTTL || c.TTL > maxTTL:
		return fmt.Errorf("%w: the TTL is %v; it must be between %v and %v", ErrConfig, c.TTL, minTTL, maxTTL)
	case c.LockDelay < 0:
		return fmt.Errorf("%w: the lock delay is %v; it must not be negative", ErrConfig, c.LockDelay)
	case c.Margin < 0 || c.Margin > c.TTL/2:
		return fmt.Errorf("%w: the margin is %v; it must be at most half of the TTL of %v", ErrConfig, c.Margin, c.TTL)
	case (c.ClientCert == "") != (c.ClientKey == ""):
		return fmt.Errorf("%w: a client certificate needs its key, and a key its certificate", ErrConfig)
	}
	return nil
}

// parseAddr does not repeat addr in its error, because a secret may have been put in its place.
func parseAddr(addr string) (*url.URL, error) {
	if path, found := strings.CutPrefix(addr, wire.SocketScheme); found && path != "" {
		return &url.URL{Scheme: "unix", Path: path}, nil
	}
	if strings.Contains(addr, "@") {
		return nil, fmt.Errorf("%w: an address contains a user, a password or a token: put the token into the "+
			"credentials", ErrConfig)
	}
	u, err := url.Parse(addr)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("%w: an address is not a URL such as http://10.0.0.1:7410", ErrConfig)
	}
	return u, nil
}

// margin returns the margin of sessions with that TTL.
func (c *Config) margin(ttl time.Duration) time.Duration {
	if c.Margin > 0 {
		return min(c.Margin, ttl/2)
	}
	return min(max(ttl/10, minMargin), maxMargin)
}

// authorities reads the PEM text of the CAs to trust. It is empty for those of the system.
func (c *Config) authorities() ([]byte, error) {
	if c.CACert == "" {
		return []byte(c.authority), nil
	}
	pem, err := wire.ReadFile(c.CACert)
	if err != nil {
		return nil, fmt.Errorf("%w: CA certificates in PEM format (LOCKD_CACERT): %w", ErrConfig, err)
	}
	return pem, nil
}

// tls reads the certificate files. It also returns the result of authorities.
func (c *Config) tls() (*tls.Config, []byte, error) {
	pem, err := c.authorities()
	if err != nil {
		return nil, nil, err
	}
	t, err := c.tlsTrusting(pem)
	return t, pem, err
}

// tlsTrusting is tls with a result of authorities.
func (c *Config) tlsTrusting(pem []byte) (*tls.Config, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CACert != "" || c.authority != "" {
		t.RootCAs = x509.NewCertPool()
		if !t.RootCAs.AppendCertsFromPEM(pem) {
			source := cmp.Or(c.CACert, "ca in the credentials")
			return nil, fmt.Errorf("%w: %s contains no PEM certificate", ErrConfig, source)
		}
	}
	if c.ClientCert == "" {
		return t, nil
	}
	load := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, err := wire.ReadFile(c.ClientCert)
		if err != nil {
			return nil, fmt.Errorf("its file (LOCKD_CLIENT_CERT): %w", err)
		}
		key, err := wire.ReadFile(c.ClientKey)
		if err != nil {
			return nil, fmt.Errorf("its key (LOCKD_CLIENT_KEY): %w", err)
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("%s with key %s: %w", c.ClientCert, c.ClientKey, err)
		}
		return &pair, nil
	}
	if _, err := load(nil); err != nil {
		return nil, fmt.Errorf("%w: client certificate: %w", ErrConfig, err)
	}
	t.GetClientCertificate = load
	return t, nil
}

// self returns what the cluster shows about the client.
func (c *Config) self() *api.Client {
	host, _ := os.Hostname() // empty after an error
	return &api.Client{Name: printable(c.Name, maxNameBytes), Host: printable(host, maxNameBytes), PID: uint32(os.Getpid())}
}

// printable returns s without control characters and invalid UTF-8, cut to maxBytes.
func printable(s string, maxBytes int) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, ""))
	if len(s) > maxBytes {
		s = strings.ToValidUTF8(s[:maxBytes], "")
	}
	return s
}

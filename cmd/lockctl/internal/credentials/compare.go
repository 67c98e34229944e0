package credentials

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"lockd/api"
)

// lookupTimeout limits all lookups of NamesMember together.
const lookupTimeout = time.Second

// HasCAOf reports whether c trusts the CA of a cluster key that a member in s has.
func HasCAOf(c *api.Credentials, s *api.Status) bool {
	trusted, _ := splitCAs(c.CA)
	isTrusted := func(key string) bool { return slices.Contains(trusted, key) }
	return slices.ContainsFunc(s.Members, func(m api.Member) bool {
		return slices.ContainsFunc(strings.Split(m.ClusterKeys, ","), isTrusted)
	})
}

// NamesMember reports whether one of addrs is the client URL of a member in s, or resolves to the same place.
func NamesMember(ctx context.Context, addrs []string, s *api.Status) bool {
	if slices.ContainsFunc(s.Members, func(m api.Member) bool { return slices.Contains(addrs, m.ClientURL) }) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var named []string
	for _, addr := range addrs {
		named = append(named, resolve(ctx, addr)...)
	}
	isNamed := func(place string) bool { return slices.Contains(named, place) }
	return slices.ContainsFunc(s.Members, func(m api.Member) bool {
		return slices.ContainsFunc(resolve(ctx, m.ClientURL), isNamed)
	})
}

// resolve returns each IP:PORT of a URL.
func resolve(ctx context.Context, address string) (places []string) {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	ips, _ := net.DefaultResolver.LookupHost(ctx, u.Hostname()) // an unknown name matches nothing
	for _, ip := range ips {
		places = append(places, net.JoinHostPort(ip, cmp.Or(u.Port(), u.Scheme)))
	}
	return places
}

// IsSignedBy reports whether one of addrs shows a certificate of the CAs in the PEM text authority, for any name.
// It is for telling clusters apart, and not for trusting a server.
func IsSignedBy(ctx context.Context, addrs []string, authority []byte) bool {
	options := x509.VerifyOptions{Roots: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(authority)
	// No certificate passes an empty pool, so each handshake fails and reports the certificate.
	transport := newTransport(&tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()})
	return slices.ContainsFunc(addrs, func(address string) bool {
		rejected, ok := errors.AsType[*tls.CertificateVerificationError](handshake(ctx, transport, address))
		if !ok {
			return false
		}
		_, err := rejected.UnverifiedCertificates[0].Verify(options)
		return err == nil
	})
}

package credentials

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"lockd/api"
)

// CheckTrust connects to the addresses in c, without the token. It returns an error for those whose certificate a
// client with c would reject. An address that does not respond before ctx is done is no error.
func CheckTrust(ctx context.Context, c *api.Credentials) error {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(c.CA))
	}
	transport := newTransport(config)
	defer transport.CloseIdleConnections()
	errs := make([]error, len(c.Addresses))
	var trying sync.WaitGroup
	for i, address := range c.Addresses {
		if strings.HasPrefix(address, "https:") {
			trying.Go(func() { errs[i] = checkCertificate(ctx, transport, address) })
		}
	}
	trying.Wait()
	return errors.Join(errs...)
}

func newTransport(config *tls.Config) *http.Transport {
	return &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
}

func checkCertificate(ctx context.Context, transport *http.Transport, address string) error {
	if rejected, ok := errors.AsType[*tls.CertificateVerificationError](handshake(ctx, transport, address)); ok {
		return fmt.Errorf("%s: %w", address, rejected.Err)
	}
	return nil
}

func handshake(ctx context.Context, transport *http.Transport, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/livez", nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err == nil {
		_ = response.Body.Close() // only the handshake matters
	}
	return err
}

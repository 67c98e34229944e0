package daemon

import (
	"crypto/tls"

	"lockd/internal/textfile"
)

// readKeyPair is tls.LoadX509KeyPair for files that package textfile decodes.
func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadFile(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadFile(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

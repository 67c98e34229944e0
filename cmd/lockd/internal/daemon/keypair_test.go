package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockd/test/textfiletest"
)

func TestACertificateAndItsKeyMayHaveAnyEncoding(t *testing.T) {
	certFile, keyFile := filepath.Join(t.TempDir(), "crt"), filepath.Join(t.TempDir(), "key")
	writeCertificate(t, certFile, keyFile, "first", time.Hour)
	cert, certErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	certs, keys := textfiletest.Forms(string(cert)), textfiletest.Forms(string(key))
	for form := range certs {
		err := errors.Join(os.WriteFile(certFile, certs[form], 0o600), os.WriteFile(keyFile, keys[form], 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := LoadCertificate(certFile, keyFile); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
}

package client

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/internal/usertoken"
	"lockd/test/textfiletest"
)

func saved(t *testing.T, raw []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lockd_ci") // the name begins like a token
	if err := os.WriteFile(path, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFilesMayHaveAnyEncoding(t *testing.T) {
	forms := func(path string) map[string][]byte {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return textfiletest.Forms(string(text))
	}
	certFile, keyFile := identity(t, "me")
	token, err := usertoken.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certs, keys, tokens := forms(certFile), forms(keyFile), textfiletest.Forms(token+"\n")
	for form, credentials := range textfiletest.Forms(fmt.Sprintf("{\n\"token\": %q\n}\n", token)) {
		cert := saved(t, certs[form])
		if _, _, err := (&Config{CACert: cert, ClientCert: cert, ClientKey: saved(t, keys[form])}).tls(); err != nil {
			t.Errorf("%s: %v", form, err)
		}
		for _, c := range []Config{{Credentials: saved(t, credentials)}, {TokenFile: saved(t, tokens[form])}} {
			if got, err := c.token(); got != token || err != nil {
				t.Errorf("%s: %q, %v", form, got, err)
			}
		}
	}
}

func TestBrokenCredentialsAreExplainedWithoutTheToken(t *testing.T) {
	for text, want := range map[string]string{
		"{\n“token”: “secret”}":        "line 2 is not valid JSON",
		"{\"token\": \"secret\xe9\"}":  "lockd_ci: line 1 is not valid text: save the file as UTF-8",
		"{\n\n\"token\": \"secret\",}": "line 3 is not valid JSON",
		"\ufeff\r\n":                   "it is empty",
	} {
		_, err := readCredentials(saved(t, []byte(text)))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/internal/clusterkey"
	"lockd/test/textfiletest"
)

func TestAJoinTokenOnStandardInputMayHaveAnyEncoding(t *testing.T) {
	for form, raw := range textfiletest.Forms("piped\n") {
		p := &program{stdin: bytes.NewReader(raw), stdout: new(bytes.Buffer)}
		if got, err := p.readToken(""); got != "piped" || err != nil {
			t.Errorf("%s: %q, %v", form, got, err)
		}
	}
}

func TestIgnoredSettingsAreLoggedAtAnyLevel(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lockd.yaml")
	if err := os.WriteFile(path, []byte("log-level: off\nlog-format: json\n---\nname: n2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	// The directory is empty, so the command fails after it has loaded the configuration.
	args := []string{"lockd", "recover", "--apply=no", "--config", path, "--data-dir", t.TempDir()}
	run(t.Context(), args, nil, new(bytes.Buffer), &stderr)
	want := `{"@level":"warn","@message":"` + path + ":3: the settings after"
	if !strings.Contains(stderr.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, &stderr)
	}
}

// settingsFiles returns the text of a configuration in dir and of the files that it names. The certificate
// is valid for a day.
func settingsFiles(t *testing.T, dir string, validFrom time.Time) map[string]string {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{NotBefore: validFrom, NotAfter: validFrom.AddDate(0, 0, 1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	clusterKeys, err := clusterkey.New(rand.Reader)
	must(t, err)
	return map[string]string{
		"node.crt":    string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"node.key":    string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"cluster.key": string(clusterKeys.Text()),
		"lockd.yaml": fmt.Sprintf("data-dir: %s/data\ninsecure: no\nsnapshot-bytes: 64MB\ntls-cert: %[1]s/node.crt\n"+
			"tls-key: %[1]s/node.key\ncluster-key: %[1]s/cluster.key\n", dir),
	}
}

func TestCheckConfigReadsEveryFileInAnyEncoding(t *testing.T) {
	dir := t.TempDir()
	args := append([]string{"check-config", "--config", filepath.Join(dir, "lockd.yaml")}, freePorts(t)...)
	forms := make(map[string]map[string][]byte)
	for name, text := range settingsFiles(t, dir, time.Now()) {
		forms[name] = textfiletest.Forms(text)
	}
	for form := range forms["lockd.yaml"] {
		t.Run(form, func(t *testing.T) {
			for name := range forms {
				must(t, os.WriteFile(filepath.Join(dir, name), forms[name][form], 0o600))
			}
			lockd(t, exitOK, "cluster key:    "+dir+"/cluster.key\n", args...)
		})
	}
}

func TestCheckConfigRefusesWhatANodeOnlyWarnsOf(t *testing.T) {
	for _, c := range []struct {
		more  string
		days  int
		words string
	}{
		{"---\nname: n2\n", 0, `lockd.yaml:7: the settings after this "---" are ignored`},
		{"...\npeer-advertise: 127.0.0.1:7411\n", 0, `lockd.yaml:7: the settings after this "..." are ignored`},
		{"allow-host: \u201clocks.example.com\u201d\n", 0, "lockd.yaml:7: the value of allow-host contains"},
		{"", -2, "expired on"},
		{"", 2, "not valid before"},
	} {
		dir := t.TempDir()
		files := settingsFiles(t, dir, time.Now().AddDate(0, 0, c.days))
		files["lockd.yaml"] += c.more
		for name, text := range files {
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		args := append([]string{"check-config", "--config", filepath.Join(dir, "lockd.yaml")}, freePorts(t)...)
		lockd(t, exitUsage, c.words, args...)
		lockd(t, exitUsage, "cluster key:    "+dir, args...) // the rotation of the key needs this line

		must(t, os.Remove(filepath.Join(dir, "node.key")))
		if c.more != "" {
			lockd(t, exitUsage, c.words, args...) // one mistake hides no other
			lockd(t, exitOK, "lockd.yaml:7: ", append([]string{"set-aside"}, args[1:]...)...)
		}
	}
}

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/internal/textfile/textfiletest"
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

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/service"
	"lockd/internal/clusterkey"
	"lockd/test/testenv"
)

// systemd does not run in a test, so systemctl is a script that notes its arguments.
func TestInitStartsTheInstalledService(t *testing.T) {
	folder := t.TempDir()
	called := filepath.Join(folder, "called")
	t.Setenv("CALLED", called)
	const script = `#!/bin/sh
		echo "$@" >>"$CALLED"
		while read -r verb rest; do [ "$verb" != enable ] || exit 0; done <"$CALLED"
		exit 1`
	if err := testenv.WriteProgram(filepath.Join(folder, "systemctl"), script); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", folder)
	file := filepath.Join(folder, "lockd.yaml")
	settings := []byte("peer-advertise: 10.0.0.1:7411\npeer-listen: 127.0.0.1:0\n" +
		"advertise: http://127.0.0.1:1\nlisten: 127.0.0.1:0")
	if err := os.WriteFile(file, settings, 0o600); err != nil {
		t.Fatal(err)
	}
	owner := "nobody"
	if os.Geteuid() != 0 { // only root can give files away
		self, err := user.Current()
		must(t, err)
		owner = self.Username
	}
	p := &program{
		stdout:       new(bytes.Buffer),
		installation: config.Installation{ConfigFile: file, DataDir: filepath.Join(folder, "data")},
		service:      &service.Service{User: owner, UnitFiles: []string{file}, SystemdDir: folder},
	}
	if err := p.app().Run([]string{"lockd", "init"}); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(called); err != nil || string(got) != "is-active --quiet lockd.service\nenable --now lockd.service\nis-active --quiet lockd.service\n" {
		t.Errorf("systemctl got %q, %v", got, err)
	}
}

func TestJoinAsksForALineThatWorks(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "ADDRESS and TOKEN are needed"},
		{[]string{"a:1", "n2-00000000.cut-off"}, "token"},
		{[]string{"a:1", "b", "c"}, "ADDRESS and TOKEN are needed"},
	} {
		var stderr bytes.Buffer
		args := append([]string{"lockd", "join", "--data-dir", t.TempDir()}, c.args...)
		if code := run(context.Background(), args, nil, new(bytes.Buffer), &stderr); code != exitUsage || !strings.Contains(stderr.String(), c.want) {
			t.Errorf("%v: exit %d: %s", c.args, code, &stderr)
		}
	}
}

func TestJoinDoesNotRepeatATokenThatStandsInPlaceOfTheAddress(t *testing.T) {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	token := keys.Invite("n2-00000002", time.Now().Add(time.Hour))
	for _, given := range [][]string{{token}, {token, "127.0.0.1:1"}, {token, token}} {
		var output bytes.Buffer
		args := append([]string{"lockd", "join", "--data-dir", t.TempDir()}, given...)
		code := run(t.Context(), args, []string{tokenVariable + "=" + token}, &output, &output)
		if text := output.String(); code != exitUsage || !strings.Contains(text, "ADDRESS") || strings.Contains(text, token) {
			t.Errorf("%d arguments: exit %d: %s", len(given), code, text)
		}
	}
	for _, args := range [][]string{{"lockd", token}, {"lockd", "check-config", token}} {
		var output bytes.Buffer
		if code := run(t.Context(), args, nil, &output, &output); code != exitUsage || strings.Contains(output.String(), token) {
			t.Errorf("%d arguments without join: exit %d: %s", len(args), code, &output)
		}
	}
}

func TestJoinReadsItsTokenFromAVariableOrStandardInput(t *testing.T) {
	for want, env := range map[string][]string{"variable": {"LOCKD_JOIN_TOKEN=variable"}, "piped": {"LOCKD_TOKEN_FILE=of-a-client"}} {
		p := &program{env: env, stdin: strings.NewReader("piped"), stdout: new(bytes.Buffer)}
		if got, err := p.readToken(""); got != want || err != nil {
			t.Errorf("%v: %q, %v", env, got, err)
		}
	}
}

func TestAPrintedKeyCanBeRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.key")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	if err := printKey(file); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := clusterkey.ReadFile(path); err != nil {
		t.Error(err)
	}
}

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/internal/clusterkey"
)

func TestInitPrintsTheLinesForTheOthers(t *testing.T) {
	o := newOptions()
	o.name, o.node.DataDir, o.peerAdvertise = "n1", filepath.Join(t.TempDir(), "data"), "10.0.0.1:7411"
	var stdout bytes.Buffer
	p := &program{options: o, stdout: &stdout}
	if err := p.initialize(); err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile(`(?m)^  sudo lockd join 10\.0\.0\.1:7411 (\S+)$`).FindAllStringSubmatch(stdout.String(), -1)
	if len(lines) != 2 {
		t.Fatalf("%q", lines)
	}
	for i, name := range []string{"n2-", "n3-"} {
		if token, err := clusterkey.ParseToken(lines[i][1]); err != nil || !strings.HasPrefix(token.ID, name) {
			t.Errorf("%v, %v", token, err)
		}
	}
	identity, err := datadir.ReadIdentity(o.node.DataDir)
	if err != nil || !identity.Founder || identity.HasLog {
		t.Errorf("%+v, %v", identity, err)
	}
	if err := p.initialize(); err != nil || strings.Count(stdout.String(), identity.Cluster) != 2 {
		t.Errorf("again before the node has run: %v: %s", err, &stdout)
	}
	identity.HasLog = true
	text, _ := json.Marshal(identity)
	if err := os.WriteFile(filepath.Join(o.node.DataDir, "cluster.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := p.initialize(); err == nil || !strings.Contains(err.Error(), identity.Cluster) {
		t.Errorf("a second time: %v", err)
	}
}

// systemd does not run in a test, so systemctl is a script that notes its arguments.
func TestInitStartsTheInstalledService(t *testing.T) {
	folder := t.TempDir()
	called := filepath.Join(folder, "called")
	script := "#!/bin/sh\necho \"$@\" >>" + called + "\ngrep -q enable " + called + "\n"
	if err := os.WriteFile(filepath.Join(folder, "systemctl"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", folder+":"+os.Getenv("PATH"))
	o := installed(t, "peer-advertise: 10.0.0.1:7411")
	o.installation.user, o.installation.units, o.installation.systemd = "nobody", []string{o.installation.config}, folder
	p := &program{stdout: new(bytes.Buffer)}
	app := &cli.App{Flags: o.flags(), Action: func(c *cli.Context) error { return p.enroll(c, o, p.initialize) }}
	if err := app.Run([]string{"lockd"}); err != nil {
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

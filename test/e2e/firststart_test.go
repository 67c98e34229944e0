package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

func TestAStartCreatesAClusterOnlyWhenItIsToldTo(t *testing.T) {
	dir, port := t.TempDir(), real.Ports(t, 2)
	own := []string{
		"--data-dir=" + filepath.Join(dir, "data"), "--socket=" + filepath.Join(dir, "socket"),
		fmt.Sprint("--listen=127.0.0.1:", port), fmt.Sprint("--peer-listen=127.0.0.1:", port+1),
	}
	file, devFile := filepath.Join(t.TempDir(), "lockd.yaml"), filepath.Join(t.TempDir(), "dev.yaml")
	for path, text := range map[string]string{file: "name: n3", devFile: "dev: true"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const empty = "belongs to no cluster"
	for _, c := range []struct {
		env, args []string
		code      int
		words     []string
	}{
		{nil, nil, 1, []string{empty, "member replace NAME", "lockd init", "lockd join", "lockd --dev"}},
		{nil, []string{"--config", file}, 1, []string{empty, "member replace n3"}},
		{nil, []string{"--dev=no"}, 1, []string{empty}},
		{[]string{"LOCKD_DEV=1"}, nil, 1, []string{empty}},
		{nil, []string{"--config", devFile}, 64, []string{`unknown key "dev"`}},
		{nil, []string{"--dev", "--config", file}, 64, []string{"reads no configuration file"}},
		{[]string{"LOCKD_CONFIG=" + file}, []string{"--dev"}, 64, []string{"LOCKD_CONFIG: --dev"}},
		{nil, []string{"--dev", fmt.Sprint("--peer=n2=127.0.0.1:", port)}, 64, []string{"no other members"}},
		{nil, []string{"--dev", "--peer-advertise=n1.invalid:7411"}, 64, []string{"on loopback"}},
		{nil, []string{"--dev", "init"}, 64, []string{`cannot come before "init"`}},
	} {
		said := lockd(t, c.code, c.env, slices.Concat(c.args, own)...)
		for _, words := range c.words {
			if !strings.Contains(said, words) {
				t.Errorf("%v %v does not say %q: %s", c.env, c.args, words, said)
			}
		}
		if entries, _ := os.ReadDir(dir); len(entries) > 0 {
			t.Fatalf("%v %v has written %v", c.env, c.args, entries)
		}
	}
}

func TestAThrowAwayNodeRestartsAndItsDirectoryNeedsNoFlag(t *testing.T) {
	c := real.New(t, binaries, 1, "--initial-cluster=")
	n := c.Nodes[0]
	n.Args = []string{"--dev"}
	c.StartAll()
	k := newCaller(t, c)
	k.acquireKey("k", "holder")
	if out, err := exec.Command(binaries.Lockd(), "restart", "--socket", n.Socket()).CombinedOutput(); err != nil {
		t.Fatalf("restart: %v\n%s", err, out)
	}
	n.Stop()
	// A service with these flags would fail now, and not only after the loss of its disk.
	endsWith(t, n, 64, "on loopback", "", "--dev", "--peer-advertise=n1.invalid:7411")
	n.Args = nil
	c.StartAll()
	if holders := k.key("k").Holders; len(holders) != 1 {
		t.Errorf("the holders are %+v", holders)
	}
}

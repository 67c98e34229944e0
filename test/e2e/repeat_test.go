package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/clusterkey"
	"lockd/test/real"
	"lockd/transport/peer/addressbook"
)

// beside runs a command of lockd with the directory and the ports of n, whose process may be running.
// It checks the exit code and the output, which it returns.
func beside(t *testing.T, n *real.Node, code int, words string, command ...string) string {
	t.Helper()
	_, address, _ := strings.Cut(n.URL, "://")
	flags := []string{"--data-dir=" + n.Dir, "--listen=" + address, "--peer-listen=" + n.PeerAddr}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, binaries.Lockd(), slices.Concat(command[:1], flags, command[1:])...)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), words) {
		t.Fatalf("%s: lockd %s: %v, want %d and %q: %s", n.Name, command, cmd.ProcessState, code, words, out)
	}
	return string(out)
}

// lineOf returns a join line through n that has expired, made with the key in keyFile.
func lineOf(t *testing.T, n *real.Node, keyFile, id string) []string {
	keys, err := clusterkey.ReadFile(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	return []string{"join", n.PeerAddr, keys.Invite(id, time.Now().Add(-time.Hour))}
}

func TestInitAndJoinCanBeRepeated(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.setUp()
	n1, n2, n3 := o.c.Nodes[0], o.c.Nodes[1], o.c.Nodes[2]
	o.await("join says that n2 is a member", func() bool { return n2.Said("This machine is n2") })
	if out := beside(t, n1, 0, "already a member", "init"); strings.Contains(out, "lockd join") {
		t.Errorf("a complete cluster invites: %s", out)
	}
	beside(t, n2, 0, "already a member", o.commands[n2]...)
	beside(t, n2, 0, "line for n3 was not used", o.commands[n3]...)
	beside(t, n2, 0, "already a member", lineOf(t, n1, filepath.Join(n1.Dir, datadir.KeyFile), "n2-00000000")...)
	beside(t, n2, 0, "is running with the address", "join", "--peer-advertise=127.0.0.1:1", n1.PeerAddr, o.commands[n2][2])
	beside(t, n2, 0, "The settings are valid", "check-config")
	beside(t, n2, 1, "nothing was moved", "set-aside")
	otherKey := filepath.Join(t.TempDir(), "other.key")
	real.NewKey(t, otherKey)
	beside(t, n2, 1, "for another cluster", lineOf(t, n1, otherKey, "n2-00000000")...)

	n2.Stop()
	n2.Start() // with the same join line
	o.c.AwaitReady(n2)

	ctl := newTool(t, o.c)
	ctl.run(0, "member", "remove", "n2", "n3", "--socket", n1.Socket())
	o.await("n2 and n3 have ended", func() bool { return !n2.Running() && !n3.Running() })
	beside(t, n2, 1, "no longer a member", o.commands[n2]...)
	beside(t, n2, 0, "Moved", "set-aside")
	line, _ := ctl.run(0, "member", "invite", "n2", "--socket", n1.Socket())
	o.commands[n2] = strings.Fields(line)[2:]
	o.launch(n2)
	o.await("n2 is a member without a vote", func() bool { return n2.Said("only 1 can vote") })
}

func TestAFailedJoinUsesUpNeitherTheLineNorTheName(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	n1, n2, n3 := o.c.Nodes[0], o.c.Nodes[1], o.c.Nodes[2]
	o.commands[n1] = []string{"init"}
	o.launch(n1)
	o.await("n1 founds a cluster", n1.Ready)
	lineForN2 := func() []string {
		out := beside(t, n1, 0, "already a member", "init")
		return strings.Fields(regexp.MustCompile(`join \S+ n2-\S+`).FindString(out))
	}
	line, secondLine := lineForN2(), lineForN2()
	nowhere := fmt.Sprint("127.0.0.1:", real.Ports(t, 1))
	out := beside(t, n2, 1, "n1 cannot reach n2 at "+nowhere, "join", "--peer-advertise="+nowhere, line[1], line[2])
	if _, err := os.Stat(n2.Dir); err == nil || strings.Contains(out, "This machine is") {
		t.Errorf("the failed try has written %s, or claims success: %s", n2.Dir, out)
	}
	beside(t, n2, 64, "the join line is for n2", "join", "--name=n3", line[1], line[2])
	o.commands[n2] = line
	o.launch(n2)
	o.await("n2 has joined", func() bool { return n2.Said("This machine is n2") })
	if !n2.Ready() {
		t.Error("join has reported a member that does not serve")
	}
	beside(t, n3, 1, "n2 is already a member", secondLine...)
}

func TestAJoinThatWasCutShortGoesOnAfterItsLineHasExpired(t *testing.T) {
	t.Parallel()
	const id = "n2-00000002"
	o := newOperator(t)
	n1, n2 := o.c.Nodes[0], o.c.Nodes[1]
	o.commands[n1] = []string{"init"}
	o.launch(n1)
	o.await("n1 founds a cluster", n1.Ready)
	keyFile := filepath.Join(n1.Dir, datadir.KeyFile)
	o.commands[n2] = lineOf(t, n1, keyFile, id)
	beside(t, n2, 1, "lockctl member invite n2", o.commands[n2]...)

	// These are the files that join writes before it starts the node.
	founder, identityErr := datadir.ReadIdentity(n1.Dir)
	keys, keyErr := clusterkey.ReadFile(keyFile)
	if err := errors.Join(identityErr, keyErr, os.Mkdir(n2.Dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	_, err := addressbook.Open(filepath.Join(n2.Dir, datadir.AddressesFile), id, n2.PeerAddr)
	identity := datadir.Identity{ID: id, Cluster: founder.Cluster, Nonce: 7}
	err = errors.Join(err, keys.WriteFile(filepath.Join(n2.Dir, datadir.KeyFile)), identity.Write(n2.Dir))
	if err != nil {
		t.Fatal(err)
	}
	o.launch(n2)
	o.await("n2 has joined", func() bool { return n2.Said("This machine is n2") })
}

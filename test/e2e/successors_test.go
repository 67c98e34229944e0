package e2e

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
	"lockd/test/real"
)

// beginAnew kills n and has it found a new cluster with a command. It empties the directory for init.
func beginAnew(t *testing.T, c *real.Cluster, n *real.Node, command string, args ...string) {
	t.Helper()
	if n.Running() {
		n.Kill()
	}
	if command == "init" {
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
	}
	n.Command, n.Args = command, args
	n.Start()
	c.AwaitReady(n)
}

func TestTokensRiseThroughRestoresAndRecoveriesInAnyOrder(t *testing.T) {
	t.Parallel()
	c, dir := real.Start(t, binaries, 1), t.TempDir()
	n, ctl := c.Nodes[0], newTool(t, c)
	n.Prefix = []string{"env", "TMPDIR=" + filepath.Join(dir, "missing")}
	older, newer := filepath.Join(dir, "older"), filepath.Join(dir, "newer")
	ctl.run(0, "snapshot", "save", older)
	var token, index uint64
	var id string
	for i, args := range [][]string{
		{"init", "--from", older, "--jumps=100"}, {"init", "--from", older}, {"init", "--from", newer},
		{"init", "--from", newer, "--jumps=2"}, {"recover", "--apply"}, {"init", "--from", older},
	} {
		beginAnew(t, c, n, args[0], args[1:]...)
		if ctl.run(0, "thaw", "--now"); i == 0 {
			ctl.run(0, "snapshot", "save", newer)
		}
		next := newCaller(t, c).acquireKey(strings.Repeat("k", i+1), "run").Token
		status, _ := n.Status()
		identity, err := datadir.ReadIdentity(n.Dir)
		if err != nil {
			t.Fatal(err)
		}
		if next <= token || next >= 1<<53 || status.AppliedIndex <= index || i > 0 && !clusterid.Supersedes(identity.Cluster, id) {
			t.Fatalf("%s: token %d, index %d and cluster %s follow %d, %d and %s",
				args, next, status.AppliedIndex, identity.Cluster, token, index, id)
		}
		token, index, id = next, status.AppliedIndex, identity.Cluster
	}
}

// postdate rewrites the backup at path with a time an hour from now.
func postdate(t *testing.T, path string) (postdated string) {
	from, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	info, snapshot, err := backup.Read(from)
	if err != nil {
		t.Fatal(err)
	}
	info.TakenAt = time.Now().Add(time.Hour)
	var content strings.Builder
	err = backup.Write(&content, info, func(to io.Writer) error { _, err := io.Copy(to, snapshot); return err })
	if err != nil || os.WriteFile(path+".later", []byte(content.String()), 0o600) != nil {
		t.Fatal("the backup cannot be written: ", err)
	}
	return path + ".later"
}

func TestAClockBeforeTheBackupIsRefusedUnlessItIsTrusted(t *testing.T) {
	t.Parallel()
	c, file := real.New(t, binaries, 1), postdate(t, filepath.Join(samples[0].unpack(t), "backup"))
	n := c.Nodes[0]
	if endsWith(t, n, 1, "before this data was written", "init", "--from", file); listing(n.Dir) != "" {
		t.Error("the refusal has left files")
	}
	beginAnew(t, c, n, "init", "--from", file, "--trust-clock")
	newTool(t, c).run(0, "thaw", "--now")
	if token := newCaller(t, c).acquireKey("new", "run").Token; token > uint64(time.Now().UnixMicro()) {
		t.Errorf("the token %d comes from the time of the backup", token)
	}
}

func TestAUsedJoinLineStaysUsed(t *testing.T) {
	t.Parallel()
	c, file := real.NewClosed(t, binaries, 3), filepath.Join(t.TempDir(), "backup")
	n1, n2, stranger := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	with := func(n *real.Node, args ...string) []string {
		return append([]string{"--initial-cluster=", "--peer-advertise=" + n.PeerAddr}, args...)
	}
	joinArgs := regexp.MustCompile(`lockd join (\S+ n2-\S+)`)
	var used [][]string
	// All three clusters have the same key. The backup is older than the first use of a line.
	for i, args := range [][]string{{"init"}, {"recover", "--apply"}, {"init", "--from", file}} {
		_ = os.Remove(n1.Log) // there may be none
		beginAnew(t, c, n1, args[0], with(n1, args[1:]...)...)
		if i == 0 {
			c.AddAdmin()
			newTool(t, c).run(0, "snapshot", "save", file, "--credentials", real.Credentials())
		}
		for _, line := range used {
			flags := with(stranger, "--cluster-key=", "--name=n2")
			endsWith(t, stranger, 1, "counts as used", "join", append(flags, line...)...)
			if datadir.Exists(filepath.Join(stranger.Dir, datadir.KeyFile)) {
				t.Fatalf("after %s, a used line has handed out the key", args)
			}
		}
		log, _ := os.ReadFile(n1.Log)
		line := strings.Fields(string(joinArgs.FindSubmatch(log)[1]))
		if err := os.RemoveAll(n2.Dir); err != nil {
			t.Fatal(err)
		}
		n2.Command, n2.Args = "join", with(n2, line...)
		n2.Launch()
		c.AwaitReady(n2)
		n2.Kill()
		used = append(used, line)
	}
}

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/cluster/datadir"
	"lockd/test/real"
)

// wrongSteps tries each command that founds, restores, removes, rotates or restarts: twice, interrupted, on the
// wrong node and on a healthy cluster. A row follows the advice that it gets. Afterwards the cluster must be whole,
// and have a lock that is newer than its backup. Other tests kill init, join and recover at each write.
var wrongSteps = []struct {
	name string
	// isJoined says that the cluster comes from init and join, and not from a list and a key file.
	isJoined, isLong bool
	steps            func(*scene)
}{
	{name: "each command twice on a healthy member", steps: func(s *scene) {
		for range 2 {
			s.lockd(s.n2, 0, "already a member", "init")
			s.lockd(s.n2, 1, "Keep these data", "init", "--from", s.backup)
			s.lockd(s.n2, 1, "needs no recovery. Keep these data", "recover", "--apply")
			s.lockd(s.n2, 1, "nothing was moved", "set-aside")
			s.lockctl(s.n2, 0, "needs no thaw", "thaw")
			s.lockctl(s.n2, 1, "2 voters would remain", "member", "remove", "n3")
			s.lockctl(s.n2, 1, "a member already", "member", "invite", "n3")
		}
	}},
	{name: "founding on a listed node that has lost its disk", steps: func(s *scene) {
		s.loseDisk(s.n3)
		for _, args := range [][]string{
			{"init", "--from", s.backup}, {"init", "--from", s.backup, "--force"}, {"init"}, {"recover", "--apply"},
			{"init", "--cluster-key=" + s.otherKey()},
		} {
			endsWith(s.T, s.n3, 1, "lockctl member replace n3", args[0], args[1:]...)
		}
		s.replace(s.n3)
	}},
	// A starved member could call too late for init.
	{name: "founding on a reinstalled node", isJoined: true, isLong: true, steps: func(s *scene) {
		s.loseDisk(s.n1)
		endsWith(s.T, s.n1, 1, "calls this machine", "init")
		endsWith(s.T, s.n1, 1, "lockctl member replace n1", "init", "--from", s.backup)
		s.replace(s.n1)
	}},
	{name: "a second cluster and its join line", isJoined: true, steps: func(s *scene) {
		s.loseDisk(s.n1)
		beginAnew(s.T, s.c, s.n1, "init", "--force")
		s.awaitWarning(s.n1, "another cluster counts it as a member")
		line := s.lockctl(s.n1, 0, "", "member", "invite", "n2")
		if out := s.lockd(s.n2, 1, "Keep these data", strings.Fields(line)[2:5]...); strings.Contains(out, "set-aside") {
			s.Errorf("the advice would cost the majority: %s", out)
		}
		s.lockctl(s.n1, 0, "backup of another cluster, and is kept", "snapshot", "save", s.backup)
		s.replace(s.n1)
	}},
	{name: "a restore while the others are down", steps: func(s *scene) {
		s.restoreBesideMajority()
		s.lockctl(s.n3, 1, "member replace", "thaw")
		s.replace(s.n3)
	}},
	{name: "a restore that is thawed by force", steps: func(s *scene) {
		s.restoreBesideMajority()
		s.lockctl(s.n3, 0, "", "thaw", "--force")
		for _, n := range []*real.Node{s.n1, s.n2} {
			n.ExitCode()
			endsWith(s.T, n, 1, "lockd recover --jumps 2", "")
		}
		s.loseDisk(s.n3)
		s.loseDisk(s.n2)
		beginAnew(s.T, s.c, s.n1, "recover", "--jumps=2", "--apply")
	}},
	{name: "a recovery while the others are paused", isLong: true, steps: func(s *scene) {
		s.n3.Kill()
		endsWith(s.T, s.n3, 1, "start this node", "recover", "--apply")
		endsWith(s.T, s.n3, 1, "another cluster key", "recover", "--apply", "--cluster-key="+s.otherKey())
		s.n1.Signal(syscall.SIGSTOP)
		s.n2.Signal(syscall.SIGSTOP)
		beginAnew(s.T, s.c, s.n3, "recover", "--apply")
		s.n1.Signal(syscall.SIGCONT)
		s.n2.Signal(syscall.SIGCONT)
		s.awaitWarning(s.n3, "n1 at 127.0.0.1, n2 at")
		s.lockctl(s.n3, 1, "member replace", "thaw")
		s.replace(s.n3)
	}},
	{name: "set-aside and remove for the wrong node", steps: func(s *scene) {
		s.loseDisk(s.n3)
		s.c.AwaitReady(s.n1, s.n2)
		s.lockctl(s.n1, 1, "the cluster would stop", "member", "remove", "n1", "n2")
		s.lockd(s.n2, 1, "Keep these data", "set-aside")
		s.n2.Kill()
		out := s.lockd(s.n2, 0, "are no majority", "set-aside")
		s.lockd(s.n2, 0, "nothing to set aside", "set-aside")
		s.must(exec.Command("sh", "-c", regexp.MustCompile(`sh -c .*`).FindString(out)).Run())
		s.n2.Start()
		s.replace(s.n3)
	}},
	{name: "replace twice for a healthy member", isJoined: true, isLong: true, steps: func(s *scene) {
		s.lockctl(s.n1, 0, "n3 runs and has its data", "member", "replace", "n3")
		line := s.lockctl(s.n1, 0, "", "member", "replace", "n3")
		s.lockd(s.n2, 0, "run it on that machine", strings.Fields(line)[2:5]...)
	}},
	{name: "a key rotation that skips a round", isJoined: true, steps: func(s *scene) {
		file := filepath.Join(s.n1.Dir, datadir.KeyFile)
		s.must(os.Rename(file, file+".old"))
		real.NewKey(s, file)
		s.n1.Signal(syscall.SIGHUP)
		s.awaitWarning(s.n2, "n1 reports: it has not reloaded the cluster key")
		s.must(os.Rename(file+".old", file))
	}},
	{name: "user add, rotate and refresh twice", steps: func(s *scene) {
		file := filepath.Join(s.TempDir(), "ci.lockd")
		s.lockctl(s.n1, 0, "wrote", "user", "add", "ci", "--allow=lock a", "--allow=read *", "--file", file)
		s.lockctl(s.n1, 0, "user already", "user", "add", "ci", "--allow=read *", "--allow=lock /a/", "--file", file)
		s.lockctl(s.n1, 1, "other rules", "user", "add", "ci", "--allow=admin", "--file", file)
		s.lockctl(s.n1, 0, "", "session", "open", "--ttl=1h", "--credentials", file)
		s.lockctl(s.n1, 0, "", "user", "rotate", "ci", "--file=-")
		for range 2 {
			s.lockctl(s.n1, 0, s.n1.URL, "user", "refresh", file)
		}
		s.lockctl(s.n1, 0, "", "list", "--credentials", file)
		s.lockctl(s.n1, 0, "stops working", "user", "rotate", "ci", "--file=-")
		s.lockctl(s.n1, 77, "", "user", "refresh", file)
	}},
	{name: "restart with a broken file, interrupted, and twice", isLong: true, steps: func(s *scene) {
		file := filepath.Join(s.TempDir(), "lockd.yaml")
		s.must(os.WriteFile(file, nil, 0o600))
		beginAnew(s.T, s.c, s.n1, "", "--config="+file)
		s.must(os.WriteFile(file, []byte("audit-log: "+file+".missing/audit"), 0o600))
		s.lockd(s.n1, 64, "check-config fails", "restart", "--config="+file)
		restart := start(s, exec.Command(binaries.Lockd(), "restart", "--socket", s.n1.Socket()))
		for !strings.Contains(restart.awaitLine(s), "the next start would fail") {
			s.Log("restart waits for another reason")
		}
		s.must(restart.cmd.Process.Signal(os.Interrupt))
		restart.end()
		s.must(os.WriteFile(file, nil, 0o600))
		for range 2 {
			s.lockd(s.n1, 0, "has restarted", "restart")
		}
	}},
}

func TestOneWrongStepNeverHarmsAHealthyCluster(t *testing.T) {
	t.Parallel()
	for _, row := range wrongSteps {
		t.Run(row.name, func(t *testing.T) {
			if row.isLong && !real.Long() {
				t.Skip("only in the long form")
			}
			t.Parallel()
			s := newScene(t, row.isJoined)
			row.steps(s)
			s.c.StartAll()
			for _, n := range s.c.Nodes {
				s.lockctl(n, 0, "after-the-backup", "key", "get", "today")
			}
		})
	}
}

// scene is a healthy cluster of three with a backup.
type scene struct {
	*testing.T
	c          *real.Cluster
	n1, n2, n3 *real.Node
	isJoined   bool
	backup     string
}

func newScene(t *testing.T, isJoined bool) *scene {
	s := &scene{T: t, isJoined: isJoined, backup: filepath.Join(t.TempDir(), "backup")}
	if isJoined {
		s.c = real.Found(t, binaries)
	} else {
		s.c = real.Start(t, binaries, 3)
	}
	s.n1, s.n2, s.n3 = s.c.Nodes[0], s.c.Nodes[1], s.c.Nodes[2]
	s.lockctl(s.n1, 0, "", "snapshot", "save", s.backup)
	s.lockctl(s.n1, 0, "", "key", "acquire", "today", "--run-id=after-the-backup")
	s.c.AwaitEqualTables(time.Minute, s.c.Nodes...)
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// lockd is beside, with the socket and the key of n.
func (s *scene) lockd(n *real.Node, code int, words string, args ...string) string {
	s.Helper()
	command := []string{args[0], "--socket=" + n.Socket()}
	if !s.isJoined {
		command = append(command, "--cluster-key="+filepath.Join(filepath.Dir(n.Dir), datadir.KeyFile))
	}
	return beside(s.T, n, code, words, append(command, args[1:]...)...)
}

// lockctl runs lockctl as root on n, checks its exit code and its output, and returns that.
func (s *scene) lockctl(n *real.Node, code int, words string, args ...string) string {
	s.Helper()
	stdout, stderr := newTool(s, s.c).run(code, append(args, "--addr=unix:"+n.Socket(), "--timeout=30s")...)
	if !strings.Contains(stdout+stderr, words) {
		s.Fatalf("lockctl %s does not say %q: %s%s", args, words, stdout, stderr)
	}
	return stdout + stderr
}

func (s *scene) awaitWarning(n *real.Node, words string) {
	s.Helper()
	s.c.Await(time.Minute, "check warns: "+words, func() bool {
		out, err := newTool(s, s.c).command("check", "--addr=unix:"+n.Socket()).Output()
		return err != nil && strings.Contains(string(out), words)
	})
}

func (s *scene) otherKey() string {
	file := filepath.Join(s.TempDir(), "other.key")
	real.NewKey(s, file)
	return file
}

func (s *scene) loseDisk(n *real.Node) {
	if n.Running() {
		n.Kill()
	}
	n.Command, n.Args = "", nil
	s.must(os.RemoveAll(n.Dir))
}

// restoreBesideMajority restores the backup on n3 while n1 and n2 are down, and starts them again.
func (s *scene) restoreBesideMajority() {
	s.n1.Kill()
	s.n2.Kill()
	beginAnew(s.T, s.c, s.n3, "init", "--from", s.backup)
	s.n1.Start()
	s.n2.Start()
	s.c.AwaitReady(s.n1, s.n2)
	s.awaitWarning(s.n3, "another cluster counts it as a member")
	awaitMetrics(s.c, s.n3, "other_cluster_callers [1-9]")
}

// replace follows the advice to replace n, which is not n2.
func (s *scene) replace(n *real.Node) {
	if n.Running() {
		n.Kill()
	}
	endsWith(s.T, n, 0, "", "set-aside")
	s.c.AwaitReady(s.n2)
	line := s.lockctl(s.n2, 0, "", "member", "replace", n.Name)
	if s.isJoined {
		n.Command, n.Args = "join", strings.Fields(line)[3:5]
	}
	n.Start()
}

func TestAStoppedTaskIsAWarningAndAMetric(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "folder")
	s := &scene{T: t, c: real.New(t, binaries, 1, "--audit-log="+audit+"/audit")}
	n := s.c.Nodes[0]
	key := filepath.Join(filepath.Dir(n.Dir), datadir.KeyFile)
	s.must(os.Mkdir(audit, 0o700))
	s.c.StartAll()
	for _, x := range []struct{ task, path, words string }{
		{"audit_log", audit, "its audit log is not written"},
		{"key_reload", key, "has not reloaded the cluster key"},
		{"socket", n.Socket(), "its Unix socket is not served"},
	} {
		warns := func() bool {
			out, err := newTool(t, s.c).command("check").Output()
			return err != nil && strings.Contains(string(out), x.words)
		}
		s.must(os.Rename(x.path, x.path+".away"))
		n.Signal(syscall.SIGHUP)
		s.c.Await(time.Minute, x.words, warns)
		awaitMetrics(s.c, n, `task_failing.task="`+x.task+`". 1`)
		s.must(os.Rename(x.path+".away", x.path))
		s.c.Await(time.Minute, x.task+" works again", func() bool { return !warns() })
	}
}

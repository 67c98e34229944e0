package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster/datadir"
	"lockd/test/real"
)

// These follow the table in internal/othercluster/DESIGN.md: first the mistakes, then the rightful recoveries.

// awaitStoredCall waits until n has stored that another cluster has called.
func (s *scene) awaitStoredCall(n *real.Node) {
	s.Helper()
	file := filepath.Join(n.Dir, datadir.CallersFile)
	s.c.Await(time.Minute, n.Name+" stores the call", func() bool { return datadir.Exists(file) })
}

func (s *scene) wantThawRefused(n *real.Node) {
	s.Helper()
	says(s.T, n, "old cluster may still be running")
	s.lockctl(n, 1, "thaw --force", "thaw")
	s.c.Await(time.Minute, "the node itself refuses", func() bool {
		status, body := post(s.T, s.c, n, "/v1/thaw", api.Thaw{Now: true})
		return status == http.StatusConflict && strings.Contains(string(body), `"thaw_refused"`)
	})
}

// restoreWithNewKey restores the backup on n1, which forgets the cluster key.
func (s *scene) restoreWithNewKey() {
	beginAnew(s.T, s.c, s.n1, "init", "--from", s.backup, "--initial-cluster=", "--cluster-key=")
}

// joinFirst makes the empty node n a member of the cluster of n1.
func (s *scene) joinFirst(n *real.Node) {
	line := strings.Fields(s.lockctl(s.n1, 0, "", "member", "invite", n.Name))
	n.Command, n.Args = "join", []string{"--initial-cluster=", "--cluster-key=", line[3], line[4]}
	n.Start()
}

func clientsAfterWrongRecovery(s *scene) {
	s.recoverBesideMajority(1)
	s.c.AwaitReady(s.n1, s.n2)
	ctl := newTool(s, s.c)
	ctl.env = append(ctl.env, "LOCKD_ADDR="+s.n3.URL+","+s.n1.URL)
	for _, ref := range []string{"a", "b", "c", "d"} {
		ctl.run(0, "run", "--timeout=30s", ref, "--", "true")
		ctl.run(0, "freeze", "--timeout=30s", ref, "--reason=incident")
		s.lockctl(s.n1, 75, "incident", "lock", "acquire", "--persistent", ref, "--run-id=deploy")
	}

	s.awaitStoredCall(s.n3)
	s.n1.Signal(syscall.SIGSTOP)
	s.n2.Signal(syscall.SIGSTOP)
	s.n3.Kill()
	s.n3.Command, s.n3.Args = "", nil
	s.n3.Start()
	s.wantThawRefused(s.n3)
	s.n1.Signal(syscall.SIGCONT)
	s.n2.Signal(syscall.SIGCONT)
	s.replace(s.n3)
}

func restoreWithSpares(s *scene) {
	spares := real.New(s, binaries, 3).Nodes[1:]
	s.n2.Kill()
	s.n3.Kill()
	s.restoreWithNewKey()
	for _, n := range spares {
		s.joinFirst(n)
	}
	s.c.AwaitReady(spares...)
	s.c.Await(time.Minute, "the spares vote", func() bool { return spares[0].Voters() == 3 && spares[1].Voters() == 3 })
	s.n2.Start()
	s.n3.Start()
	s.awaitWarning(s.n1, "another cluster counts it as a member")
	s.lockctl(s.n1, 1, "member replace", "thaw")

	// Only n1 was called.
	s.awaitStoredCall(spares[0])
	s.n1.Kill()
	s.lockctl(spares[0], 1, "member replace", "thaw")

	// A forced thaw cannot stop members with another key, so the warning must outlast it.
	s.n1.Command, s.n1.Args = "", []string{"--initial-cluster=", "--cluster-key="}
	s.n1.Start()
	s.lockctl(s.n1, 0, "grants locks", "thaw", "--force", "--now")
	s.awaitWarning(spares[0], "it is being contacted by a node at")
	for _, n := range spares {
		n.Kill()
	}
	s.replace(s.n1)
}

func TestEmptyNodesJoinTheRecoveryThatTheyAdvise(t *testing.T) {
	short(func(s *scene) {
		s.loseDisk(s.n2)
		s.loseDisk(s.n3)
		for _, n := range []*real.Node{s.n2, s.n3} {
			n.Start()
			says(t, n, "lockd recover")
		}
		beginAnew(t, s.c, s.n1, "recover", "--apply")
		s.c.AwaitReady(s.c.Nodes...)
		s.lockctl(s.n1, 0, "grants locks", "thaw", "--now")
	}).run(t)
}

func TestARightfulThawCanBePreparedAndForcedAfterAMinorityHasCalled(t *testing.T) {
	short(func(s *scene) {
		s.loseDisk(s.n3)
		s.n2.Signal(syscall.SIGSTOP)
		beginAnew(t, s.c, s.n1, "recover", "--apply")
		s.n2.Signal(syscall.SIGCONT)
		s.wantThawRefused(s.n1)
		s.n2.Kill()
		endsWith(t, s.n2, 0, "", "set-aside")
		s.n2.Start()
		s.wantThawRefused(s.n2)
		s.lockctl(s.n1, 0, "after-the-backup", "list")
		s.lockctl(s.n1, 0, "stops no job there", "freeze", "prod", "--reason=incident")
		newTool(t, s.c).run(0, "thaw", "--force", "--now", "--timeout=30s", "--addr="+s.n1.URL)
		s.lockctl(s.n1, 75, "incident", "lock", "acquire", "--persistent", "prod", "--run-id=deploy")
	}).run(t)
}

func TestARefusedThawLeadsToTheOnlyCurrentData(t *testing.T) {
	steps := func(s *scene) {
		s.n2.Kill()
		s.loseDisk(s.n3)
		beginAnew(s.T, s.c, s.n1, "init", "--from", s.backup)
		s.n2.Start()
		s.awaitStoredCall(s.n1)
		s.lockctl(s.n1, 1, "run `lockd recover` on the old member", "thaw")

		s.n1.Kill()
		s.n2.Kill()
		endsWith(s.T, s.n1, 0, "Moved", "set-aside")
		beginAnew(s.T, s.c, s.n2, "recover", "--apply")
		s.n1.Command, s.n1.Args = "", nil
		if s.isJoined {
			s.join(s.n1, s.lockctl(s.n2, 0, "", "member", "invite", "n1"))
			s.join(s.n3, s.lockctl(s.n2, 0, "", "member", "invite", "n3"))
		}
		s.lockctl(s.n2, 0, "grants locks", "thaw", "--now")
	}
	t.Parallel()
	t.Run("same key", short(steps).run)
	t.Run("new key", long(steps).joined().run)
}

// set-aside greets the former members with the old key.
func TestSettingOldDataAsideIsNotACallOfTheOldCluster(t *testing.T) {
	t.Parallel()
	s := newScene(t, false)
	s.n2.Kill()
	s.n3.Kill()
	s.restoreWithNewKey()
	endsWith(t, s.n2, 0, "Moved", "set-aside")
	s.joinFirst(s.n2)
	s.c.AwaitReady(s.n2)
	s.lockctl(s.n1, 0, "grants locks", "thaw", "--now")
}

// The members look for the lost one at its address, and refuse the certificate of its replacement.
func TestReplacingAMemberBeforeTheThawIsNotACallOfTheOldCluster(t *testing.T) {
	short(func(s *scene) {
		s.loseDisk(s.n2)
		s.loseDisk(s.n3)
		beginAnew(t, s.c, s.n1, "recover", "--apply")
		s.c.StartAll()
		s.loseDisk(s.n3)
		s.n3.Start()
		says(t, s.n3, "lockctl member replace n3")
		s.c.Replace(s.n3)
		s.c.StartAll()
		s.lockctl(s.n1, 0, "grants locks", "thaw", "--now")
	}).run(t)
}

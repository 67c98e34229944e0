package e2e

import (
	"path/filepath"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/test/real"
)

// These are the attempts of wrongSteps that found, restore, recover and thaw.

func allOnAMember(s *scene) {
	for range 2 {
		s.lockd(s.n2, 0, "already a member", "init")
		s.lockd(s.n2, 1, "Keep this data", "init", "--from", s.backup)
		s.lockd(s.n2, 1, "needs no recovery. Keep this data", "recover", "--apply")
		s.lockd(s.n2, 1, "nothing was moved", "set-aside")
		s.lockctl(s.n2, 0, "needs no thaw", "thaw")
		s.lockctl(s.n2, 1, "2 voters would remain", "member", "remove", "n3")
		s.lockctl(s.n2, 1, "already a member", "member", "invite", "n3")
	}
}

func foundOnListedNode(s *scene) {
	s.loseDisk(s.n3)
	for _, args := range [][]string{
		{"init", "--from", s.backup}, {"init", "--from", s.backup, "--force"}, {"init"}, {"recover", "--apply"},
		{"init", "--cluster-key=" + s.otherKey()},
	} {
		endsWith(s.T, s.n3, 1, "lockctl member replace n3", args[0], args[1:]...)
	}
	s.replace(s.n3)
}

func foundWhileListedNodesAreDown(s *scene) {
	s.whileOthersAreDown(func() {
		s.loseDisk(s.n3)
		endsWith(s.T, s.n3, 1, "initial-cluster lists other members", "init")
	})
	s.replace(s.n3)
}

// A starved member could call too late for init.
func foundOnReinstalledNode(s *scene) {
	s.loseDisk(s.n1)
	endsWith(s.T, s.n1, 1, "is contacting this machine", "init")
	endsWith(s.T, s.n1, 1, "lockctl member replace n1", "init", "--from", s.backup)
	s.replace(s.n1)
}

func secondCluster(s *scene) {
	s.loseDisk(s.n1)
	beginAnew(s.T, s.c, s.n1, "init", "--force")
	s.awaitWarning(s.n1, "another cluster counts it as a member")
	line := s.lockctl(s.n1, 0, "", "member", "invite", "n2")
	if out := s.lockd(s.n2, 1, "Keep this data", strings.Fields(line)[2:5]...); strings.Contains(out, "set-aside") {
		s.Errorf("the advice would cost the majority: %s", out)
	}
	s.lockctl(s.n1, 0, "backup of another cluster, and is kept", "snapshot", "save", s.backup)
	s.replace(s.n1)
}

func initKilled(s *scene) {
	s.whileOthersAreDown(func() {
		s.loseDisk(s.n3)
		s.killAt(s.n3, "rename", datadir.IdentityFile, "init", "--force")
	})
	endsWith(s.T, s.n3, 1, "'lockctl member replace n3' on a member, and start lockd here", "init")
	s.lockctl(s.n1, 0, "", "member", "replace", "n3")
}

func startTwice(s *scene) {
	s.lockd(s.n2, 1, "in use", "--name=n2")
}

func firstStartKilled(s *scene) {
	s.loseDisk(s.n3)
	s.killAt(s.n3, "open", datadir.StateFile, "")
	s.n3.Start()
	s.c.Await(time.Minute, "n3 gives advice", func() bool { return s.n3.Said("member replace n3") })
	s.lockctl(s.n1, 0, "", "member", "replace", "n3")
}

// startAsAnother gives n3 the name and the address of n1. It reaches that leader only in some runs.
func startAsAnother(s *scene) {
	s.lockctl(s.n1, 0, "", "leader", "transfer", "n1")
	s.n3.Kill()
	asFounder := []string{"--name=n1", "--peer-advertise=" + s.n1.PeerAddr}
	endsWith(s.T, s.n3, 1, "correct --name", "", asFounder...)
	s.loseDisk(s.n3)
	s.n3.Args = asFounder
	s.n3.Start()
	s.c.Await(time.Minute, "n3 gives advice", func() bool {
		return s.n3.Said("--name and --peer-advertise here") || s.n3.Said("n1 is already a member")
	})
	s.replace(s.n3)
}

func restoreWhileDown(s *scene) {
	s.restoreBesideMajority()
	s.lockctl(s.n3, 1, "member replace", "thaw")
	s.replace(s.n3)
}

func restoreTwice(s *scene) {
	s.restoreBesideMajority()
	s.lockd(s.n3, 1, "nothing was changed", "init", "--from", s.backup)
	s.loseDisk(s.n3)
	endsWith(s.T, s.n3, 1, "lockctl member replace n3", "init", "--from", s.backup)
	s.replace(s.n3)
}

func restoreKilled(s *scene) {
	s.whileOthersAreDown(func() {
		s.loseDisk(s.n3)
		s.killAt(s.n3, "open", datadir.StateFile, "init", "--from", s.backup)
	})
	endsWith(s.T, s.n3, 1, "run the same command again", "")
	endsWith(s.T, s.n3, 1, "'lockd set-aside' here", "init", "--from", s.backup)
	s.replace(s.n3)
}

func recoverWhilePaused(s *scene) {
	s.n3.Kill()
	endsWith(s.T, s.n3, 1, "start this node", "recover", "--apply")
	endsWith(s.T, s.n3, 1, "another cluster key", "recover", "--apply", "--cluster-key="+s.otherKey())
	s.recoverBesideMajority(1)
	s.lockctl(s.n3, 1, "member replace", "thaw")
	s.replace(s.n3)
}

func restartAfterWrongRecovery(s *scene) {
	s.recoverBesideMajority(1)
	s.n1.Kill()
	s.n1.Start()
	s.c.AwaitReady(s.n1, s.n2)
	s.n1.Kill()
	s.n2.Kill()
	s.n1.Start()
	s.n2.Start()
	s.c.AwaitReady(s.n1, s.n2)
	s.lockctl(s.n3, 1, "member replace", "thaw")
	s.replace(s.n3)
}

func recoverTwice(s *scene) {
	s.recoverBesideMajority(2)
	s.lockd(s.n3, 1, "needs no recovery", "recover", "--apply")
	s.n3.Kill()
	endsWith(s.T, s.n3, 1, "'lockd set-aside' here", "recover", "--apply")
	s.replace(s.n3)
}

func recoverKilled(s *scene) {
	s.whileOthersAreDown(func() { s.killAt(s.n3, "unlink", datadir.MeetingsFile, "recover", "--apply") })
	endsWith(s.T, s.n3, 1, "run the same command again", "")
	endsWith(s.T, s.n3, 1, "'lockd set-aside' here", "recover", "--apply")
	s.replace(s.n3)
}

// recoverWhileDown picks the member with the oldest data. No node can tell that from a recovery that was needed.
func recoverWhileDown(s *scene) {
	s.n3.Kill()
	s.lockctl(s.n1, 0, "", "key", "acquire", "--persistent", "newest", "--run-id=unknown-to-n3")
	s.n1.Kill()
	s.n2.Kill()
	beginAnew(s.T, s.c, s.n3, "recover", "--apply")
	endsWith(s.T, s.n1, 1, "`lockd recover --jumps 2` on the old member with the newest data", "")
	s.recoverOldCluster()
	s.lockctl(s.n1, 0, "unknown-to-n3", "key", "get", "newest")
}

// recoverEverywhere is a playbook that recovers all members at the same moment, so that none finds another.
func recoverEverywhere(s *scene) {
	for _, n := range s.c.Nodes {
		n.Kill()
	}
	for _, n := range s.c.Nodes {
		beginAnew(s.T, s.c, n, "recover", "--apply")
		n.Kill()
		n.Command, n.Args = "", nil
	}
	for _, n := range s.c.Nodes {
		n.Start()
	}
	s.c.AwaitReady(s.c.Nodes...)
	for _, n := range s.c.Nodes {
		s.lockctl(n, 1, "another cluster runs on a former member", "thaw", "--now")
	}
	for _, n := range s.c.Nodes[1:] {
		s.lockctl(s.n1, 1, n.Name+" at "+n.PeerAddr, "thaw", "--now")
		n.Kill()
		endsWith(s.T, n, 0, "", "set-aside")
		line := s.lockctl(s.n1, 0, "", "member", "invite", n.Name)
		n.Command, n.Args = "join", strings.Fields(line)[3:5]
		n.Start()
		if n == s.n2 { // it has never heard of n3
			s.c.AwaitReady(n)
			s.lockctl(n, 1, "n3 at "+s.n3.PeerAddr, "thaw", "--now")
		}
	}
	s.c.AwaitReady(s.c.Nodes...)
	s.c.Await(time.Minute, "n1 no longer reports n3", func() bool {
		status, err := s.n1.Status()
		return err == nil && len(status.Obstacles) == 0
	})
	s.lockctl(s.n1, 0, "", "thaw", "--now")
}

// recoverOldCluster follows the advice of n1 after it has exited for good.
func (s *scene) recoverOldCluster() {
	s.loseDisk(s.n3)
	s.loseDisk(s.n2)
	beginAnew(s.T, s.c, s.n1, "recover", "--jumps=2", "--apply")
	s.lockctl(s.n1, 0, "", "thaw", "--now")
}

func forcedThaw(s *scene) {
	s.restoreBesideMajority()
	s.lockctl(s.n3, 0, "", "thaw", "--force")
	for _, n := range []*real.Node{s.n1, s.n2} {
		n.ExitCode()
		endsWith(s.T, n, 1, "lockd recover --jumps 2", "")
	}
	s.recoverOldCluster()
}

// thawInterrupted checks that a repeat does not cut the wait for the old sessions short.
func thawInterrupted(s *scene) {
	s.lockctl(s.n1, 0, "", "session", "open", "--ttl=1h")
	s.c.AwaitEqualTables(time.Minute, s.c.Nodes...)
	s.loseDisk(s.n2)
	s.loseDisk(s.n3)
	beginAnew(s.T, s.c, s.n1, "recover", "--apply")
	s.lockctl(s.n1, 2, "restored and not yet thawed", "check")
	s.interrupt(s.n1, "POST /v1/thaw", binaries.Lockctl(), "thaw")
	s.lockctl(s.n1, 0, "thaw --now", "thaw")
	s.lockctl(s.n1, 0, "grants begin when the longest TTL has expired. Only if no job", "status")
	_, said := newTool(s, s.c).run(69, "run", "-n", "--timeout=1s", "--addr="+s.n1.URL, "job", "--", "true")
	if !strings.Contains(said, "longest TTL") || strings.Contains(said, "not yet thawed") {
		s.Errorf("after the thaw, a job is told: %s", said)
	}
	s.lockctl(s.n1, 0, "", "thaw", "--now")
}

func backupInterrupted(s *scene) {
	before := listing(s.backup)
	s.interrupt(s.n1, "GET /v1/snapshot", binaries.Lockctl(), "snapshot", "save", s.backup)
	if files, _ := filepath.Glob(s.backup + "*"); len(files) != 1 || listing(s.backup) != before {
		s.Errorf("the backup has changed, or a part is left: %s", files)
	}
	for range 2 {
		s.lockctl(s.n2, 0, "", "snapshot", "save", s.backup)
		newTool(s, s.c).run(0, "snapshot", "inspect", s.backup)
	}
}

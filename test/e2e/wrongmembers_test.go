package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/test/real"
)

// These are the attempts of wrongSteps that add, remove, replace and restart members.

func wrongMember(s *scene) {
	s.loseDisk(s.n3)
	s.c.AwaitReady(s.n1, s.n2)
	s.lockctl(s.n1, 1, "the cluster would stop", "member", "remove", "n1", "n2")
	s.lockd(s.n2, 1, "Keep this data", "set-aside")
	s.n2.Kill()
	out := s.lockd(s.n2, 0, "are not a majority", "set-aside")
	s.lockd(s.n2, 0, "nothing to set aside", "set-aside")
	s.must(exec.Command("sh", "-c", regexp.MustCompile(`sh -c .*`).FindString(out)).Run())
	s.n2.Start()
	s.replace(s.n3)
}

// setAsideKilled interrupts set-aside on a member that the majority needs.
func setAsideKilled(s *scene) {
	s.loseDisk(s.n3)
	s.n2.Kill()
	s.killAt(s.n2, "rename", datadir.LogFolder, "set-aside")
	endsWith(s.T, s.n2, 1, "was cut short", "")
	out := s.lockd(s.n2, 0, "undo this", "set-aside")
	s.must(exec.Command("sh", "-c", regexp.MustCompile(`sh -c .*`).FindString(out)).Run())
	s.n2.Start()
	s.replace(s.n3)
}

// joinTwice has two lines for the same name, and runs them on two machines.
func joinTwice(s *scene) {
	s.interrupt(s.n1, "POST /v1/members/invite", binaries.Lockctl(), "member", "invite", "n4")
	first := s.lockctl(s.n1, 0, "", "member", "invite", "n4")
	second := s.lockctl(s.n2, 0, "", "member", "invite", "n4")
	machines := real.NewClosed(s, binaries, 2, "--initial-cluster=", "--cluster-key=", "--name=n4").Nodes
	s.join(machines[0], first)
	s.c.AwaitReady(machines[0])
	for _, line := range []string{first, second} {
		s.lockd(machines[0], 0, "already a member", strings.Fields(line)[2:5]...)
		s.lockd(machines[1], 1, "n4", strings.Fields(line)[2:5]...)
	}
	s.lockctl(s.n1, 0, "removed", "member", "remove", "n4")
}

func joinKilled(s *scene) {
	s.loseDisk(s.n3)
	s.interrupt(s.n1, "POST /v1/members/replace", binaries.Lockctl(), "member", "replace", "n3")
	line := s.lockctl(s.n1, 0, "", "member", "replace", "n3")
	s.killAt(s.n3, "open", datadir.StateFile, "join", strings.Fields(line)[3:5]...)
	s.join(s.n3, line)
}

func replaceTwice(s *scene) {
	s.lockctl(s.n1, 0, "n3 is running and has its data", "member", "replace", "n3")
	line := s.lockctl(s.n1, 0, "", "member", "replace", "n3")
	s.lockd(s.n2, 0, "run it on that machine", strings.Fields(line)[2:5]...)
}

// replaceWrongMember names n2 when n3 is lost, and ignores the warning.
func replaceWrongMember(s *scene) {
	s.loseDisk(s.n3)
	s.c.AwaitReady(s.n1, s.n2)
	line := s.lockctl(s.n1, 0, "n2 is running and has its data", "member", "replace", "n2")
	s.n2.Name, s.n3.Name = "n3", "n2"
	s.n2, s.n3 = s.n3, s.n2
	s.join(s.n2, line)
	s.n3.ExitCode()
	s.lockctl(s.n1, 0, "", "key", "acquire", "--persistent", "meanwhile", "--run-id=r")
	s.replace(s.n3)
}

func removeInterrupted(s *scene) {
	s.interrupt(s.n1, "POST /v1/members/remove", binaries.Lockctl(), "member", "remove", "n2", "n3")
	s.n2.ExitCode()
	s.n3.ExitCode()
	s.lockctl(s.n1, 0, "removed", "member", "remove", "n2", "n3")
	s.lockctl(s.n1, 1, "", "member", "remove", "n1")
	for _, n := range []*real.Node{s.n2, s.n3} {
		endsWith(s.T, n, 1, "set-aside", "")
		endsWith(s.T, n, 0, "Moved", "set-aside")
		s.join(n, s.lockctl(s.n1, 0, "", "member", "invite", n.Name))
	}
}

func restartBroken(s *scene) {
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
}

func restartInterrupted(s *scene) {
	s.interrupt(s.n1, "POST /v1/restart", binaries.Lockd(), "restart")
	s.c.Await(time.Minute, "n1 has restarted", func() bool {
		log, _ := os.ReadFile(s.n1.Log)
		return strings.Count(string(log), "lockd: serving:") == 2 && s.n1.Ready()
	})
	s.lockd(s.n1, 0, "has restarted", "restart")
}

func restartNeededNode(s *scene) {
	s.n3.Kill()
	s.lockd(s.n3, 1, "found no running node: start it", "restart")
	restart := start(s, exec.Command(binaries.Lockd(), "restart", "--socket", s.n1.Socket()))
	for !strings.Contains(restart.awaitLine(s), "there would be no majority") {
		s.Log("restart waits for another reason")
	}
	s.n3.Start()
	s.wantSuccess(restart)
}

func restartAllAtOnce(s *scene) {
	job := start(s, newTool(s, s.c).command("run", "--ttl", "15s", "job", "--", "sh", "-c", "echo held; cat"))
	job.awaitLine(s)
	var restarts []*holding
	for _, n := range s.c.Nodes {
		restarts = append(restarts, start(s, exec.Command(binaries.Lockd(), "restart", "--socket", n.Socket())))
	}
	for _, restart := range restarts {
		s.wantSuccess(restart)
	}
	s.wantSuccess(job)
}

func (s *scene) wantSuccess(h *holding) {
	s.Helper()
	if code := h.end(); code != 0 {
		s.Fatalf("%s: exit code %d: %s", h.cmd, code, h.err)
	}
}

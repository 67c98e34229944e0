package jobs

import (
	"fmt"
	"os"
	"os/exec"

	"lockd/test/real"
)

// In a journal, the time of a freeze looks like a job with the name freezeJob.
const (
	freezeJob = "freeze"
	hotfixJob = "hotfix"
)

// freeze stops new work in the scene, with a freeze of its tree and one of its name.
func (s *scene) freeze() {
	s.operate("freeze", fmt.Sprintf("jobs/%d", s.number), "--id", "tree", "--reason", "test")
	s.noteFreeze()
	s.operate("freeze", fmt.Sprintf("jobs/%d/app", s.number), "--id", "name", "--reason", "test")
}

// unfreezeAfterHotfix removes the freezes one by one. The hotfix shows that the first job's lock is gone by then.
func (s *scene) unfreezeAfterHotfix(shape shape) {
	through := fmt.Sprintf("--through jobs/%d --through jobs/%[1]d/app --reason test jobs/%[1]d/app", s.number)
	hotfix := s.start(hotfixJob, brief, fmt.Sprint(longLease, " ", through, " ", shape.line))
	s.awaitWorkers(hotfix, 1)
	real.Await(s.t, patience, "the hotfix exits", hotfix.hasExited)
	s.operate("unfreeze", fmt.Sprintf("jobs/%d", s.number), "--id", "tree")
	real.Pause(s.t.Context(), 10*stepTime)
	s.noteFreeze()
	s.operate("unfreeze", fmt.Sprintf("jobs/%d/app", s.number), "--id", "name")
}

// operate runs lockctl as a random user, and returns its output.
func (s *scene) operate(args ...string) string {
	args = append(args, "--addr", s.cluster.URLs(), "--credentials", pick(s.random, s.users), "--timeout",
		patience.String())
	out, err := exec.Command(binaries.Lockctl(), args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("lockctl %v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (s *scene) noteFreeze() {
	journal, err := os.OpenFile(s.journal, os.O_WRONLY|os.O_APPEND, 0)
	s.check(err)
	defer journal.Close()
	_, err = fmt.Fprintln(journal, freezeJob, 0, "step")
	s.check(err)
}

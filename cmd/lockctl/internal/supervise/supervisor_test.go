package supervise

import (
	"bytes"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

func TestAllQueuedExitsAreHandledInOneStep(t *testing.T) {
	const children = 20
	awaitNoReaper(t)
	s := newSupervisor(newLink(new(bytes.Buffer)))
	for i := range children {
		child := exec.Command("true")
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		if i == children/2 {
			s.tree = newTree(child.Process.Pid, 0)
		}
	}
	reaped, before := make(chan struct{}), uptime()
	go func() {
		defer close(reaped)
		s.reapChildren(s.statuses)
	}()
	awaitClosed(t, reaped, "children are not reaped while the supervisor is busy")
	after := uptime()
	if len(s.statuses) != children {
		t.Errorf("%d of %d exits would wake the supervisor", len(s.statuses), children)
	}
	s.takeStatuses(<-s.statuses, true)
	if s.state != deciding || s.statuses != nil {
		t.Errorf("the state is %q, and the job has no child: %t", s.state, s.statuses == nil)
	}
	if got := s.outcome.EndedAt; got < before || got > after {
		t.Errorf("the command has ended at %v, and was reaped between %v and %v", got, before, after)
	}
}

func TestAJobEndsWithItsLastProcess(t *testing.T) {
	s := newSupervisor(newLink(new(bytes.Buffer)))
	s.tree, s.state = &tree{command: 1}, killing
	const commandExit, lastExit = time.Second, 2 * time.Second
	s.statuses <- childStatus{pid: 2, status: syscall.WaitStatus(syscall.SIGKILL), at: lastExit}
	close(s.statuses)
	s.takeStatuses(childStatus{pid: 1, status: syscall.WaitStatus(syscall.SIGKILL), at: commandExit}, true)
	before := uptime()
	s.handle(nothingLeft)
	if got := s.outcome.EndedAt; adopts && got != lastExit || !adopts && got < before {
		t.Errorf("the job has ended at %v; its last child exited at %v, and it is now %v", got, lastExit, before)
	}
}

package supervise

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"lockd/cmd/lockctl/internal/exit"
)

// SupervisorCommand is the first argument with which this package starts its own program
// again. The program must then call [RunSupervisor] with the other arguments.
const SupervisorCommand = "supervisor"

const (
	// supervisorProgram is the supervisor's argument 0. "pkill -f lockctl" must not match it.
	supervisorProgram = "lockd-supervisor"
	// supervisorName is what ps shows on Linux, where a name has at most 15 bytes.
	supervisorName = "lockd-supervise"
	// daemonParentName replaces it in a supervisor that stays for the daemons of its job.
	daemonParentName = "lockd-daemons"
)

// RunSupervisor is the supervisor process. The arguments are the numbers of its open
// files: the socket to its parent first, then the files that it keeps open until it exits.
//
// If the parent exits without Close, RunSupervisor returns the parent's will, once no process of the job is left. If a
// signal cancels the job before the command starts, the error has that signal's exit code, which the parent reads.
func RunSupervisor(args []string) (will []byte, err error) {
	var files []int
	for _, arg := range args {
		fd, err := strconv.Atoi(arg)
		if err != nil {
			return nil, err
		}
		syscall.CloseOnExec(fd)
		files = append(files, fd)
	}
	if len(files) == 0 {
		return nil, errors.New("only \"lockctl run\" can start it")
	}
	s := newSupervisor(newLink(os.NewFile(uintptr(files[0]), "socket")))
	Survive(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGPIPE)
	s.relay.listen()
	adoptOrphans()
	runtime.LockOSThread() // the command ends with this thread: see commandAttributes
	setName(supervisorName)
	switch ok, err := s.awaitLaunch(); {
	case err != nil:
		return nil, err
	case !ok:
		return s.Will, nil
	}
	if err := s.start(); err != nil {
		errno, _ := errors.AsType[syscall.Errno](err) // else it is 0
		s.parent.send(launched{Errno: errno})
		return nil, nil
	}
	go s.reapChildren(s.statuses)
	go s.receiveOrders(s.orders)
	s.run()
	if s.isDismissed {
		s.stayForDaemons(files[1:])
		return nil, nil
	}
	return s.Will, nil
}

// awaitLaunch reports whether the command may start. CI runners signal one process at a time and wait for its exit,
// so the parent may not hear of a cancellation for seconds.
func (s *supervisor) awaitLaunch() (bool, error) {
	received := make(chan bool, 1)
	go func() { received <- s.receiveLaunch() }()
	for {
		select {
		case ok := <-received:
			err := cancellationBy(s.relay.takeOwn()...)
			return ok && err == nil, err
		case got := <-s.relay.own:
			if err := cancellationBy(got.(syscall.Signal)); err != nil {
				return false, err
			}
		}
	}
}

// cancellationBy returns nil unless one of signals cancels a job that has not started.
func cancellationBy(signals ...syscall.Signal) error {
	if i := slices.IndexFunc(signals, asksToEnd); i >= 0 {
		return exit.Silent(exit.Signal + int(signals[i]))
	}
	return nil
}

// receiveLaunch reads launches until one has time left. On a busy machine this process may take longer
// to start than a lease lasts. It returns false if the parent has exited.
func (s *supervisor) receiveLaunch() bool {
	for {
		next, err := receive[launch](s.parent)
		if err != nil {
			return false
		}
		s.launch = next
		if s.Path == "" {
			continue
		}
		if timeUntil(s.Deadline) > 0 {
			return true
		}
		s.parent.send(launched{Late: true})
	}
}

// start starts the command and the witness, and leaves the caller's process group.
func (s *supervisor) start() error {
	s.terminal, _ = os.Open("/dev/tty")
	attributes := commandAttributes()
	attributes.Setpgid = s.terminal == nil && !HasProc() // nothing else would find all its processes
	publishEnvironment(s.Env)
	pid, err := syscall.ForkExec(s.Path, s.Args, &syscall.ProcAttr{Env: s.Env, Files: []uintptr{0, 1, 2}, Sys: attributes})
	if err != nil {
		return err
	}
	ownGroup := 0
	if attributes.Setpgid {
		ownGroup = pid
	} else {
		s.relay.witness = startWitness()
	}
	if ownGroup != 0 || s.relay.witness != nil { // otherwise this process is the witness
		// In another group of the same session, it would keep the kernel from ignoring Ctrl-Z where no shell is.
		_, _ = syscall.Setsid() // it leads no group
	}
	s.tree = newTree(pid, ownGroup)
	s.tree.witness = s.relay.witness
	s.noteEarlySignals()
	s.parent.send(launched{PID: pid, Group: ownGroup})
	return nil
}

// noteEarlySignals notes the signals that came to the group before the witness was there, and perhaps before
// the command. A second copy harms only a process that handles the signal, and if one does so already, the
// command was there first.
func (s *supervisor) noteEarlySignals() {
	for _, early := range s.relay.takeOwn() {
		if slices.ContainsFunc(s.tree.list(), func(p process) bool { return p.handles(early) }) {
			s.relay.note(early, atWitness)
		} else if asksToEnd(early) { // the parent may not have it
			s.deliver(sighting{signal: early, by: atSupervisor})
		}
	}
}

func (s *supervisor) reapChildren(statuses chan<- childStatus) {
	defer close(statuses)
	reap(func(c childStatus) {
		if c.status.Exited() && c.status.ExitStatus() == 0 {
			s.orphans.add(c.pid) // at once, because a list may already miss the process
		}
		statuses <- c
	})
}

func (s *supervisor) receiveOrders(orders chan<- order) {
	defer close(orders)
	for {
		o, err := receive[order](s.parent)
		if err != nil {
			return
		}
		orders <- o
	}
}

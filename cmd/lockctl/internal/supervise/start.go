package supervise

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"syscall"
)

// SupervisorCommand is the first argument with which this package starts its own program
// again. The program must then call [RunSupervisor] with the other arguments.
const SupervisorCommand = "supervisor"

const (
	// supervisorProgram is the supervisor's argument 0. "pkill -f lockctl" must not match it.
	supervisorProgram = "lockd-supervisor"
	// supervisorName is what ps shows on Linux, where a name has at most 15 bytes.
	supervisorName = "lockd-supervise"
)

// RunSupervisor is the supervisor process. The arguments are the numbers of its open
// files: the socket to its parent first, then the files that it keeps open until it exits.
// It returns when its parent has closed the socket and no process of the job is left.
func RunSupervisor(args []string) error {
	var files []int
	for _, arg := range args {
		fd, err := strconv.Atoi(arg)
		if err != nil {
			return err
		}
		syscall.CloseOnExec(fd)
		files = append(files, fd)
	}
	if len(files) == 0 {
		return errors.New("only \"lockctl run\" can start it")
	}
	s := newSupervisor(newLink(os.NewFile(uintptr(files[0]), "socket")))
	Survive(syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGPIPE)
	s.relay.listen()
	adoptOrphans()
	setName(supervisorName)
	if ok := s.awaitLaunch(); !ok {
		return nil
	}
	if err := s.start(); err != nil {
		errno, _ := errors.AsType[syscall.Errno](err) // else it is 0
		s.parent.send(launched{Errno: errno})
		return nil
	}
	go s.reapChildren(s.statuses)
	go s.receiveOrders(s.orders)
	s.run()
	return nil
}

// awaitLaunch reads launches until one has time left. On a busy machine this process may take longer
// to start than a lease lasts. It returns false if the parent has exited.
func (s *supervisor) awaitLaunch() bool {
	for {
		var err error
		if s.launch, err = receive[launch](s.parent); err != nil {
			return false
		}
		if timeUntil(s.Deadline) > 0 {
			return true
		}
		s.parent.send(launched{Late: true})
	}
}

// start starts the command and the witness, and leaves the caller's process group.
func (s *supervisor) start() error {
	runtime.LockOSThread() // the command ends with this thread: see commandAttributes
	s.terminal, _ = os.Open("/dev/tty")
	attributes := commandAttributes()
	attributes.Setpgid = s.terminal == nil && !hasProc() // nothing else would find all its processes
	publishEnvironment(s.Env)
	s.relay.takeOwn() // the command has missed these, so they are left to the parent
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
	s.noteEarlySignals()
	s.parent.send(launched{PID: pid, Group: ownGroup})
	return nil
}

// noteEarlySignals notes the signals that came to the group before the witness was there, and perhaps before
// the command. A second copy harms only a process that handles the signal, and if one does so already, the
// command was there first.
func (s *supervisor) noteEarlySignals() {
	for _, early := range s.relay.takeOwn() {
		if slices.ContainsFunc(s.processes(), func(p process) bool { return p.handles(early) }) {
			s.relay.note(early, atWitness)
		}
	}
}

func (s *supervisor) reapChildren(statuses chan<- childStatus) {
	defer close(statuses)
	reap(func(c childStatus) { statuses <- c })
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

package supervise

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// MaxSignal is the highest real-time signal of Linux. Other systems have fewer.
const MaxSignal = syscall.Signal(64)

// forwarded lists the signals that the command gets: all that can be caught, except those about this
// process itself, those that stop it, and those that it was started to ignore (nohup), which the command
// ignores, too.
func forwarded() (all []os.Signal) {
	own := []syscall.Signal{
		syscall.SIGCHLD, syscall.SIGURG, syscall.SIGPROF, syscall.SIGPIPE, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU,
	}
	for s := syscall.Signal(1); s <= MaxSignal; s++ {
		if s == syscall.SIGCONT || !slices.Contains(own, s) && !signal.Ignored(s) {
			all = append(all, s)
		}
	}
	return all
}

// Survive makes the signals harmless for this process. Unlike with signal.Ignore, its children do not inherit that.
func Survive(signals ...os.Signal) {
	signal.Notify(make(chan os.Signal, 1), slices.DeleteFunc(signals, signal.Ignored)...)
}

// takeSignals empties a channel of signal.Notify, including the signals that are still on their way to it.
func takeSignals(signals <-chan os.Signal) (taken []syscall.Signal) {
	idle := make(chan os.Signal, 1)
	signal.Notify(idle, syscall.SIGCONT)
	signal.Stop(idle) // this waits until all signals that have arrived are in their channels
	for len(signals) > 0 {
		taken = append(taken, (<-signals).(syscall.Signal))
	}
	return taken
}

func asksToEnd(s syscall.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT || s == syscall.SIGHUP || s == syscall.SIGQUIT
}

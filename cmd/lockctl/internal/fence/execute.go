package fence

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/chans"
)

var errCallerGone = exit.With(exit.Signal+int(syscall.SIGHUP),
	errors.New("the caller of lockctl fence has gone, or no longer reads its output"))

// A Fence guards one name on this machine. The errors of its methods have lockctl's exit code.
type Fence struct {
	Dir, Name string
	// WaitUntil is when waiting for other jobs is given up. Zero is never.
	WaitUntil time.Time
	Out       *render.Printer

	store *store
}

// Execute runs a command with files as its stdin, stdout and stderr, once no job with a lower token is left.
// It stops the command when a higher token comes or the caller goes away.
func (f *Fence) Execute(ctx context.Context, claim Claim, command supervise.Config, files [3]*os.File) error {
	supervise.Survive(syscall.SIGPIPE) // the job must still be stopped when its caller has gone
	caller, ctx, stop := supervise.WatchCaller(ctx, errCallerGone, files[1], files[2])
	defer stop()
	command.Caller = caller

	var err error
	if f.store, err = openStore(f.Dir, f.Name); err != nil {
		return f.explain(err)
	}
	defer f.store.close()
	leave, err := f.enter(ctx,
		job{Claim: claim, Program: filepath.Base(command.Args[0]), PID: os.Getpid(), UID: os.Getuid()})
	if err != nil {
		return f.explain(err)
	}
	defer leave()
	process, err := supervise.Prepare(files, nil)
	if err != nil {
		return err
	}
	defer process.Close()
	if err := f.awaitOlderJobs(process.WhileWaiting(ctx), claim); err != nil {
		return f.explain(err)
	}
	switch err := process.Start(ctx, command); {
	case err == nil:
		return f.watch(claim, process, command)
	case supervise.IsCommandError(err):
		return advice.CannotStart(err)
	default:
		return err
	}
}

// enter raises the token and adds the job, unless its token is too low.
func (f *Fence) enter(ctx context.Context, j job) (leave func(), err error) {
	if err := f.lock(ctx); err != nil {
		return nil, err
	}
	defer f.store.unlock()
	seen, err := f.store.readTokens()
	if err != nil {
		return nil, err
	}
	if highest := seen.highestFor(j.Claim); highest > j.Token {
		return nil, exit.With(exit.Lost, fmt.Errorf("token %d of %s is refused, because this machine has seen token %d: "+
			"another run has had the lock since.\n"+
			"Only if the cluster was recreated, which restarts its tokens at 1, run here: %s",
			j.Token, render.Name(f.Name), highest, f.resetCommand()))
	}
	seen.raise(j.Claim)
	if err := f.store.writeTokens(seen); err != nil {
		return nil, err
	}
	return f.store.addJob(j)
}

// awaitOlderJobs returns nil when no job is left that must not run beside claim.
func (f *Fence) awaitOlderJobs(ctx context.Context, claim Claim) error {
	var sayAt time.Time
	pause := noticeDelay // it grows, so that an early reminder names what has outlived the stop signal
	for {
		others, err := f.jobsAgainst(ctx, claim)
		if err != nil {
			return err
		}
		if higher := f.higherToken(claim); higher != 0 {
			return exit.With(exit.Lost, fmt.Errorf("token %d of %s is refused, because token %d came while it waited",
				claim.Token, render.Name(f.Name), higher))
		}
		if len(others) == 0 {
			return nil
		}
		if time.Now().After(sayAt) {
			sayAt = time.Now().Add(pause)
			pause = min(2*pause, reminderInterval)
			for _, j := range others {
				j.wake()
			}
			f.Out.Say("waiting until this has stopped: %s", describe(others))
		}
		if f.isWaitOver() {
			return f.occupied(others)
		}
		if !chans.Sleep(ctx, pollInterval) {
			return context.Cause(ctx)
		}
	}
}

func (f *Fence) jobsAgainst(ctx context.Context, claim Claim) ([]job, error) {
	if err := f.lock(ctx); err != nil {
		return nil, err
	}
	defer f.store.unlock()
	all, err := f.store.jobs()
	return slices.DeleteFunc(all, func(j job) bool { return !j.excludes(claim) }), err
}

// higherToken returns the token that has replaced that of claim, or 0. If the tokens cannot be read, the job may
// go on: a newer one waits for it in any case.
func (f *Fence) higherToken(claim Claim) uint64 {
	seen, err := f.store.readTokens()
	if err != nil || seen.highestFor(claim) <= claim.Token {
		return 0
	}
	return seen.highestFor(claim)
}

// watch returns when the job is over.
func (f *Fence) watch(claim Claim, process *supervise.Process, command supervise.Config) error {
	program := command.Args[0]
	stopForCaller := func() error {
		<-process.Stop()
		return fmt.Errorf("%s was stopped: %w", program, errCallerGone)
	}
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-process.Done():
			if process.Rest() != "" && command.Caller.Check() != nil { // it may have died of its closed output
				return stopForCaller()
			}
			if !isFence(command.Args) { // the inner fence has named the same processes
				f.sayRest(process)
			}
			if code := process.Outcome().ExitCode(); code != exit.OK {
				return exit.Silent(code)
			}
			return nil
		case <-command.Caller.Gone():
			return stopForCaller()
		case <-ticker.C:
			if higher := f.higherToken(claim); higher != 0 {
				<-process.Stop()
				return exit.With(exit.Lost, fmt.Errorf("%s was stopped, because token %d of %s has replaced its token %d",
					program, higher, render.Name(f.Name), claim.Token))
			}
		}
	}
}

func isFence(args []string) bool {
	return len(args) > 1 && filepath.Base(args[0]) == "lockctl" && args[1] == "fence"
}

// sayRest names the processes that a command has left. After a success, that warns of what a cancellation would do.
func (f *Fence) sayRest(process *supervise.Process) {
	process.SayRestOfFailure()
	if process.Outcome().ExitCode() == exit.OK && process.Rest() != "" {
		f.Out.Say("warning: the command left %s running. A job that is cancelled or loses its lock is stopped with "+
			"its daemons, so start them through a service manager such as systemd", process.Rest())
	}
}

// Reset forgets the tokens of the name, also damaged ones. It refuses while a job runs, which no lower token
// could stop.
func (f *Fence) Reset(ctx context.Context) error {
	var err error
	if f.store, err = openStore(f.Dir, f.Name); err != nil {
		return f.explain(err)
	}
	defer f.store.close()
	if err := f.lock(ctx); err != nil {
		return f.explain(err)
	}
	defer f.store.unlock()
	jobs, err := f.store.jobs()
	if err != nil {
		return f.explain(err)
	}
	if len(jobs) > 0 {
		return f.occupied(jobs)
	}
	switch err := f.store.removeTokens(); {
	case errors.Is(err, fs.ErrNotExist):
		f.Out.Say("%s has no token in %s, so nothing was reset", render.Name(f.Name), f.Dir)
	case err != nil:
		return f.explain(err)
	default:
		f.Out.Say("%s is reset, and accepts any token", render.Name(f.Name))
	}
	return nil
}

// lock takes the store's lock. Another lockctl holds that for a moment, unless it is paused or its disk hangs.
func (f *Fence) lock(ctx context.Context) error {
	began, hasSaid := time.Now(), false
	for {
		if isLocked, err := f.store.tryLock(); isLocked || err != nil {
			return err
		}
		if !hasSaid && time.Since(began) > noticeDelay {
			hasSaid = true
			f.Out.Say("waiting for the process that has locked %s", f.store.lock.Name())
		}
		if hasSaid && f.isWaitOver() {
			return exit.Silent(exit.Occupied)
		}
		if !chans.Sleep(ctx, pollInterval/5) {
			return context.Cause(ctx)
		}
	}
}

func (f *Fence) isWaitOver() bool { return !f.WaitUntil.IsZero() && time.Now().After(f.WaitUntil) }

func (f *Fence) occupied(jobs []job) error {
	return exit.With(exit.Occupied,
		fmt.Errorf("occupied: this still runs under %s: %s", render.Name(f.Name), describe(jobs)))
}

func (f *Fence) resetCommand() string {
	return "lockctl fence --dir " + render.ShellQuote(f.Dir) + " --reset -- " + render.ShellQuote(f.Name)
}

// explain adds what the user needs to an error about the files.
func (f *Fence) explain(err error) error {
	switch {
	case errors.Is(err, errDamaged):
		return fmt.Errorf("%w, so the highest token is unknown. Once no older job can still arrive, run: %s", err,
			f.resetCommand())
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this account cannot use %s: %w. Accounts share a fence if their group can write to the "+
			"directory (mode 2770) and to its files", f.Dir, err)
	case errors.As(err, new(syscall.Errno)):
		return fmt.Errorf("the tokens cannot be kept in %s: %w", f.Dir, err)
	}
	return err
}

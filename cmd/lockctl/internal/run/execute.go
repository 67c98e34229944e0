package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/joblease"
)

// errParentEnded is the cause of a context that --with-parent has cancelled.
var errParentEnded = exit.With(exit.Signal+int(syscall.SIGHUP), errors.New("the process that started lockctl has ended (--with-parent)"))

// execution is one "lockctl run".
type execution struct {
	Host
	*Options
	// waitUntil is the end of --wait; zero without a limit.
	waitUntil time.Time
	status    *statusFile
	warnings  *clientWarnings
	cluster   *client.Client
	guard     *client.Guard
	grantedAt time.Time
	// path is the program that Command[0] names.
	path string
	// connection is that of cluster, and session the last one that it has opened.
	connection lockenv.Cluster
	session    string
	// parent is nil without --with-parent.
	parent *supervise.Caller
	// mustExpire says that the session must not be closed: lockctl has waited long enough, or a failure may not
	// have reached the cluster. Closing would then release a lock that is to be kept, and its expiry keeps it.
	// Or a part of the job cannot be stopped, and closing would tell the cluster that it has (rule 33).
	mustExpire bool
	// isUnreleased says that the release has failed, and that the user knows.
	isUnreleased bool
	// isNested says that the acquire names an outer run.
	isNested bool
	// explaining waits for the message about a loss that CMD outlives.
	explaining sync.WaitGroup
}

// Execute takes the lock, runs CMD and releases the lock. The error has lockctl's exit code, which is
// CMD's if the lock lasted. With Inside, CMD may replace this process, and Execute does not return.
func Execute(ctx context.Context, host Host, o *Options) error {
	supervise.Survive(syscall.SIGPIPE) // the reader of stderr may go away, and the lock must still be released
	x := &execution{Host: host, Options: o, status: newStatusFile(o), warnings: &clientWarnings{out: host.Out}}
	if !o.WaitForever {
		x.waitUntil = time.Now().Add(o.Wait)
	}
	if err := x.status.write(); err != nil {
		return exit.With(exit.Failed, err)
	}
	if o.WithParent {
		var stop func()
		x.parent, ctx, stop = supervise.WatchCaller(ctx, errParentEnded, x.sshOutput())
		defer stop()
	}
	err := x.lockAndRun(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errParentEnded) {
		err = errParentEnded
	}
	code := exit.Code(ctx, err)
	x.status.finish(code, advice.Explain(err))
	if code == exit.OK && err != nil { // only -E 0 gives an error this code
		x.sayWaiting("%s\nThe job was skipped, and exits with 0 because of -E 0. "+
			"To run it, repeat this command when nothing is in the way", advice.Explain(err))
		err = nil
	}
	return errors.Join(err, x.status.write())
}

// sshOutput returns stdout if it leads to sshd, and else nil. "| head" closes a pipe, too.
func (x *execution) sshOutput() *os.File {
	output, _ := x.Out.Stdout.(*os.File)
	if !supervise.LeadsToSSH(output) {
		return nil
	}
	return output
}

func (x *execution) lockAndRun(ctx context.Context) error {
	go x.Env.OuterRuns() // it reads the environments of all processes above, once
	if err := x.findCommand(); err != nil {
		return x.recordFailedStart(ctx, err)
	}
	var err error
	x.cluster, x.connection, err = x.Connect(func(config *client.Config) {
		config.Name = x.program() // others see who works under the lock
		config.TTL = x.TTL
		config.Margin = x.margin()
		config.PlainHTTP = false
		config.Logger = slog.New(x.warnings)
	})
	if err != nil {
		return err
	}
	defer x.closeSession(ctx)
	if err := x.enterOuterLock(ctx); err != nil {
		return err
	}
	file, err := x.lockFile(ctx)
	if err != nil {
		return err
	}
	defer file.Close() // nil is allowed, and nothing was written
	subject := advice.Subject{Kind: x.Kind, Names: x.Names, Tree: x.Want.Scope == api.Tree, Timeout: x.Timeout}
	waitForHints := advice.StartKindHints(ctx, x.cluster, subject, x.sayWaiting)
	// The supervisor starts while the hints make the connection.
	process, err := supervise.Prepare(supervise.Files(x.Stdin, x.Out.Stdout, x.Out.Stderr), file)
	if err == nil {
		defer process.Close()
		x.guard, err = x.acquire(joblease.OnSession(process.WhileWaiting(ctx), func(id string) {
			x.session = id
			process.SetWill(x.will(""))
		}))
	}
	x.grantedAt = time.Now()
	if waitForHints(); err != nil {
		return err
	}
	defer x.AfterRelease(ctx, x.cluster)
	names, tokens := x.grants()
	x.status.granted(names, x.guard.Tokens())
	if x.hasSlots() {
		x.status.Slot, x.status.Slots = new(x.guard.Slot()), x.guard.Slots()
	}
	x.status.PreviousFailure = x.previousFailure()
	advice.SayPrevious(x.Out, strings.Join(names, " or "),
		api.Grant{Previous: x.guard.Previous(), PreviousFailure: x.guard.PreviousFailure()})
	for _, name := range names {
		advice.SayIfNearlyExcluded(x.Out, name, x.guard.LabelsOf(name), x.Where)
	}
	if x.IsHotfix || x.inheritsThrough(ctx) {
		advice.SaySuccessors(ctx, x.cluster, x.Out, names, x.Want.Scope == api.Tree)
	}
	x.detail("run %s holds %s with token %s", x.RunID, strings.Join(names, ", "), render.Joined(tokens, ", "))
	return x.runLocked(ctx, process)
}

// inheritsThrough reports whether the granted run is nested in a hotfix (rule 28).
func (x *execution) inheritsThrough(ctx context.Context) bool {
	return x.isNested && x.Kind == locks.Reference && advice.IsHotfix(ctx, x.cluster, x.RunID)
}

// closeSession also withdraws a request that still waits.
func (x *execution) closeSession(ctx context.Context) {
	if x.mustExpire {
		return
	}
	ctx, cancel := forCleanup(ctx, DefaultTimeout, maxCleanupTime)
	defer cancel()
	if err := x.cluster.Close(ctx); err != nil && !x.isUnreleased {
		x.Out.Say("%v", err)
	}
}

// detail says what only --verbose asks for.
func (x *execution) detail(format string, args ...any) {
	if x.Verbose {
		x.Out.Say(format, args...)
	}
}

// grants returns the names in canonical form, sorted, and their tokens.
func (x *execution) grants() (names []string, tokens []uint64) { return sortedTokens(x.guard.Tokens()) }

func sortedTokens(granted map[string]uint64) (names []string, tokens []uint64) {
	names = slices.Sorted(maps.Keys(granted))
	for _, name := range names {
		tokens = append(tokens, granted[name])
	}
	return names, tokens
}

// runLocked runs the command and releases the lock.
func (x *execution) runLocked(ctx context.Context, process *supervise.Process) error {
	err := process.Start(ctx, x.processConfig())
	if errors.Is(err, supervise.ErrNoTimeLeft) {
		cause := cmp.Or[error](x.guard.Err(), client.ErrLeaseExpired)
		x.status.lost(cause)
		x.sayLoss(x.Command[0]+" was not started, because the lock was already lost", cause, "")
		return exit.Silent(exit.Lost)
	}
	if supervise.IsCommandError(err) {
		return x.releaseAfterFailedStart(ctx, advice.CannotStart(err))
	}
	if err != nil {
		x.abandon(ctx)
		return err
	}
	x.status.PID = process.PID()
	if err := x.status.write(); err != nil {
		x.Out.Say("%v", err)
	}
	why := x.awaitEnd(process)
	survivors := x.stop(process, why)
	process.Dismiss()
	x.explaining.Wait()
	if survivors != "" {
		x.mustExpire = true
		x.status.lost(x.guard.Err())
		x.sayLoss("the lock was lost", x.guard.Err(),
			"lockctl cannot stop these, and they keep running without the lock: "+survivors)
		return exit.Silent(exit.Lost)
	}
	if why == lockLost {
		x.giveUp(ctx)
	}
	outcome := process.Outcome()
	code, margin := outcome.ExitCode(), x.guard.Lease()+outcome.SinceEnd()
	x.status.ended(code)
	x.status.margin(margin)
	switch why {
	case lockLost:
		return x.lost(outcome.Killed)
	case commandOverdue:
		x.release(ctx, x.failure(exit.Lost, "was killed, because lockctl stalled"))
		x.status.lost(errOverdue)
		x.Out.Say("%s was ended by SIGKILL: %v", x.Command[0], errOverdue)
		return exit.Silent(exit.Lost)
	case parentEnded:
		f := x.failure(exit.Code(ctx, errParentEnded), "was ended with lockctl's parent")
		f.cancelled = true
		x.release(ctx, f)
		return errParentEnded
	case maxHoldOver:
		x.status.State = stateMaxHold
		x.Out.Say("%s was stopped because --max-hold %v expired", x.Command[0], x.MaxHold)
		if !x.release(ctx, x.failure(exit.MaxHold, "was ended by --max-hold")) {
			return exit.Silent(exit.Lost)
		}
		return exit.Silent(exit.MaxHold)
	}
	x.detail("%s ended with %d, %s before the end of the lease", x.Command[0], code, render.Span(margin.Milliseconds()))
	return x.releaseAfter(ctx, process)
}

// releaseAfter releases the lock of a CMD that lockctl has not stopped itself, and returns lockctl's exit code.
func (x *execution) releaseAfter(ctx context.Context, process *supervise.Process) error {
	outcome := process.Outcome()
	code := outcome.ExitCode()
	// Without a witness, as on macOS, the supervisor may have finished before it heard of the signal.
	got, wasSignalled := errors.AsType[exit.Interrupted](context.Cause(ctx))
	if wasSignalled && got.Signal != syscall.SIGHUP {
		outcome.Cancelled = true
	}
	// After a HUP, a job that has stopped early cannot be told from one that has reloaded and finished.
	mayBeUnfinished := outcome.Cancelled || wasSignalled
	if code == exit.OK && mayBeUnfinished && x.guard.Err() == nil {
		because := "the job was interrupted by a signal before it exited with 0"
		if !outcome.Cancelled {
			because = "the job got a HUP, and may have stopped early. To ignore HUP, start lockctl with nohup"
		}
		if f := x.keptCancellation(got.Signal); outcome.Cancelled && f != nil {
			x.release(ctx, f)
		} else {
			x.abandon(ctx)
		}
		x.Out.Say("%s", advice.NoSuccess(x.Command[0], because))
		process.SayRest()
		return nil
	}
	f := x.failure(code, fmt.Sprint("exited with ", code))
	if f != nil {
		f.cancelled = outcome.Cancelled
	}
	if !x.release(ctx, f) {
		return exit.Silent(exit.Lost)
	}
	if code != 0 {
		return exit.Silent(code)
	}
	return nil
}

func (x *execution) processConfig() supervise.Config {
	names, tokens := x.grants()
	outerRuns, outerTokens := x.Env.OuterRuns(), []string(nil)
	if len(outerRuns) > 0 { // the search reads the environment of each process above
		outerTokens = x.Env.OuterTokens()
	}
	variables := append(lockenv.Variables(x.guard.Run(), names, tokens),
		lockenv.OuterRuns+"="+strings.Join(append(outerRuns, x.guard.Run()), "\n"),
		lockenv.OuterTokens+"="+strings.Join(append(outerTokens, render.Joined(tokens, "\n")), "\n"),
		lockenv.PreviousFailure+"="+x.previousFailure())
	if x.hasSlots() {
		variables = append(variables, lockenv.SlotVariable(names, x.guard.Slots()))
	}
	var labels []api.Labels
	var held []lockenv.Lock
	for i, name := range names {
		labels = append(labels, x.guard.LabelsOf(name))
		l := lockenv.Lock{Run: x.guard.Run(), Name: name, Token: tokens[i], IsReader: x.Want.Mode == api.Shared}
		if x.Limit > 1 { // an exclusive holder must replace those of all slots
			l.Slot = new(x.guard.Slots()[name])
		}
		held = append(held, l)
	}
	variables = append(variables, x.Env.LocksVariable(held...))
	variables = append(variables, x.Env.LabelVariables(labels, x.Where != nil)...)
	config := supervise.Config{
		Path: x.path, Args: x.Command, Env: x.Env.With(variables), Caller: x.parent,
		Policy: x.Policy, Say: x.Out.Say, Holds: "the lock", Verbose: x.isVerbose(),
		Will: x.will(x.program() + " was stopped, because lockctl was killed"),
	}
	if !x.ContinueWhenLost {
		config.TimeLeft = func() time.Duration { return x.guard.Lease() - joblease.KillMargin(x.TTL) }
	}
	return config
}

// endReason says why "run" stops waiting for CMD.
type endReason int

const (
	commandEnded endReason = iota
	commandOverdue
	lockLost
	maxHoldOver
	parentEnded
)

// awaitEnd returns when the job is over or must stop.
func (x *execution) awaitEnd(process *supervise.Process) endReason {
	var maxHold <-chan time.Time
	if x.MaxHold > 0 {
		maxHold = time.After(time.Until(x.grantedAt.Add(x.MaxHold)))
	}
	lost := x.guard.Context().Done()
	for {
		select {
		case <-process.Done():
			if x.guard.Err() != nil && !x.ContinueWhenLost {
				return lockLost // while lockctl was stopped
			}
			if process.Outcome().Overdue {
				return commandOverdue
			}
			if process.Rest() != "" && x.parent.Check() != nil { // CMD may have died of its closed output
				return parentEnded
			}
			return commandEnded
		case <-maxHold:
			return maxHoldOver
		case <-x.parent.Gone():
			return parentEnded
		case <-lost:
			if !x.ContinueWhenLost {
				return lockLost
			}
			// The explanation asks the cluster, which must not delay --max-hold.
			what := "the lock was lost, but " + x.Command[0] + " continues"
			x.explaining.Go(func() { x.sayLoss(what, x.guard.Err(), "") })
			lost = nil
		}
	}
}

// stop returns when the job is over. Only after a loss of the lock does it give up on processes, and names them.
func (x *execution) stop(process *supervise.Process, why endReason) (survivors string) {
	switch why {
	case commandEnded:
		process.SayRestOfFailure()
		return ""
	case lockLost:
		return process.Abort(x.killAfterLoss())
	}
	select {
	case <-process.Stop():
		return ""
	case <-x.guard.Context().Done():
		return process.Abort(x.killAfterLoss())
	}
}

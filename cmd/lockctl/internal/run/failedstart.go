package run

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/supervise"
)

// A CMD that cannot start is a failure of the job. Nothing has run, so that failure keeps and blocks nothing.

// The failures of such a CMD. They do not name it, because it may be a whole command line with a secret.
const (
	notFound    = "the command was not found"
	notExecuted = "the command could not be executed"
)

// findCommand sets x.path. Its error has the exit code of a CMD that cannot start.
func (x *execution) findCommand() (err error) {
	if x.path, err = exec.LookPath(x.Command[0]); err != nil {
		return advice.NotInPath(err, x.Command)
	}
	if !x.BlocksAfterFailure {
		return nil
	}
	if err := supervise.TryStart(x.path); err != nil { // no release could undo the min-hold of a grant
		return advice.CannotStart(err)
	}
	return nil
}

// failedStart returns the failure for an error of advice.CannotStart, or why the lock must not end with it.
func (x *execution) failedStart(ctx context.Context, cause error) (*failure, error) {
	earlier := x.guard.PreviousFailure()
	switch {
	case x.AnyOf > 0 || x.Where != nil:
		return nil, errors.New("it is not the fault of a name in the pool")
	case earlier != nil && earlier.Failure != notFound && earlier.Failure != notExecuted:
		return nil, errors.New("it would hide an earlier one from the next holder")
	case exit.Code(ctx, cause) == exit.NotFound:
		return &failure{text: notFound}, nil
	}
	return &failure{text: notExecuted}, nil
}

// releaseAfterFailedStart is for a CMD that has failed to start under the lock. It returns cause.
func (x *execution) releaseAfterFailedStart(ctx context.Context, cause error) error {
	f, err := x.failedStart(ctx, cause)
	if err != nil {
		x.abandon(ctx)
		return unrecorded(cause, err)
	}
	x.release(ctx, f)
	return cause
}

func unrecorded(cause, why error) error {
	return fmt.Errorf("%w\nThe history does not show this failure: %s", cause, advice.Explain(why))
}

// recordFailedStart records the error of findCommand if it can, and returns it.
func (x *execution) recordFailedStart(ctx context.Context, cause error) error {
	if err := x.lockAndFail(ctx, cause); err != nil {
		return unrecorded(cause, err)
	}
	return cause
}

// lockAndFail takes the lock if it is free, and releases it as failed. It leaves out the JobOptions, which would block
// the name, raise its build number or supersede a waiting job.
func (x *execution) lockAndFail(ctx context.Context, cause error) (err error) {
	x.cluster, _, err = x.Connect(nil)
	if err != nil {
		return err
	}
	defer x.closeSession(ctx)
	ctx, cancel := x.WithTimeout(ctx, 0)
	defer cancel()
	own, err := x.cluster.RunGet(ctx, x.RunID, client.Most(1))
	if err != nil {
		return err
	}
	if len(own.Holds) > 0 { // the acquire could take them over
		return errors.New("the run already holds a lock, which it keeps")
	}
	options := append(slices.Clone(x.NameOptions), client.NoWait(), client.NestedIn(x.Env.OuterRun(x.RunID)))
	x.guard, err = x.lockNames(ctx, options)
	if errors.Is(err, client.ErrOccupied) {
		return errors.New("the lock is occupied")
	}
	if err != nil {
		return err
	}
	f, err := x.failedStart(ctx, cause)
	if err != nil {
		return err // closing the session leaves no outcome
	}
	return x.guard.Fail(ctx, f.cause())
}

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

// failedStart returns the failure for an error of advice.CannotStart. It does not name CMD, which may be a whole
// command line with a secret.
func failedStart(ctx context.Context, err error) *failure {
	if exit.Code(ctx, err) == exit.NotFound {
		return &failure{text: "the command was not found"}
	}
	return &failure{text: "the command could not be executed"}
}

// recordFailedStart records the error of findCommand if it can, and returns it.
func (x *execution) recordFailedStart(ctx context.Context, cause error) error {
	if err := x.lockAndFail(ctx, failedStart(ctx, cause)); err != nil {
		return fmt.Errorf("%w\nThe history does not show this failure: %s", cause, advice.Explain(err))
	}
	return cause
}

// lockAndFail takes the lock if it is free, and releases it with f. It leaves out the JobOptions, which would block the
// name, raise its build number or supersede a waiting job.
func (x *execution) lockAndFail(ctx context.Context, f *failure) (err error) {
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
	guard, err := x.lockNames(ctx, options)
	if errors.Is(err, client.ErrOccupied) {
		return errors.New("the lock is occupied")
	}
	if err != nil {
		return err
	}
	return guard.Fail(ctx, f.cause())
}

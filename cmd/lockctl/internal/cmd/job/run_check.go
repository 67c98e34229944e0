package job

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
)

// maxMinHold is the cluster's limit for --min-hold.
const maxMinHold = 24 * time.Hour

// expandOnce sets the four options for which --once is short. It refuses a flag that contradicts them.
func (o *runOptions) expandOnce() error {
	if !o.once.IsSet {
		return nil
	}
	once := o.once.Value
	if once == 0 || once > maxMinHold {
		return exit.Usagef("--once %v: choose how long a success counts, up to 24h", once)
	}
	contrary := cmp.Or(
		cmdutil.NameIf(o.Wait.IsSet, "wait"), cmdutil.NameIf(o.Latest, "latest"),
		cmdutil.NameIf(o.Shared, "shared"), cmdutil.NameIf(o.Inside, "inside"),
		imply(&o.nonblock, true, "nonblock"), imply(&o.conflictExitCode, 0, "conflict-exit-code"),
		imply(&o.MinHold, once, "min-hold"), imply(&o.UntilSuccess, true, "until-success"))
	if contrary != "" {
		return exit.Usagef("--once is short for -n -E 0 --min-hold DURATION --until-success: leave out --%s", contrary)
	}
	return nil
}

// imply sets option to value. It returns the name of the flag if that has given another value.
func imply[T comparable](option *cmdutil.Optional[T], value T, flag string) string {
	differs := option.IsSet && option.Value != value
	*option = cmdutil.Optional[T]{Value: value, IsSet: true}
	return cmdutil.NameIf(differs, flag)
}

func (o *runOptions) checkWhatToLock(names, command []string) error {
	isKey := o.Kind == locks.Key
	switch {
	case len(names) == 0 || len(command) == 0:
		return exit.Usagef("name what to lock and what to run: lockctl run REF... -- CMD [ARG...]")
	case isKey && len(names) > 1:
		return exit.Usagef("only one --key at a time")
	case isKey && (o.Shared || o.Tree):
		return exit.Usagef("--shared and --tree are for references, not for a --key")
	case isKey && o.Any.IsSet:
		return exit.Usagef("--any is for references, not for a --key")
	case !o.Inside:
	case o.flock != "" || o.statusFile != "" || o.MinHold.Value > 0 || o.maxHold.Value > 0 || o.withParent:
		return exit.Usagef("--inside cannot be combined with --flock, --status-file, --min-hold, --max-hold " +
			"or --with-parent: add them to the outer lockctl run, or leave out --inside")
	case o.waitAll.Value:
		return exit.Usagef("--inside takes no lock that it could keep: " +
			"add --wait-all to the outer lockctl run, or leave out --inside")
	case o.KeepOnFailure.Value > 0:
		return exit.Usagef("--inside takes no lock that it could keep: " +
			"add --keep-on-failure to the outer lockctl run, or leave out --inside")
	}
	return nil
}

func (o *runOptions) checkJob() error {
	minHold, exitCode := o.MinHold.Value, o.conflictExitCode.Value
	switch {
	case o.keepOn.IsSet && !o.KeepOnFailure.IsSet:
		return exit.Usagef("--keep-on needs --keep-on-failure DURATION")
	case o.keepOn.IsSet && parseExitCodes(o.keepOn.Value) == nil:
		return exit.Usagef("--keep-on %q: write exit codes from 1 to 255, such as 3,4", o.keepOn.Value)
	case o.Shared && o.exclusive:
		return exit.Usagef("choose --exclusive or --shared, not both")
	case o.nonblock.Value && o.Wait.IsSet:
		return exit.Usagef("choose --nonblock or --wait, not both")
	case o.TTL.Value < time.Second:
		return exit.Usagef("--ttl %v: choose at least 1s", o.TTL.Value)
	case o.maxHold.IsSet && o.maxHold.Value == 0:
		return exit.Usagef("--max-hold must be longer than 0")
	case o.UntilSuccess.Value && minHold == 0:
		return exit.Usagef("--until-success needs --min-hold DURATION, the time for which a success blocks the name")
	case o.Shared && minHold > 0:
		return exit.Usagef("--min-hold applies only to exclusive locks: leave out --shared")
	case o.Latest && !o.waitsForever() && o.Wait.Value == 0:
		return exit.Usagef("--latest is for a run that waits: leave out --nonblock, or give --wait a time")
	case o.Latest && exitCode == exit.OK:
		return exit.Usagef("a job that gives up for a newer one has not succeeded: with --latest, leave out -E 0")
	case exitCode < 0 || exitCode > 255:
		return exit.Usagef("-E %d: an exit code is 0 to 255", exitCode)
	case o.onLost != "continue" && o.onLost != "stop":
		return exit.Usagef("--on-lost %q: choose stop or continue", o.onLost)
	}
	return nil
}

// parseExitCodes returns the codes in a list with commas, or nil if one is not the code of a failure.
func parseExitCodes(text string) (codes []int) {
	for word := range strings.SplitSeq(text, ",") {
		code, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || code < 1 || code > 255 {
			return nil
		}
		codes = append(codes, code)
	}
	return codes
}

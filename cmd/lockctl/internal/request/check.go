package request

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// maxWait is the cluster's limit for --wait.
const maxWait = 366 * 24 * time.Hour

// Check returns a usage error if the options contradict each other or the arguments of c, which are the names.
func (a *Acquire) Check(c *cmdutil.Call) error {
	if err := a.check(c.Args, c.Literal); err != nil {
		return fmt.Errorf("%s: %w", c.Name, err)
	}
	return nil
}

func (a *Acquire) check(names []string, isLiteral bool) error {
	isKey := a.Kind == locks.Key
	switch {
	case a.Limit.IsSet && a.Limit.Value == 0: // the cluster would take it for the default
		return exit.Usagef("--limit 0: choose at least 1. To keep all runs out, take the lock yourself")
	case a.Any.IsSet && a.Any.Value == 0:
		return exit.Usagef("--any 0: choose at least 1")
	case a.RunID.IsSet && a.RunID.Value == "":
		return exit.Usagef("--run-id is empty: set its variable, or leave the flag out")
	case a.Limit.IsSet && a.Shared:
		return exit.Usagef("choose --limit or --shared, not both: --shared lets any number of runs in")
	case a.Conditions() != nil && (len(names) > 1 || isKey || a.Tree || a.Extend || a.Inside):
		return exit.Usagef("--where and --select take one reference, and no --key, --tree, --extend or --inside")
	case a.Wait.Value > maxWait:
		return exit.Usagef("--wait %v: choose at most 366d", a.Wait.Value)
	case a.First && a.Reason == "":
		return exit.Usagef("--first needs --reason TEXT, for the waiting jobs")
	}
	if err := a.checkNames(names); err != nil && !isLiteral {
		return err
	}
	return cmp.Or(a.checkBuildNumber(names), cmdutil.CheckHoldFor("for", a.For),
		cmdutil.CheckHoldFor("keep-on-failure", a.KeepOnFailure), a.checkThrough(names), a.checkPool(names))
}

// checkNames refuses names that lock less than they seem to.
func (a *Acquire) checkNames(names []string) error {
	return advice.CheckNames(func(name string) string {
		isFolder := locks.Clean(name) != "" && (strings.HasSuffix(name, "/") || strings.HasSuffix(name, "/."))
		switch {
		case a.Kind == locks.Key, a.Conditions() != nil:
		case isFolder && !a.Tree:
			return "locks nothing below it without --tree"
		case a.Any.IsSet && len(names) == 1 && len(locks.ListWords(name)) > 1 && !strings.Contains(name, "/"):
			return "is one name, not a list"
		}
		return a.Kind.RuleForNew(name)
	}, names...)
}

// checkBuildNumber refuses a --build-number that could not protect refs.
func (a *Acquire) checkBuildNumber(refs []string) error {
	switch text := a.BuildNumber.Value; {
	case !a.BuildNumber.IsSet:
		return nil
	case text == "":
		return exit.Usagef("--build-number is empty: is its variable set?")
	case a.buildNumber() == 0:
		return exit.Usagef("--build-number %q: use a whole number from 1 to %d", text, uint64(api.MaxBuildNumber))
	case len(locks.Distinct(refs)) > 1:
		return exit.Usagef("--build-number is for one reference: lock the others in a nested lockctl run")
	case a.TTL.Value == 0 && a.Session.Value == "":
		return exit.Usagef("--build-number needs --ttl or --session")
	}
	other := cmp.Or(
		cmdutil.NameIf(a.Kind == locks.Key, "key"), cmdutil.NameIf(a.Tree, "tree"), cmdutil.NameIf(a.Shared, "shared"),
		cmdutil.NameIf(a.Limit.IsSet, "limit"), cmdutil.NameIf(a.Any.IsSet, "any"),
		cmdutil.NameIf(a.Where != nil, "where"),
		cmdutil.NameIf(a.Select, "select"), cmdutil.NameIf(a.Inside, "inside"))
	if other != "" {
		return exit.Usagef("--build-number is for one exclusive reference, and cannot be combined with --%s", other)
	}
	return nil
}

// checkThrough refuses a --through that cannot let any of the references pass.
func (a *Acquire) checkThrough(refs []string) error {
	reachesDown := a.Tree || a.Conditions() != nil
	for _, through := range locks.Distinct(a.Through.Value) {
		matters := func(ref string) bool {
			return locks.Covers(through, ref) || reachesDown && locks.Covers(ref, through)
		}
		switch {
		case a.Kind == locks.Key:
			return exit.Usagef("--through is for references: no freeze covers a --key")
		case through == "":
			return exit.Usagef("--through needs the reference that is frozen, such as --through prod")
		case a.Reason == "":
			return exit.Usagef("--through needs --reason TEXT, to tell others why this job must pass")
		case !slices.ContainsFunc(locks.Distinct(refs), matters):
			return exit.Usagef("--through %s: %s is not below it", render.Name(through), render.Name(refs[0]))
		}
	}
	return nil
}

// checkPool refuses an --any that the references can never satisfy. With --any N they are a pool, and
// the cluster grants N of them.
func (a *Acquire) checkPool(refs []string) error {
	if n := len(locks.Distinct(refs)); a.Any.Value > uint(n) && a.Conditions() == nil {
		return exit.Usagef("--any %d: choose at most %d, the number of different references, or add --select to get "+
			"resources below one", a.Any.Value, n)
	}
	return nil
}

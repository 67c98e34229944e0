package lockenv

import (
	"slices"
	"strings"

	"lockd/cmd/lockctl/internal/render"
)

// The variables by which a command or a shell knows its locks. Those that say where
// the cluster is are in package client.
const (
	// Ref has the references, one in each line.
	Ref = "LOCKD_REF"
	// Token has their fencing tokens, in the same order.
	Token = "LOCKD_FENCE"
	Run   = "LOCKD_RUN_ID"
	// Slot has the slots of the innermost lock with a limit, in the order of its names.
	Slot = "LOCKD_SLOT"
	// OuterRuns has the runs of all "lockctl run" around a command, one in each line.
	OuterRuns = "LOCKD_OUTER_RUNS"
	// OuterTokens has the fencing tokens of their locks, one in each line.
	OuterTokens = "LOCKD_OUTER_FENCES"
	Session     = "LOCKD_SESSION"
	// PreviousFailure says how the last holder has failed, or that it expired or was broken. It is empty if not.
	PreviousFailure = "LOCKD_PREVIOUS_FAILURE"
)

// Env is the environment of a process, as NAME=VALUE.
type Env []string

// Get returns "" for a variable that is not set.
func (env Env) Get(name string) string {
	for _, e := range env {
		if value, found := strings.CutPrefix(e, name+"="); found {
			return value
		}
	}
	return ""
}

// Variables returns the variables as NAME=VALUE. Without a session LOCKD_SESSION
// is missing.
func Variables(run, session string, names []string, tokens []uint64) []string {
	variables := []string{
		Ref + "=" + strings.Join(names, "\n"),
		Run + "=" + run,
		Token + "=" + render.Joined(tokens, "\n"),
	}
	if session != "" {
		variables = append(variables, Session+"="+session)
	}
	return variables
}

// SlotVariable returns LOCKD_SLOT as NAME=VALUE. A name that slots lacks has slot 0.
func SlotVariable(names []string, slots map[string]int) string {
	lines := make([]int, len(names))
	for i, name := range names {
		lines[i] = slots[name]
	}
	return Slot + "=" + render.Joined(lines, "\n")
}

// With returns the environment with some variables set anew.
func (env Env) With(variables []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.ContainsFunc(variables, func(v string) bool { return strings.HasPrefix(v, name+"=") })
	})
	return append(env, variables...)
}

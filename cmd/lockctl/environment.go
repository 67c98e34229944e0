package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"

	"lockd/cmd/lockctl/internal/render"
)

// The variables by which a command or a shell knows its locks. Those that say where
// the cluster is are in package client.
const (
	// variableRef has the references, one in each line.
	variableRef = "LOCKD_REF"
	// variableToken has their fencing tokens, in the same order.
	variableToken = "LOCKD_FENCE"
	variableRun   = "LOCKD_RUN_ID"
	// variableSlot has the slots of the innermost lock with a limit, in the order of its names.
	variableSlot = "LOCKD_SLOT"
	// variableOuterRuns has the runs of all "lockctl run" around a command, one in each line.
	variableOuterRuns = "LOCKD_OUTER_RUNS"
	// variableOuterTokens has the fencing tokens of their locks, one in each line.
	variableOuterTokens = "LOCKD_OUTER_FENCES"
	variableSession     = "LOCKD_SESSION"
)

// lockVariables returns the variables as NAME=VALUE. Without a session LOCKD_SESSION
// is missing.
func lockVariables(run, session string, names []string, tokens []uint64) []string {
	variables := []string{
		variableRef + "=" + strings.Join(names, "\n"),
		variableRun + "=" + run,
		variableToken + "=" + render.Joined(tokens, "\n"),
	}
	if session != "" {
		variables = append(variables, variableSession+"="+session)
	}
	return variables
}

// slotVariable returns LOCKD_SLOT as NAME=VALUE. A name that slots lacks has slot 0.
func slotVariable(names []string, slots map[string]int) string {
	lines := make([]int, len(names))
	for i, name := range names {
		lines[i] = slots[name]
	}
	return variableSlot + "=" + render.Joined(lines, "\n")
}

// withVariables returns the environment with some variables set anew.
func withVariables(env, variables []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.ContainsFunc(variables, func(v string) bool { return strings.HasPrefix(v, name+"=") })
	})
	return append(env, variables...)
}

// newRun returns the id of a new run. It says whose it is.
func newRun() string { return userAtHost() + "-" + strings.ToLower(rand.Text()[:8]) }

// userAtHost names the person who runs lockctl.
func userAtHost() string {
	name := fmt.Sprintf("uid%d", os.Getuid())
	if u, err := user.Current(); err == nil && u.Username != "" {
		name = u.Username
	}
	if host, err := os.Hostname(); err == nil && host != "" {
		name += "@" + host
	}
	return name
}

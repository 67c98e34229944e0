package lockenv

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// The variables by which a command knows its locks. Those that say where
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
	// OuterLocks has a Lock for each name of each "lockctl run" and "lockctl fence" around a command.
	OuterLocks = "LOCKD_OUTER_LOCKS"
	// OuterCluster says which cluster has the lock of the innermost "lockctl run". See Env.Cluster.
	OuterCluster = "LOCKD_OUTER_CLUSTER"
	// Label is followed by the key of a label. Those variables are of the innermost lock on resources.
	Label = "LOCKD_LABEL_"
	// PreviousFailure says how an earlier holder has failed, or that it expired or was broken. It is empty if not.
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

// Variables returns Ref, Run and Token as NAME=VALUE.
func Variables(run string, names []string, tokens []uint64) []string {
	return []string{
		Ref + "=" + strings.Join(names, "\n"),
		Run + "=" + run,
		Token + "=" + render.Joined(tokens, "\n"),
	}
}

// SlotVariable returns LOCKD_SLOT as NAME=VALUE. A name that slots lacks has slot 0.
func SlotVariable(names []string, slots map[string]int) string {
	return Slot + "=" + render.JoinFunc(names, "\n", func(name string) string { return strconv.Itoa(slots[name]) })
}

// LabelVariables returns a variable for each label, with a line for each name. If there is one, or the lock selects,
// it empties those of an outer lock: a job must not take the address of one device for that of another.
func (env Env) LabelVariables(labels []api.Labels, selects bool) (variables []string) {
	values := make(map[string][]string)
	for i, ofName := range labels {
		for key, value := range ofName {
			name := Label + strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(key))
			if values[name] == nil {
				values[name] = make([]string, len(labels))
			}
			values[name][i], selects = value, true
		}
	}
	for _, e := range env {
		if name, _, _ := strings.Cut(e, "="); selects && strings.HasPrefix(name, Label) && values[name] == nil {
			values[name] = nil
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		variables = append(variables, name+"="+strings.Join(values[name], "\n"))
	}
	return variables
}

// With returns the environment with some variables set anew.
func (env Env) With(variables []string) []string {
	env = slices.DeleteFunc(slices.Clone(env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.ContainsFunc(variables, func(v string) bool { return strings.HasPrefix(v, name+"=") })
	})
	return append(env, variables...)
}

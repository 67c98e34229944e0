package lockenv

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// A Lock is one name under which a process runs. LOCKD_OUTER_LOCKS has one in each line, as JSON. The other variables
// show only the innermost lock, may carry the slot of an outer one, and are overwritten by "lock acquire --export".
type Lock struct {
	// Run is empty below "lockctl fence".
	Run   string `json:"run,omitzero"`
	Name  string `json:"name"`
	Token uint64 `json:"token"`
	// Slot is nil unless the lock has a limit above 1.
	Slot *int `json:"slot,omitzero"`
	// IsReader says that the lock is shared, without a limit.
	IsReader bool `json:"reader,omitzero"`
	// Holder is zero for an exported lock.
	Holder holder `json:"holder,omitzero"`
}

// LocksVariable returns LOCKD_OUTER_LOCKS as NAME=VALUE, with inner added as locks of this process.
func (env Env) LocksVariable(inner ...Lock) string {
	lines := env.inherited(OuterLocks, "")
	for _, l := range inner {
		l.Holder = thisProcess()
		line, _ := json.Marshal(l) // it has only plain fields
		lines = append(lines, string(line))
	}
	return OuterLocks + "=" + strings.Join(lines, "\n")
}

// EnclosingLocks returns the locks around this process, each name once. It calls connect only for locks that may have
// been released: exported ones, and those whose lockctl has exited. If an exported lock was lost,
// the error has the code exit.Lost.
func (env Env) EnclosingLocks(ctx context.Context, connect func() (*client.Client, error)) ([]Lock, error) {
	var all []Lock
	for _, line := range env.inherited(OuterLocks, "") {
		var l Lock
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			return nil, exit.Usagef("%s is damaged: %w", OuterLocks, err)
		}
		all = append(all, l)
	}
	hasRun := func(run string) bool { return slices.ContainsFunc(all, func(l Lock) bool { return l.Run == run }) }
	for _, run := range slices.DeleteFunc(env.OuterRuns(), hasRun) {
		cluster, err := connect()
		if err != nil {
			return nil, err
		}
		held, err := env.exportedLocks(ctx, cluster, run)
		if err != nil {
			return nil, fmt.Errorf("check the exported lock: %w", err)
		}
		all = append(all, held...)
	}
	if run := env.Get(Run); run != "" && !hasRun(run) {
		return lastOfEachName(withoutReleased(ctx, all, connect)), nil // LOCKD_REF has been released
	}
	innermost, err := env.innermostLocks(all)
	return lastOfEachName(withoutReleased(ctx, append(all, innermost...), connect)), err
}

// exportedLocks returns the locks of the environment that run still holds.
func (env Env) exportedLocks(ctx context.Context, cluster *client.Client, run string) (held []Lock, err error) {
	state, err := cluster.RunGet(ctx, run)
	if err != nil {
		return nil, err
	}
	tokens := env.OuterTokens()
	for _, h := range state.Holds {
		l := Lock{Run: run, Name: h.Key + h.Ref, Token: h.Token, IsReader: h.Mode == api.Shared && h.Slot == nil}
		if h.Slot != nil && h.Limit > 1 {
			l.Slot = new(int(*h.Slot))
		}
		if slices.Contains(tokens, fmt.Sprint(h.Token)) {
			held = append(held, l)
		}
	}
	if run == env.Get(Run) {
		err = env.CheckNotLost(ctx, cluster)
	}
	return held, err
}

// CheckNotLost returns an error with the code exit.Lost if the history shows that a lock in LOCKD_REF was lost.
func (env Env) CheckNotLost(ctx context.Context, cluster *client.Client) error {
	tokens := strings.Split(env.Get(Token), "\n")
	for ref := range strings.SplitSeq(env.Get(Ref), "\n") {
		history, err := cluster.History(ctx, api.Name{Ref: ref})
		if err != nil {
			continue
		}
		for _, e := range history.Endings {
			if e.End != api.WasReleased && e.End != api.WasReplaced && slices.Contains(tokens, fmt.Sprint(e.Token)) {
				return exit.With(exit.Lost, fmt.Errorf("%s is lost: %s", render.Name(ref), render.Taken(e)))
			}
		}
	}
	return nil
}

// innermostLocks reads LOCKD_REF and LOCKD_FENCE. They differ from known if "run --inside" names a part of a tree
// lock, or if another program has set them.
func (env Env) innermostLocks(known []Lock) (found []Lock, err error) {
	if env.Get(Ref) == "" {
		return nil, nil
	}
	names := strings.Split(env.Get(Ref), "\n")
	tokens, slots := strings.Split(env.Get(Token), "\n"), strings.Split(env.Get(Slot), "\n")
	if len(tokens) != len(names) {
		return nil, exit.Usagef("%s and %s must have the same number of lines", Ref, Token)
	}
	for i, name := range names {
		var l Lock
		if l.Token, err = strconv.ParseUint(tokens[i], 10, 64); err != nil {
			return nil, exit.Usagef("%s: %q is not a fencing token", Token, tokens[i])
		}
		if slot, err := strconv.Atoi(slots[min(i, len(slots)-1)]); err == nil {
			l.Slot = &slot
		}
		if at := slices.IndexFunc(known, func(k Lock) bool { return k.Token == l.Token }); at >= 0 {
			l = known[at]
		}
		l.Name = name
		found = append(found, l)
	}
	return found, nil
}

// lastOfEachName drops the earlier tokens of a name, whose fence the later one would stop.
func lastOfEachName(all []Lock) (last []Lock) {
	for _, l := range all {
		last = slices.DeleteFunc(last, func(earlier Lock) bool { return earlier.Name == l.Name })
		last = append(last, l)
	}
	return last
}

package lockenv

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
)

// A Lock is one name under which a process runs. LOCKD_OUTER_LOCKS has one in each line, as JSON. The other variables
// show only the innermost lock, and may carry the slot of an outer one.
type Lock struct {
	// Run is empty below "lockctl fence".
	Run   string `json:"run,omitzero"`
	Name  string `json:"name"`
	Token uint64 `json:"token"`
	// Slot is nil unless the lock has a limit above 1.
	Slot *int `json:"slot,omitzero"`
	// IsReader says that the lock is shared, without a limit.
	IsReader bool   `json:"reader,omitzero"`
	Holder   holder `json:"holder,omitzero"`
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
// been released, because their lockctl has exited.
func (env Env) EnclosingLocks(ctx context.Context, connect func() (*client.Client, error)) ([]Lock, error) {
	var all []Lock
	for _, line := range env.inherited(OuterLocks, "") {
		var l Lock
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			return nil, exit.Usagef("%s is damaged: %w", OuterLocks, err)
		}
		all = append(all, l)
	}
	innermost, err := env.innermostLocks(all)
	return lastOfEachName(withoutReleased(ctx, append(all, innermost...), connect)), err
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

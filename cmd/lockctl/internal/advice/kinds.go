package advice

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A key and a reference with the same name are different locks, and no tree lock covers a key. People who
// mix the two kinds believe that they are protected, so lockctl tells them on stderr.

const (
	// hintTime bounds the reads for the hints of one command.
	hintTime = time.Second
	// maxHinted bounds the names of one command that get a hint. Each costs up to three reads.
	maxHinted = 4
)

// Subject describes the names of a command.
type Subject struct {
	Kind  locks.Kind
	Names []string
	// Tree is --tree, Timeout is --timeout, and Options are those of the command's own reads.
	Tree    bool
	Timeout time.Duration
	Options []client.ReadOption
}

// StartKindHints looks for uses of the other kind of name while the command goes on, and passes them to
// say. A read that fails or is forbidden gives no hint. The caller must call wait.
func StartKindHints(ctx context.Context, cluster *client.Client, s Subject, say func(string, ...any)) (wait func()) {
	ctx, cancel := context.WithTimeout(ctx, min(hintTime, s.Timeout))
	var reading sync.WaitGroup
	reading.Go(func() {
		defer cancel()
		for _, name := range s.Names[:min(len(s.Names), maxHinted)] {
			hint := ""
			if s.Kind == locks.Key {
				hint = keyHint(ctx, cluster, name, s)
			} else {
				hint = referenceHint(ctx, cluster, locks.Clean(name), s)
			}
			if hint != "" {
				say("note: %s", hint)
			}
		}
	})
	return reading.Wait
}

func (s Subject) hintOptions() []client.ReadOption {
	return append(slices.Clip(s.Options), client.Most(1))
}

// MayRead asks before a hint reads name, because the node would log a forbidden read as the user's fault.
func (s Subject) MayRead(ctx context.Context, cluster *client.Client, name api.Name) bool {
	if len(s.Options) > 0 {
		return true // the question needs a leader, and a stale read must not wait for one
	}
	permission, err := cluster.Can(ctx, "", "read", name)
	return err == nil && permission.Allowed
}

// keyHint says if a tree lock covers the name of a key, or if the reference of that name is in use.
func keyHint(ctx context.Context, cluster *client.Client, name string, s Subject) string {
	if !s.MayRead(ctx, cluster, api.Name{Ref: name}) {
		return ""
	}
	state, err := cluster.LockGet(ctx, name, s.hintOptions()...)
	if err != nil {
		return "" // not every key is a valid reference, and a rule is for one kind
	}
	if len(state.Freezes) > 0 {
		return fmt.Sprintf("keys ignore freezes, so the key %s can still be locked although %s",
			render.Name(name), render.Freeze(state.Freezes[0]))
	}
	isHeld := func(h api.NamedHold) bool { return !locks.HasEnded(h.Hold) }
	if i := slices.IndexFunc(state.CoveredBy, isHeld); i >= 0 {
		h := state.CoveredBy[i]
		return fmt.Sprintf("keys ignore tree locks, so the key %s is not covered by the tree %s, which is held by %s",
			render.Name(name), render.Name(h.Ref), render.Hold(h.Hold))
	}
	if state.HolderCount+state.WaiterCount == 0 {
		return ""
	}
	return fmt.Sprintf("the reference %s is in use, and is a different lock from this key. See: %s",
		render.Name(state.Ref), render.Command("why", state.Ref))
}

// referenceHint says if the key with the name of a reference is in use or, for a tree, a key below it.
func referenceHint(ctx context.Context, cluster *client.Client, name string, s Subject) string {
	options := s.hintOptions()
	if s.MayRead(ctx, cluster, api.Name{Key: name}) {
		if state, err := cluster.KeyGet(ctx, name, options...); err == nil && !locks.OfKey(state).Free() {
			return fmt.Sprintf("the key %s is in use, and is a different lock from this reference. See: %s",
				render.Name(name), render.Command("why --key", name))
		}
	}
	if !s.Tree {
		return ""
	}
	below, err := cluster.KeyList(ctx, client.Page{Prefix: name + "/", Limit: 1}, options...)
	if err != nil || len(below.Keys) == 0 {
		return ""
	}
	return fmt.Sprintf("keys ignore tree locks, and the key %s is in use. See: %s",
		render.Name(below.Keys[0].Key), render.Command("key list", name+"/"))
}

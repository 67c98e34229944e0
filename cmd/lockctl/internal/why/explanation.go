package why

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// maxRuns bounds the runs that one explanation looks at.
const maxRuns = 64

// Explanation is the JSON form of "why".
type Explanation struct {
	*locks.Entry `json:"-"`

	// Either Key or Lock is the name as the API answers it.
	Key  *api.KeyState  `json:"key,omitempty"`
	Lock *api.LockState `json:"lock,omitempty"`
	// State is free, held, delayed (by a break, a lock delay or min_hold), frozen, covered (by a tree lock above) or
	// queued (not held, but others wait before you). Until a restored cluster grants locks, its free names are frozen.
	State string `json:"state"`
	// Above lists requests for a whole tree above the reference. New requests below
	// wait behind them.
	Above []TreeRequest `json:"above"`
	// Runs lists the runs in the way, with all that they hold and wait for.
	Runs []*api.RunState `json:"runs"`
	// Pool lists the references of the pools for which the waiting requests wait.
	Pool []*api.LockState `json:"pool,omitempty"`
	// Resources are those at and below the reference. Without any, InUseBelow counts the first references in use
	// below a free one.
	Resources  *api.ResourceList `json:"resources,omitempty"`
	InUseBelow int               `json:"in_use_below,omitzero"`
	// AllFreezes are those on the reference, above it and below it.
	AllFreezes []api.Freeze `json:"freezes,omitempty"`
	// Circle lists runs that wait for each other, if any. The last one is the first again.
	Circle []string `json:"circle,omitempty"`
	// Next lists what you can do.
	Next []advice.Step `json:"next"`

	// endings say how the last holds of the name, and those that block it from above, have ended.
	endings []api.Ending
	// restored is the status of a restored cluster that grants nothing yet, or nil.
	restored *api.Status
}

// TreeRequest is a waiting request for the whole tree at Ref.
type TreeRequest struct {
	Ref   string `json:"ref"`
	User  string `json:"user,omitempty"`
	RunID string `json:"run_id"`
}

// reader reads the cluster for one explanation.
type reader struct {
	cluster *client.Client
	options []client.ReadOption
}

// with returns the options of all reads, followed by more.
func (r reader) with(more ...client.ReadOption) []client.ReadOption {
	return slices.Concat(r.options, more)
}

// Explain reads a name and all that is in its way, each read with options. It returns the errors of
// the client as they are.
func Explain(
	ctx context.Context, cluster *client.Client, k locks.Kind, name string, options ...client.ReadOption,
) (*Explanation, error) {
	r := reader{cluster, options}
	n, err := k.Get(ctx, r.cluster, name, r.with(client.Most(locks.MaxRead))...)
	if err != nil {
		return nil, err
	}
	e := &Explanation{Entry: n, Above: []TreeRequest{}, Runs: []*api.RunState{}}
	switch answer := n.Answer.(type) {
	case *api.KeyState:
		e.Key = answer
	case *api.LockState:
		e.Lock = answer
		for _, w := range answer.WaitingAbove {
			if !w.Parked && !w.SameRun && len(w.FrozenBy) == 0 {
				e.Above = append(e.Above, TreeRequest{Ref: w.Ref, User: w.User, RunID: w.RunID})
			}
		}
	}
	switch {
	case slices.ContainsFunc(n.Holders, func(h api.Hold) bool { return !locks.HasEnded(h) }):
		e.State = "held"
	case len(n.Holders) > 0:
		e.State = "delayed"
	case len(n.Freezes) > 0:
		e.State = "frozen"
	case len(n.CoveredBy) > 0:
		e.State = "covered"
	case len(e.Above) > 0, slices.ContainsFunc(n.Waiters, isInTheWay):
		e.State = "queued"
	default:
		e.State = "free"
	}
	if k == locks.Reference {
		err = cmp.Or(e.findBelow(ctx, r), e.findFreezes(ctx, r))
	}
	if err := cmp.Or(err, e.findRuns(ctx, r), e.findPool(ctx, r)); err != nil {
		return nil, err
	}
	e.findEndings(ctx, r)
	e.Circle = findCircle(e.Runs)
	e.restored = advice.Restored(ctx, r.cluster)
	if e.restored != nil && e.State == "free" {
		e.State = "frozen"
	}
	e.Next = e.Steps()
	if e.State == "free" {
		return e, e.hintOtherKind(ctx, r)
	}
	return e, nil
}

// RestoreNote says why a restored cluster grants nothing yet. It is empty for any other cluster.
func (e *Explanation) RestoreNote() string { return advice.RestoreNote(e.restored) }

// isBlockedOnlyByRestore reports whether the name would be free in a thawed cluster.
func (e *Explanation) isBlockedOnlyByRestore() bool {
	return e.State == "frozen" && len(e.Freezes) == 0
}

// isInTheWay reports whether a request keeps later ones from a name that is not frozen.
func isInTheWay(w api.Wait) bool {
	isFrozen := len(w.FrozenBy) > 0 && w.Any == 0
	return !w.Parked && !w.SameRun && !isFrozen && w.Where == nil
}

// findRuns reads the runs that a new request would wait for, the runs that they wait
// for, and so on.
func (e *Explanation) findRuns(ctx context.Context, r reader) error {
	var queue []runKey
	for _, h := range e.CoveringHolds() {
		queue = append(queue, runKey{h.User, h.RunID})
	}
	for _, w := range e.Waiters {
		if w.Where == nil { // the others want what is below the name
			queue = append(queue, runKey{w.User, w.RunID})
		}
	}
	for _, t := range e.Above {
		queue = append(queue, runKey{t.User, t.RunID})
	}
	for ; len(queue) > 0 && len(e.Runs) < maxRuns; queue = queue[1:] {
		if queue[0].id == "" || e.run(queue[0]) != nil {
			continue
		}
		options := r.with(client.Most(locks.MaxRead), client.OfUser(queue[0].user))
		run, err := r.cluster.RunGet(ctx, queue[0].id, options...)
		if errors.Is(err, client.ErrUserNotFound) {
			continue // the hold has outlived its user
		}
		if err != nil {
			return err
		}
		e.Runs = append(e.Runs, run)
		if run.Request != nil {
			queue = append(queue, blockingRuns(run.Request.Blockers)...)
		}
	}
	return nil
}

func (e *Explanation) run(id runKey) *api.RunState { return findRun(e.Runs, id) }

func findRun(runs []*api.RunState, id runKey) *api.RunState {
	for _, r := range runs {
		if (runKey{r.User, r.RunID}) == id {
			return r
		}
	}
	return nil
}

// findCircle finds runs that wait for each other. The cluster refuses a request that
// would deadlock, except when it is about a slot of a name with a limit, or about a pool.
func findCircle(runs []*api.RunState) (ids []string) {
	for _, run := range findPath(runs) {
		ids = append(ids, run.id)
	}
	return ids
}

// findPath returns a path along the blockers from one of runs back to itself, or nil.
func findPath(runs []*api.RunState) []runKey {
	var visit func(path []runKey, visited map[runKey]bool) []runKey
	visit = func(path []runKey, visited map[runKey]bool) []runKey {
		run := findRun(runs, path[len(path)-1])
		if run == nil || run.Request == nil {
			return nil
		}
		for _, next := range blockingRuns(run.Request.Blockers) {
			if next == path[0] {
				return append(path, next)
			}
			if !visited[next] {
				visited[next] = true
				if found := visit(append(slices.Clone(path), next), visited); found != nil {
					return found
				}
			}
		}
		return nil
	}
	for _, r := range runs {
		if found := visit([]runKey{{r.User, r.RunID}}, make(map[runKey]bool)); found != nil {
			return found
		}
	}
	return nil
}

// hintOtherKind helps somebody who confuses keys and references.
func (e *Explanation) hintOtherKind(ctx context.Context, r reader) error {
	other := locks.Key
	if e.Kind == locks.Key {
		other = locks.Reference
	}
	if !(advice.Subject{Options: r.options}).MayRead(ctx, r.cluster, other.Name(e.Name)) {
		return nil
	}
	n, err := other.Get(ctx, r.cluster, e.Name, r.options...)
	if errors.Is(err, client.ErrInvalidRequest) || errors.Is(err, client.ErrForbidden) {
		return nil // not every key is a valid reference, and a rule is for one kind
	}
	if err == nil && !n.Free() {
		effect := "the " + string(other) + " of that name is in use"
		e.Next = append(e.Next, step(render.Command("why "+other.Flag(), n.Name), effect))
	}
	return err
}

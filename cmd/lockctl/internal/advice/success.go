package advice

import (
	"context"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// MaxOutcomeCheck is how long a release may wait for the reads that only explain its outcome.
const MaxOutcomeCheck = 2 * time.Second

// NoSuccess explains an exit code of 0 that "check --overdue" and --until-success do not count (rule 29).
func NoSuccess(what, because string) string {
	return "no success is recorded for " + what + ", because " + because
}

// A Release is one that is meant to report a success, or with IsFailure a failure.
type Release struct {
	Kind  locks.Kind
	Names []string
	Run   string
	// NamesSession says that the release is sent in the session of the holds.
	NamesSession bool
	IsFailure    bool
}

// Notes returns a note for each name whose outcome will not count. Call it before the release. It leaves out
// what it cannot read.
func (r Release) Notes(ctx context.Context, cluster *client.Client) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, MaxOutcomeCheck)
	defer cancel()
	state, err := cluster.RunGet(ctx, r.Run, client.Most(locks.MaxRead))
	if err != nil {
		return nil
	}
	for _, h := range r.Among(state.Holds) {
		name := h.Key + h.Ref
		switch because := r.obstacle(ctx, cluster, h); {
		case because == "":
		case r.IsFailure:
			notes = append(notes, "the failure of "+render.Name(name)+" is only noted in the history, because "+because)
		default:
			notes = append(notes, NoSuccess(render.Name(name), because))
		}
	}
	return notes
}

// Among returns those of the run's holds that the release names.
func (r Release) Among(holds []api.NamedHold) []api.NamedHold {
	names := r.Names
	if r.Kind == locks.Reference {
		names = locks.Distinct(names)
	}
	return slices.DeleteFunc(slices.Clone(holds), func(h api.NamedHold) bool {
		kind, name := locks.Split(api.Name{Key: h.Key, Ref: h.Ref})
		return kind != r.Kind || !slices.Contains(names, name)
	})
}

// PlainNotes is Notes for a release of holds that reports no outcome of its own. failure is what lockctl records for
// it, or "".
func (r Release) PlainNotes(ctx context.Context, cluster *client.Client, holds []api.NamedHold, failure string,
) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, MaxOutcomeCheck)
	defer cancel()
	const because = "the release has no --success"
	for _, h := range holds {
		name, isReader := render.Name(h.Key+h.Ref), h.Mode == api.Shared && h.Limit == 0
		switch {
		case failure != "":
			notes = append(notes, "a failure is recorded for "+name+", because "+because)
		case h.Kept, isReader, !expectsSuccess(ctx, cluster, h.Ref):
		case h.Session == "":
			notes = append(notes, NoSuccess(name, notAJob))
		default:
			notes = append(notes, NoSuccess(name, because))
		}
	}
	return notes
}

const notAJob = "a lock without --ttl is not a job"

// obstacle returns why the release of h does not count, or "". A persistent hold is only worth a note where a
// success is expected, and a reader never.
func (r Release) obstacle(ctx context.Context, cluster *client.Client, h api.NamedHold) string {
	isReader, isJob := h.Mode == api.Shared && h.Limit == 0, h.Session != ""
	switch {
	case h.Kept, isReader, !isJob && !expectsSuccess(ctx, cluster, h.Ref):
		return ""
	case !isJob:
		return notAJob
	case h.Through != "" && hasKeptFailure(ctx, cluster, h.Ref):
		return "this job ran with --through, and the earlier failure is still kept"
	case !r.NamesSession && !r.IsFailure && isSharedSession(ctx, cluster, h.Session):
		return "it was released from outside its session"
	}
	return ""
}

func expectsSuccess(ctx context.Context, cluster *client.Client, ref string) bool {
	if ref == "" {
		return false
	}
	list, err := cluster.ResourceList(ctx, ref, nil, client.Most(1))
	expects := func(r api.Resource) bool { return r.Ref == ref && r.Expect != 0 }
	return err == nil && slices.ContainsFunc(list.Resources, expects)
}

func hasKeptFailure(ctx context.Context, cluster *client.Client, ref string) bool {
	state, err := cluster.LockGet(ctx, ref, client.Most(locks.MaxRead))
	return err == nil && slices.ContainsFunc(state.Holders, func(h api.Hold) bool { return h.Kept && h.Failure != "" })
}

func isSharedSession(ctx context.Context, cluster *client.Client, id string) bool {
	session, err := cluster.SessionGet(ctx, id)
	return err == nil && !session.Private
}

package advice

import (
	"context"
	"errors"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// What a run holds in a session belongs to the process that has that session (rule 32). lockctl never names the
// session or the token for its user, because the clean-up of a refused duplicate would then release the lock.

// SameRunRemedy is the last line of a message to a duplicate.
const SameRunRemedy = "if that process has died, its lock expires with its lease. Different jobs need different run ids"

const (
	sameRunCause   = "the same run is at work elsewhere"
	addSessionHint = "\n  If that session is your script's, add --session with its id"
)

// heldElsewhere explains why run, which holds or waits for n in another session, could not release it.
func heldElsewhere(n *locks.Entry, run string) string {
	i := slices.IndexFunc(n.Holders, func(h api.Hold) bool { return h.RunID == run })
	if i < 0 {
		return sameRunCause + ", in another session" + addSessionHint
	}
	h := n.Holders[i]
	return sameRunCause + ": " + render.Conflict("it", []api.Hold{h}) + addSessionHint +
		"\n  Only if its job has exited, this releases it at once: " + ReleaseCommand(n, h)
}

func isSameRun(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Problem.SameRun
}

// KeyHeldElsewhere explains the error of a release of key if run is at work elsewhere, and returns other errors as
// they are.
func KeyHeldElsewhere(ctx context.Context, cluster *client.Client, key, run string, err error) error {
	if !isSameRun(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	n, failed := locks.Key.Get(ctx, cluster, key, client.Most(locks.MaxRead))
	if failed != nil {
		return err
	}
	return PartlyReleased(err, []string{render.Name(key) + " was not released: " + heldElsewhere(n, run)}, nil)
}

// RunElsewhere is KeyHeldElsewhere for the release of a whole run.
func RunElsewhere(ctx context.Context, cluster *client.Client, run string, err error) error {
	if !isSameRun(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	state, failed := cluster.RunGet(ctx, run, client.Most(locks.MaxRead))
	if failed != nil {
		return err
	}
	text := "nothing was released: " + sameRunCause + addSessionHint
	var sessions []string
	add := func(id string, c api.Client) {
		if id == "" || slices.Contains(sessions, id) || len(sessions) == maxRemedies {
			return
		}
		sessions = append(sessions, id)
		who := render.Client(c)
		if who == "" {
			who = "its process"
		}
		text += "\n  Only if " + who + " has exited, this releases its locks at once: " + render.CommandForID("session close", id)
	}
	for _, h := range state.Holds {
		add(h.Session, h.Client)
	}
	if r := state.Request; r != nil {
		add(r.Session, r.Client)
	}
	return PartlyReleased(err, []string{text}, nil)
}

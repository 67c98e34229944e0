package run

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/lockenv"
)

// A will says what the supervisor must tell the cluster if lockctl is killed. It may contain credentials.
type will struct {
	Cluster      lockenv.Cluster
	Run, Session string
	// Failure is empty until CMD starts.
	Failure string
}

// will returns the encoded will for the present session.
func (x *execution) will(failure string) []byte {
	text, _ := json.Marshal(will{x.connection, x.RunID, x.session, failure}) // it has only plain fields
	return text
}

// ExecuteWill gives up the locks and the place in the queue of a lockctl that was killed. text is what
// supervise.RunSupervisor has returned, so no process of the job is left.
func ExecuteWill(ctx context.Context, text []byte) error {
	var w will
	if err := json.Unmarshal(text, &w); err != nil {
		return err
	}
	ctx, cancel := forCleanup(ctx, DefaultTimeout, maxCleanupTime)
	defer cancel()
	if err := w.execute(ctx); err != nil && !errors.Is(err, client.ErrSessionNotFound) {
		return fmt.Errorf("lockctl was killed, and its lock stays until its lease ends: %w", err)
	}
	return nil
}

func (w *will) execute(ctx context.Context) error {
	cluster, err := client.New(w.Cluster.Config())
	if err != nil {
		return err
	}
	if w.Failure != "" {
		if err := w.reportFailure(ctx, cluster); err != nil {
			return err // closing the session would drop the failure, which an expiry records
		}
	}
	_, err = cluster.SessionClose(ctx, w.Session)
	return err
}

// reportFailure releases the holds that the session still has.
func (w *will) reportFailure(ctx context.Context, cluster *client.Client) error {
	state, err := cluster.RunGet(ctx, w.Run, client.Most(math.MaxInt))
	if err != nil {
		return err
	}
	failed := api.Failed{Failure: w.Failure}
	ask := api.LockRelease{RunID: w.Run, Session: w.Session, Failed: failed}
	for _, h := range state.Holds {
		switch {
		case h.Session != w.Session:
		case h.Key != "":
			_, err = cluster.KeyRelease(ctx, api.KeyRelease{Key: h.Key, RunID: w.Run, Session: w.Session, Failed: failed})
		default:
			ask.Refs = append(ask.Refs, api.LockGive{Ref: h.Ref})
		}
	}
	if len(ask.Refs) > 0 {
		_, err = cluster.LockRelease(ctx, ask)
	}
	return err
}

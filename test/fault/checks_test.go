package fault

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/test/history"
	"lockd/test/real"
)

// untilSIGTERM returns a context that ends with SIGTERM.
func untilSIGTERM() (context.Context, context.CancelFunc) {
	return signal.NotifyContext(context.Background(), syscall.SIGTERM)
}

// checkAll checks the cluster after the last fault was healed, and then the answers of all
// clients.
func (r *trial) checkAll(healed time.Time) {
	r.Helper()
	first := r.awaitFirstGrant(healed)
	r.stop()
	r.all.Wait()
	if r.outside != nil {
		r.outside.finish()
	}
	drained := r.awaitAllFree()
	r.checkEndings()
	r.cluster.AwaitEqualTables(drainTime, r.cluster.Nodes...)
	r.readKeptKeys()
	ops := r.recorder.Ops()
	if r.outside != nil {
		more, err := history.ReadFile(r.outside.file)
		if err != nil {
			r.Fatal(err)
		}
		ops = append(ops, more...)
	}
	r.Logf("%d faults; first grant %v after healing, all free %v after the clients stopped",
		r.faults, first.Round(time.Millisecond), drained.Round(time.Millisecond))
	r.check(history.SeparateAcquires(ops))
}

// awaitFirstGrant waits for a grant through every node. The first one must come soon after
// the last fault was healed.
func (r *trial) awaitFirstGrant(healed time.Time) time.Duration {
	r.Helper()
	const limit = firstGrantTime
	c := newCaller()
	defer c.http.CloseIdleConnections()
	granted := make(chan time.Duration, len(r.cluster.Nodes))
	var all sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), limit+drainTime)
	defer cancel()
	for _, n := range r.cluster.Nodes {
		all.Go(func() {
			for try := 1; ctx.Err() == nil; try++ {
				a := c.send(ctx, answerTime, http.MethodPost, n.URL, "/v1/keys/acquire",
					api.KeyAcquire{Key: fmt.Sprintf("probe-%s-%d", n.Name, try), Persistent: true, RunID: "probe"})
				if a.outcome() == history.OK {
					granted <- time.Since(healed)
					return
				}
				real.Pause(ctx, 10*time.Millisecond)
			}
		})
	}
	all.Wait()
	close(granted)
	first, count := time.Duration(0), 0
	for d := range granted {
		if count++; first == 0 || d < first {
			first = d
		}
	}
	if count < len(r.cluster.Nodes) {
		r.Errorf("only %d of %d nodes serve %v after all was healed", count, len(r.cluster.Nodes), limit+drainTime)
	}
	if first > limit {
		r.Errorf("the first grant came %v after all was healed, later than %v", first, limit)
	}
	return first
}

// awaitAllFree waits until the names for which the clients compete have neither holders nor
// waiters: the sessions that the clients have left must expire. A hold that was broken at the last moment
// blocks its name for longer than those.
func (r *trial) awaitAllFree() time.Duration {
	r.Helper()
	const limit = gate.MaxStopping + graceTime
	began := time.Now()
	var left []string
	for time.Since(began) < limit {
		if left = r.listHeld(); len(left) == 0 {
			return time.Since(began)
		}
		real.Pause(context.Background(), 50*time.Millisecond)
	}
	r.Errorf("%v after the clients stopped there is still: %s", limit, strings.Join(left, "; "))
	return time.Since(began)
}

// listHeld lists the names that have holders or waiters.
func (r *trial) listHeld() []string {
	var left []string
	for _, prefix := range []string{"/v1/keys?limit=1000&prefix=key", "/v1/keys?limit=1000&prefix=slots", "/v1/locks?limit=1000&prefix=family"} {
		var list struct{ Keys, Locks []json.RawMessage }
		if err := r.get(prefix, &list); err != nil {
			return []string{err.Error()}
		}
		for _, one := range append(list.Keys, list.Locks...) {
			left = append(left, string(one))
		}
	}
	return left
}

// get reads from the first node that answers.
func (r *trial) get(path string, into any) error {
	c := newCaller()
	defer c.http.CloseIdleConnections()
	var last error
	for _, url := range r.urls() {
		a := c.send(context.Background(), answerTime, http.MethodGet, url, path, nil)
		if a.outcome() == history.OK {
			return json.Unmarshal(a.Body, into)
		}
		last = fmt.Errorf("GET %s: %d %w %s", path, a.Status, a.Err, a.Body)
	}
	return last
}

// readKeptKeys records a read of each key that was never released.
func (r *trial) readKeptKeys() {
	w := newHTTPClient("reader", r.urls(), 0, r.recorder)
	defer w.caller.http.CloseIdleConnections()
	kept := 0
	for _, op := range r.recorder.Ops() {
		if op.Client == "keeper" && op.Outcome == history.OK {
			w.home = kept % len(w.nodes)
			w.read(op.Wants[0].Name)
			kept++
		}
	}
}

// check runs all checks of package history.
func (r *trial) check(ops []history.Op) {
	r.Helper()
	counts := make(map[history.Outcome]int)
	for _, op := range ops {
		counts[op.Outcome]++
	}
	wall := time.Since(r.began)
	r.Logf("%d operations in %v (%.0f/s): %v", len(ops), wall.Round(time.Second), float64(len(ops))/wall.Seconds(), counts)
	r.checkCoverage()
	began := time.Now()
	wrong := append(history.Replay(ops), history.Leases(ops)...)
	replayed := time.Since(began)
	more, steps := history.Linearize(ops, linearizeSteps)
	r.Logf("replayed in %v; Porcupine took %v, and at most %d of %d steps", replayed.Round(time.Millisecond),
		(time.Since(began) - replayed).Round(time.Millisecond), steps, linearizeSteps)
	wrong = append(wrong, more...)
	for i, v := range wrong {
		if i == 10 {
			r.Errorf("and %d more", len(wrong)-i)
			break
		}
		r.Error(v)
	}
	if r.Failed() {
		r.saveHistory(ops)
	}
}

// saveHistory writes the history of a failed trial to a file that outlives the test.
func (r *trial) saveHistory(ops []history.Op) {
	dir, err := os.MkdirTemp("", "lockd-history-")
	if err != nil {
		r.Error(err)
		return
	}
	path := filepath.Join(dir, "history.jsonl")
	if err := writeHistory(path, ops); err != nil {
		r.Error(err)
		return
	}
	r.Logf("the history is in %s", path)
}

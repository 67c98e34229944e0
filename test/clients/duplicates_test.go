package clients

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	sameRun = "refused occupied .*the same run is at work elsewhere.*"
	// maxStopping is how long a break waits for a holder that does not let go (rule 33).
	maxStopping = 10 * time.Second
)

// keepsDuplicateProcessesApart starts one run three times, as a queue that delivers a task repeatedly does.
func keepsDuplicateProcessesApart(x *trial) {
	first := x.hold(job{Run: "task"})
	second := x.start(job{Run: "task"})
	x.await(1, 1)
	third := x.start(job{Run: "task"})
	x.await(1, 2)
	first.tell("check").want("valid 1")
	first.tell("release").want("released")
	second.want("held 2 0 -")
	x.await(1, 1)
	second.tell("check").want("valid 2")
	second.tell("release").want("released")
	third.want("held 3 0 -")
}

// keepsThreadsOfOneRunApart has a pool of workers that share a client, and all get the same task.
func keepsThreadsOfOneRunApart(x *trial) {
	for _, limit := range []int{0, 1} { // a reference, and a key
		d := x.start(job{Workers: 3, Run: "task-7", Limit: limit, Wait: new(20.0)})
		steps := 0
		for line := d.next(); line != "released"; line = d.next() {
			token, isStart := strings.CutPrefix(line, "in ")
			if !isStart {
				x.Fatalf("the driver says %q between two steps", line)
			}
			d.want("out " + token)
			steps++
			if steps == 30 {
				d.tell("stop")
			}
		}
	}
}

// awaitWaiters waits until that many requests wait for name, as a key or as a reference.
func (x *trial) awaitWaiters(isKey bool, waiters int) {
	x.Helper()
	if !isKey {
		x.await(1, waiters)
		return
	}
	x.Await(patience, fmt.Sprintf("%d wait for the key", waiters), func() bool {
		state, err := x.admin.KeyGet(x.Context(), name)
		return err == nil && len(state.Waiters) == waiters
	})
}

// sparesOriginal gives up duplicates in each way, in the original's client, in its process and in another one.
func sparesOriginal(x *trial) {
	original := x.console()
	for i, duplicate := range []struct {
		d      *driver
		client string
	}{{original, ""}, {original, "duplicate"}, {x.console(), "duplicate"}} {
		d := duplicate.d
		kept := step{Do: "lock", Client: duplicate.client, Lock: "kept", Names: []any{fmt.Sprint("kept", i)}}
		d.do(kept).want("held .*") // so that a shared session stays
		for _, isKey := range []bool{false, true} {
			x.Logf("duplicate %d, as a key: %t", i, isKey)
			task := step{Do: "lock", Lock: "original", Key: isKey, Options: options{"run_id": "task"}}
			original.do(task).want("held .*")
			task.Client, task.Lock = duplicate.client, "duplicate"
			for _, wait := range []float64{0, 0.2} {
				timed := task
				timed.Options = options{"run_id": "task", "wait": wait}
				d.do(timed).want(sameRun)
			}
			d.do(task)
			x.awaitWaiters(isKey, 1)
			d.signal(os.Interrupt)
			d.want("cancelled")
			x.awaitWaiters(isKey, 0)

			task.Do, task.Client, task.Count = "start", fmt.Sprint("closed", i, isKey), 1
			d.do(task).want("started")
			x.awaitWaiters(isKey, 1)
			d.do(step{Do: "close", Client: task.Client}).want("closed")
			d.do(step{Do: "join"}).want("(failed|lost)=1")
			x.awaitWaiters(isKey, 0)

			original.do(step{Do: "check", Lock: "original"}).want("valid .*")
			original.do(step{Do: "release", Lock: "original"}).want("released")
		}
	}
}

// keepsClientObjectsApart has a crowd of clients in one process, so that some use connections and some streams.
// Each must be able to upgrade a lock from before the crowd, and must be a duplicate for the locks of the others.
func keepsClientObjectsApart(x *trial) {
	const clients = 48
	d, gate := x.console(), x.occupy(name)
	lock := func(owner, ref int) *driver {
		return d.do(step{
			Do: "lock", Client: fmt.Sprint(owner), Lock: fmt.Sprint(owner, ref),
			Names: []any{fmt.Sprint("task/", ref)}, Options: options{"run_id": "task", "wait": 0, "shared": true},
		})
	}
	for i := range clients {
		lock(i, i).want("held .*")
	}
	for i := range clients {
		reader := step{Do: "start", Client: fmt.Sprint(i), Count: 1, Options: options{"shared": true}}
		reader.Lock = reader.Client
		d.do(reader).want("started")
	}
	x.await(1, clients)
	for i := range clients {
		d.do(step{Do: "upgrade", Lock: fmt.Sprint(i, i)}).want("held .*")
		lock((i+1)%clients, i).want(sameRun)
	}
	x.must(gate.Release(x.Context()))
	d.do(step{Do: "join"}).want(fmt.Sprint("held=", clients))
}

// waitsForFormerSession ends the lease for the holder alone: a proxy drops its keepalives, and the test sends others.
// The proxy also keeps the client from releasing the old hold.
func waitsForFormerSession(x *trial) {
	var dropsKeepalives atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		isRelease := r.Method == http.MethodDelete || strings.HasSuffix(r.URL.Path, "/release")
		isDroppedKeepalive := dropsKeepalives.Load() && strings.HasSuffix(r.URL.Path, "/keepalive")
		if isRelease || isDroppedKeepalive {
			panic(http.ErrAbortHandler)
		}
		withoutStream(node, w, r)
	})
	d, task := x.console(), step{Do: "lock", Lock: "old", Config: options{"ttl": 5}, Options: options{"run_id": "task"}}
	d.do(task).want("held 1")
	session := x.await(1, 0).Holders[0].Session
	dropsKeepalives.Store(true)
	x.Await(patience, "the lease has ended for the holder", func() bool {
		_, err := x.admin.SessionKeepalive(x.Context(), session)
		x.must(err)
		return strings.HasPrefix(d.do(step{Do: "check", Lock: "old"}).next(), "lost")
	})
	dropsKeepalives.Store(false)
	task.Lock, task.Options["wait"] = "new", 0
	d.do(task).want(sameRun) // the work under the old lock may not have stopped yet
	_, err := x.admin.SessionClose(x.Context(), session)
	x.must(err)
	d.do(task).want("held 2")
}

// waitsForBrokenHolder lets a broken holder clean up for longer than its TTL, so it must keep its session alive.
func waitsForBrokenHolder(x *trial) {
	const ttl = 3
	next := x.console()
	for _, ending := range []struct{ line, response string }{
		{"release", "lost"},
		{"throw", "thrown|lost|failed SuppressedError.*"},
	} {
		holder := x.hold(job{TTL: ttl, Names: []string{name, "unbroken"}})
		x.breakLock()
		brokenAt := time.Now()
		holder.want("lost")
		if ending.line == "release" {
			next.do(step{Do: "lock", Options: options{"wait": ttl + 1}}).want("refused occupied .*")
		}
		next.do(step{Do: "lock"})
		x.await(1, 1)
		holder.tell(ending.line).want(ending.response)
		next.wantBy(brokenAt, maxStopping-time.Second, "held .*")
		next.do(step{Do: "release"}).want("released")
	}
}

// letsGoBesideOtherLocks breaks a lock whose session may outlive it, so only the release can free the name.
func letsGoBesideOtherLocks(x *trial) {
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*")
	d.do(step{Do: "lock", Lock: "broken"}).want("held .*")
	x.breakLock()
	x.Await(patience, "the holder knows of the break", func() bool {
		return strings.HasPrefix(d.do(step{Do: "check", Lock: "broken"}).next(), "lost")
	})
	next := step{Do: "lock", Client: "next", Options: options{"wait": 0.5}}
	d.do(next).want("refused occupied .*")
	d.do(step{Do: "release", Lock: "broken"}).want("lost .*")
	d.do(next).want("held .*")
	d.do(step{Do: "check", Lock: "kept"}).want("valid .*")
}

func TestAForkedPythonProcessIsAnotherClient(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, []string{python, "-uc", `
import lockd, os, sys
client = lockd.Client(ttl=300)
with client.lock("prod/db", run_id="task"):
    if os.fork() == 0:
        try:
            client.lock("prod/db", run_id="task", wait=0)
        except lockd.Refused as refusal:
            print("refused", refusal.code, refusal)
        sys.exit()
    os.wait()
print("released")`}, false)
	d := x.start(job{})
	d.want(sameRun)
	d.want("released")
}

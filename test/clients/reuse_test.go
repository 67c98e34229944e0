package clients

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/client"
)

// TypeScript and Java leave the session of a released lock to the next one: see clients/DESIGN.md.
func TestASeriesOfLocksReusesSessions(t *testing.T) {
	needDrivers(t)
	for title, run := range map[string]func(*trial){
		"takes two requests for a cycle":            takesTwoRequests,
		"keeps no session of locks taken at once":   keepsNoSessionOfABurst,
		"closes idle sessions with the client":      closesIdleSessionsWithClient,
		"closes idle sessions at exit":              closesIdleSessionsAtExit,
		"reports a loss in a reused session":        reportsLossInReusedSession,
		"reuses no session after a loss":            reusesNoSessionAfterLoss,
		"replaces an idle session that is gone":     replacesIdleSession,
		"is not affected by late copies":            ignoresLateCopies,
		"waits for a late release":                  waitsForLateRelease,
		"repeats a release whose response was lost": repeatsReleaseInSeries,
	} {
		for _, language := range languages {
			if language.name != "TypeScript" && language.name != "Java" {
				continue
			}
			t.Run(title+"/"+language.name, func(t *testing.T) {
				t.Parallel()
				run(newTrial(t, language.command, false))
			})
		}
	}
}

var lockStep, releaseStep = step{Do: "lock"}, step{Do: "release"}

// holdInSeries locks and releases name until a lock gets the session of the one before it. That lock stays held.
func (d *driver) holdInSeries() (session string) {
	d.x.Helper()
	for began := time.Now(); time.Since(began) < patience; {
		former := session
		d.do(lockStep).want("held .*")
		if session = d.x.session(); session == former {
			return session
		}
		d.do(releaseStep).want("released")
	}
	d.x.Fatal("no lock reuses a session")
	return ""
}

// releaseAndDo sends both steps at once, so that the session is idle only briefly. The caller reads the second result.
func (d *driver) releaseAndDo(next step) *driver {
	d.x.Helper()
	d.do(releaseStep).do(next).want("released")
	return d
}

// session returns the session of the holder of name.
func (x *trial) session() string { return x.await(1, 0).Holders[0].Session }

// A sentCommand is a request other than a query or a keepalive.
type sentCommand struct {
	method, path string
	body         []byte
}

// recordCommands puts a proxy without streams before the next drivers. take returns the commands since its last call.
func (x *trial) recordCommands() (take func() []sentCommand) {
	var mu sync.Mutex
	var commands []sentCommand
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && !strings.HasSuffix(r.URL.Path, "/keepalive") {
			command := sentCommand{r.Method, r.URL.Path, bodyOf(r)}
			mu.Lock()
			commands = append(commands, command)
			mu.Unlock()
		}
		withoutStream(node, w, r)
	})
	return func() (taken []sentCommand) {
		mu.Lock()
		defer mu.Unlock()
		taken, commands = commands, nil
		return taken
	}
}

func takesTwoRequests(x *trial) {
	const cycles = 10
	take, d := x.recordCommands(), x.console()
	d.holdInSeries()
	x.Await(patience, "each cycle takes two requests", func() bool {
		take()
		for range cycles {
			d.releaseAndDo(lockStep).want("held .*")
		}
		return len(take()) == 2*cycles
	})
	d.do(releaseStep).want("released")
	x.awaitNoSessions()
}

func keepsNoSessionOfABurst(x *trial) {
	const locks = 20
	take, d := x.recordCommands(), x.console()
	d.do(lockStep).want("held .*")
	d.releaseAndDo(step{Do: "start", Count: locks, Lock: "#", Names: []any{"burst/#"}}).want("started")
	d.do(step{Do: "join"}).want(fmt.Sprint("held=", locks))
	take()
	for i := range locks {
		d.do(step{Do: "release", Lock: fmt.Sprint(i)}).want("released")
	}
	x.awaitNoSessions()
	for _, command := range take() {
		if strings.HasSuffix(command.path, "/release") && !bytes.Contains(command.body, []byte(`"close":true`)) {
			x.Fatalf("a release keeps its session: %s", command.body)
		}
	}
}

func closesIdleSessionsWithClient(x *trial) {
	d := x.console()
	d.holdInSeries()
	d.releaseAndDo(step{Do: "close"}).want("closed")
	d.signal(os.Kill)
	x.awaitNoSessions()
}

func closesIdleSessionsAtExit(x *trial) {
	d := x.console()
	d.holdInSeries()
	x.must(d.do(releaseStep).in.Close())
	d.want("released")
	d.want("exit")
	x.awaitNoSessions()
}

func reportsLossInReusedSession(x *trial) {
	d := x.console()
	d.do(step{Do: "lock", Lock: "other", Names: []any{"other"}}).want("held .*")
	d.holdInSeries()
	x.breakLock()
	x.Await(patience, "the lock is lost", func() bool {
		return strings.HasPrefix(d.do(step{Do: "check"}).next(), "lost")
	})
	d.do(releaseStep).want("lost .*")
	d.do(step{Do: "check", Lock: "other"}).want("valid .*")
}

// Without a stream, only the response to the release tells the client of the break.
func reusesNoSessionAfterLoss(x *trial) {
	x.useProxy(withoutStream)
	d := x.console()
	broken := d.holdInSeries()
	x.breakLock()
	d.do(releaseStep).do(lockStep).want("lost .*")
	d.want("held .*")
	list, err := x.admin.SessionList(x.Context(), client.Page{})
	x.must(err)
	for _, session := range list.Sessions {
		if session.ID == broken {
			x.Error("the session of the broken lock is still open")
		}
	}
}

// Neither a call that does not wait nor one with latest may fail because the cluster has closed an idle session.
func replacesIdleSession(x *trial) {
	var closes atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if body := bodyOf(r); closes.Load() && bytes.Contains(body, []byte(`"acked"`)) {
			endSessionOf(node, r, body)
		}
		withoutStream(node, w, r)
	})
	d := x.console()
	for _, with := range []options{{"wait": 0}, {"latest": true}} {
		d.holdInSeries()
		closes.Store(true)
		d.releaseAndDo(step{Do: "lock", Options: with}).want("held .*")
		closes.Store(false)
		d.do(releaseStep).want("released")
	}
}

// One run locks "first" and then name twice. The node then gets each command again.
func ignoresLateCopies(x *trial) {
	take, d := x.recordCommands(), x.console()
	d.holdInSeries()
	take()
	for _, ref := range []string{"first", name, name} {
		d.releaseAndDo(step{Do: "lock", Names: []any{ref}, Options: options{"run_id": "job"}}).want("held .*")
	}
	token := x.await(1, 0).Holders[0].Token
	for _, command := range slices.Backward(take()) {
		request, err := http.NewRequest(command.method, x.Leader().URL+command.path, bytes.NewReader(command.body))
		x.must(err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		x.must(err)
		x.must(response.Body.Close())
	}
	x.awaitLocks(name)
	if now := x.await(1, 0).Holders[0].Token; now != token {
		x.Errorf("the fencing token has changed from %d to %d", token, now)
	}
	d.do(releaseStep).want("released")
}

// The release arrives after the client's first probe. Java moves it to another thread by then.
func waitsForLateRelease(x *trial) {
	var isSlow atomic.Bool
	var copies atomic.Int32
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if isSlow.Load() && strings.HasSuffix(r.URL.Path, "/release") {
			copies.Add(1)
			x.idle(1500 * time.Millisecond)
		}
		withoutStream(node, w, r)
	})
	d := x.console()
	d.holdInSeries()
	isSlow.Store(true)
	d.do(releaseStep).want("released")
	state, err := x.admin.LockGet(x.Context(), name)
	x.must(err)
	if len(state.Holders) != 0 || copies.Load() != 1 {
		x.Errorf("the release has returned after %d copies, with the holders %+v", copies.Load(), state.Holders)
	}
}

// A release that keeps its session cannot explain why that session is gone at its repeat.
func repeatsReleaseInSeries(x *trial) {
	var dropsResponse, endsSession atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/release") || !dropsResponse.Swap(false) {
			withoutStream(node, w, r)
			return
		}
		if endsSession.Load() {
			endSessionOf(node, r, bodyOf(r))
		}
		node.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	})
	d := x.console()
	d.holdInSeries()
	dropsResponse.Store(true)
	d.do(releaseStep).want("released")

	d.holdInSeries()
	dropsResponse.Store(true)
	endsSession.Store(true)
	d.do(releaseStep).want("lost .*")
}

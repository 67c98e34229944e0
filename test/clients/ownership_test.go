package clients

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"lockd/client"
)

func refusesDeadLocks(x *trial) {
	d := x.console()
	for lock, finish := range map[string]func(){
		"left": func() {
			d.do(step{Do: "enter", Lock: "left"}).want("inside")
			d.want("released")
		},
		"released": func() { d.do(step{Do: "release", Lock: "released"}).want("released") },
		"closed":   func() { d.do(step{Do: "close", Client: "closed"}).want("closed") },
		"broken": func() {
			x.breakLock()
			x.Await(patience, "the holder knows of the break", func() bool {
				return strings.HasPrefix(d.do(step{Do: "check", Lock: "broken"}).next(), "lost")
			})
		},
	} {
		x.Log(lock)
		d.do(step{Do: "lock", Client: lock, Lock: lock}).want("held .*")
		finish()
		d.do(step{Do: "check", Lock: lock}).want("lost .*")
		d.do(step{Do: "enter", Lock: lock}).want(anyError + ".*")

		// The dead lock object must not touch the next hold of the name.
		d.do(step{Do: "lock", Client: "next", Lock: "next"}).want("held .*")
		d.do(step{Do: "release", Lock: lock}).want("released|" + anyError + ".*")
		x.await(1, 0)
		d.do(step{Do: "release", Lock: "next"}).want("released")
	}
}

// claim is a request of a run, and the request of a rival that the run's lock must keep out.
type claim struct {
	names    []string
	options  options
	rival    string
	isShared bool // the rival
}

// overlaps are two requests of one run. "@" stands for a prefix that no other case has.
var overlaps = []struct {
	name          string
	isKey         bool
	first, second claim
	// isAbandoned adds the case to knowsLossesOfAbandonedRequests.
	isAbandoned bool
}{
	{name: "again", first: exclusive("@"), second: exclusive("@")},
	{name: "shared twice", first: shared("@"), second: shared("@")},
	{name: "upgrade", isAbandoned: true, first: shared("@"), second: exclusive("@")},
	{name: "weaker mode", first: exclusive("@"), second: shared("@")},
	{name: "wider scope", first: exclusive("@"), second: tree("@")},
	{name: "narrower scope", first: tree("@"), second: exclusive("@")},
	{name: "below its tree", first: tree("@"), second: exclusive("@/below")},
	{name: "one of several", first: exclusive("@/a", "@/b"), second: exclusive("@/a")},
	{name: "several with one", isAbandoned: true, first: exclusive("@/a"), second: exclusive("@/a", "@/b")},
	{name: "other slashes", first: exclusive("@/a"), second: exclusive("/@//a/")},
	{name: "other Unicode", isAbandoned: true, first: exclusive("@/caf\u00e9"), second: exclusive("@/cafe\u0301")},
	{name: "refused", first: exclusive("@"), second: claim{names: []string{"@", "busy"}, options: options{"wait": 0}}},
	{name: "given up", first: exclusive("@"), second: claim{names: []string{"@", "busy"}, options: options{"wait": 0.05}}},
	{name: "key", isAbandoned: true, isKey: true, first: exclusive("@"), second: exclusive("@")},
}

func exclusive(names ...string) claim { return claim{names: names, rival: names[0], isShared: true} }
func shared(ref string) claim {
	return claim{names: []string{ref}, options: options{"shared": true}, rival: ref}
}
func tree(ref string) claim {
	return claim{names: []string{ref}, options: options{"tree": true}, rival: ref + "/below", isShared: true}
}

// knowsOwnLosses has no stream, so only a keepalive could tell the driver of a loss, and the checks come sooner.
func knowsOwnLosses(x *trial) {
	x.useProxy(withoutStream)
	x.occupy("busy")
	d := x.console()
	for i, overlap := range overlaps {
		for j, way := range []struct {
			client string
			last   step
		}{
			{"one", step{Do: "release", Lock: "second"}},
			{"one", step{Do: "release", Lock: "first"}},
			{fmt.Sprint("closed", i), step{Do: "close", Client: fmt.Sprint("closed", i)}},
		} {
			run := &ownRun{d: d, id: fmt.Sprintf("case-%d-%d", i, j), isKey: overlap.isKey, claims: map[string]claim{}}
			run.about = fmt.Sprintf("%s, client %s, %s %s", overlap.name, way.client, way.last.Do, way.last.Lock)
			run.lock(way.client, "first", overlap.first)
			run.lock(way.client, "second", overlap.second)
			run.verify(0)
			if _, isHeld := run.claims[way.last.Lock]; isHeld || way.last.Do == "close" {
				d.do(way.last).want("released|closed|lost .*")
				run.verify(0)
			}
		}
	}
}

// knowsLossesOfAbandonedRequests lets the cluster grant the run's second request, and keeps the response
// from the client. The clean-up of that request must not free the name behind the first lock's back.
func knowsLossesOfAbandonedRequests(x *trial) {
	withholds, granted := x.withholdGrants()
	d := x.console()
	for i, overlap := range overlaps {
		if !overlap.isAbandoned {
			continue
		}
		for j, way := range []step{
			{Do: "lock", Client: "one"},
			{Do: "start", Client: fmt.Sprint("closed", i)},
		} {
			run := &ownRun{d: d, id: fmt.Sprintf("case-%d-%d", i, j), isKey: overlap.isKey, claims: map[string]claim{}}
			run.about = fmt.Sprintf("%s, client %s", overlap.name, way.Client)
			run.lock(way.Client, "first", overlap.first)
			second := run.step(way.Client, "second", overlap.second)
			second.Do, second.Count = way.Do, 1
			withholds.Store(true)
			d.do(second)
			select {
			case <-granted:
			case <-time.After(patience):
				x.Fatalf("%s: the client has sent no acquire", run.about)
			}
			if way.Do == "lock" {
				d.signal(os.Interrupt)
				d.want("cancelled")
			} else {
				d.want("started")
				d.do(step{Do: "close", Client: way.Client}).want("closed")
				d.do(step{Do: "join"}).want("(failed|lost)=1")
			}
			run.verify(200 * time.Millisecond) // the clean-up may go on in the background
		}
	}
}

// cancelsUpgrade wants the cancelled request gone, because it would keep new readers out. The weaker lock stays.
func cancelsUpgrade(x *trial) {
	reader, d := x.occupy(name, client.Shared()), x.console()
	run := &ownRun{d: d, id: "job", about: "cancelled upgrade", claims: map[string]claim{}}
	run.lock("one", "first", shared(name))
	for _, owner := range []string{"one", "two"} { // the second is a duplicate
		d.do(run.step(owner, "second", exclusive(name)))
		x.await(2, 1)
		d.signal(os.Interrupt)
		d.want("cancelled")
		x.await(2, 0)
	}
	x.must(reader.Release(x.Context()))
	run.verify(200 * time.Millisecond)
	d.do(step{Do: "check", Lock: "first"}).want("valid 2")
	d.do(step{Do: "release", Lock: "first"}).want("released")
	x.awaitLocks()
}

// bodyOf returns the body of a request, and leaves it for the node to read.
func bodyOf(r *http.Request) []byte {
	body, _ := io.ReadAll(r.Body) // the node refuses a part
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// endSessionOf ends the session that the body of a request names.
func endSessionOf(node http.Handler, r *http.Request, body []byte) {
	if id := regexp.MustCompile(`"session": *"([^"]+)"`).FindSubmatch(body); id != nil {
		end := r.Clone(r.Context())
		end.Method, end.URL.Path = http.MethodDelete, "/v1/sessions/"+string(id[1])
		end.Body, end.ContentLength = http.NoBody, 0
		node.ServeHTTP(httptest.NewRecorder(), end)
	}
}

// knowsLossToEndedSession has a proxy keep back the grant of an upgrade, and end its session. Reads are slow,
// so a client that asks the cluster in the background learns of the loss too late.
func knowsLossToEndedSession(x *trial) {
	var withholds atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/acquire") && withholds.Swap(false) {
			body := bodyOf(r)
			node.ServeHTTP(httptest.NewRecorder(), r)
			endSessionOf(node, r, body)
			panic(http.ErrAbortHandler)
		}
		if r.URL.Path == "/v1/runs" {
			x.idle(500 * time.Millisecond)
		}
		withoutStream(node, w, r)
	})
	d := x.console()
	run := &ownRun{d: d, id: "job", about: "ended session", claims: map[string]claim{}}
	run.lock("one", "first", shared(name))
	withholds.Store(true)
	latest := claim{names: []string{name}, options: options{"latest": true}}
	d.do(run.step("one", "second", latest)).want("refused session_not_found .*|held .*")
	d.do(step{Do: "check", Lock: "first"}).want("lost .*")
}

// survivesFailedReservation has a proxy end each reserved session just before the acquire that would open it.
func survivesFailedReservation(x *trial) {
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			if body := bodyOf(r); bytes.Contains(body, []byte(`"open"`)) {
				endSessionOf(node, r, body)
			}
		}
		withoutStream(node, w, r)
	})
	x.occupy(name, client.Shared())
	d := x.console()
	run := &ownRun{d: d, id: "job", about: "failed reservation", claims: map[string]claim{}}
	run.lock("one", "first", shared(name))
	for _, owner := range []string{"one", "two"} {
		run.lock(owner, "second", claim{names: []string{name}, options: options{"wait": 0}})
		d.do(step{Do: "check", Lock: "first"}).want("valid 2")
	}
}

// ownRun is a run with several lock objects in one driver.
type ownRun struct {
	d         *driver
	id, about string
	isKey     bool
	claims    map[string]claim // by lock object
}

func (r *ownRun) step(owner, lock string, c claim) step {
	s := step{Do: "lock", Client: owner, Lock: lock, Key: r.isKey, Options: options{"run_id": r.id}}
	for _, name := range c.names {
		s.Names = append(s.Names, strings.Replace(name, "@", r.id, 1))
	}
	maps.Copy(s.Options, c.options)
	return s
}

func (r *ownRun) lock(owner, lock string, c claim) {
	if r.d.do(r.step(owner, lock, c)); c.rival == "" {
		r.d.want("refused occupied .*")
		return
	}
	r.d.want("held .*")
	r.claims[lock] = c
}

// verify wants each lock object to keep its rival out for wait, or to be lost.
func (r *ownRun) verify(wait time.Duration) {
	x := r.d.x
	for lock, c := range r.claims {
		take, with := x.admin.Lock, []client.Option{client.Wait(wait)}
		if r.isKey {
			take = x.admin.AcquireKey
		} else if c.isShared {
			with = append(with, client.Shared())
		}
		rival, err := take(x.Context(), strings.Replace(c.rival, "@", r.id, 1), with...)
		if errors.Is(err, client.ErrOccupied) {
			continue
		}
		x.must(err)
		if line := r.d.do(step{Do: "check", Lock: lock}).next(); !strings.HasPrefix(line, "lost ") {
			x.Errorf("%s: the %s lock says %q, and another run has got it", r.about, lock, line)
		}
		x.must(rival.Release(x.Context()))
	}
}

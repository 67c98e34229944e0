package clients

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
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

// overlaps are two requests of one run that clash. "@" stands for a prefix that no other case has.
var overlaps = []struct {
	name          string
	isKey         bool
	first, second claim
}{
	{name: "again", first: exclusive("@"), second: exclusive("@")},
	{name: "shared twice", first: shared("@"), second: shared("@")},
	{name: "stronger mode", first: shared("@"), second: exclusive("@")},
	{name: "weaker mode", first: exclusive("@"), second: shared("@")},
	{name: "wider scope", first: exclusive("@"), second: tree("@")},
	{name: "narrower scope", first: tree("@"), second: exclusive("@")},
	{name: "below its tree", first: tree("@"), second: exclusive("@/below")},
	{name: "one of several", first: exclusive("@/a", "@/b"), second: exclusive("@/a")},
	{name: "several with one", first: exclusive("@/a"), second: exclusive("@/a", "@/b")},
	{name: "other slashes", first: exclusive("@/a"), second: exclusive("/@//a/")},
	{name: "other Unicode", first: exclusive("@/caf\u00e9"), second: exclusive("@/cafe\u0301")},
	{name: "above its name", first: exclusive("@/below"), second: tree("@")},
	{name: "key", isKey: true, first: exclusive("@"), second: exclusive("@")},
}

func exclusive(names ...string) claim { return claim{names: names, rival: names[0], isShared: true} }
func shared(ref string) claim {
	return claim{names: []string{ref}, options: options{"shared": true}, rival: ref}
}
func tree(ref string) claim {
	return claim{names: []string{ref}, options: options{"tree": true}, rival: ref + "/below", isShared: true}
}

// refusesClashesOfOneRun also wants the run to get another name meanwhile, and the second lock after the first.
func refusesClashesOfOneRun(x *trial) {
	d := x.console()
	for i, overlap := range overlaps {
		x.Log(overlap.name)
		run := &ownRun{d: d, id: fmt.Sprint("case-", i), isKey: overlap.isKey}
		d.do(run.step("first", overlap.first)).want("held .*")
		d.do(run.step("beside", exclusive("beside-@"))).want("held .*")
		second := run.step("second", overlap.second)
		second.Options["wait"] = 0
		d.do(second).want(sameRun)
		run.wantHeld("first", overlap.first)
		d.do(step{Do: "release", Lock: "first"}).want("released")
		d.do(second).want("held .*")
		run.wantHeld("second", overlap.second)
	}
}

// failAfterAcquire gives the next drivers a proxy. While drops is set, an acquire reaches the cluster, and from then on
// no response reaches the client.
func (x *trial) failAfterAcquire() (drops *atomic.Bool) {
	drops = new(atomic.Bool)
	var isCut atomic.Bool
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		switch {
		case !drops.Load():
			isCut.Store(false)
		case strings.HasSuffix(r.URL.Path, "/acquire"):
			isCut.Store(true)
			node.ServeHTTP(httptest.NewRecorder(), r)
		}
		if isCut.Load() {
			panic(http.ErrAbortHandler)
		}
		withoutStream(node, w, r)
	})
	return drops
}

func sparesFirstCall(x *trial) {
	drops := x.failAfterAcquire()
	d := x.console()
	for _, isKey := range []bool{false, true} {
		run := &ownRun{d: d, id: fmt.Sprint("job-", isKey), isKey: isKey}
		d.do(run.step("first", exclusive("@"))).want("held .*")
		second := run.step("second", exclusive("@"))
		second.Options["wait"] = 0.1
		drops.Store(true)
		d.do(second).want("unavailable .*")
		drops.Store(false)
		run.wantHeld("first", exclusive("@"))
		d.do(step{Do: "release", Lock: "first"}).want("released")
	}
}

func refusesDeadlockAcrossCalls(x *trial) {
	d := x.console()
	one, two := &ownRun{d: d, id: "one"}, &ownRun{d: d, id: "two"}
	d.do(one.step("a", exclusive("other"))).want("held .*")
	d.do(two.step("b", exclusive(name))).want("held .*")
	waiting := one.step("c", exclusive(name))
	waiting.Do, waiting.Count = "start", 1
	d.do(waiting).want("started")
	x.await(1, 1)
	d.do(two.step("d", exclusive("other"))).want("refused deadlock .*")
	d.do(step{Do: "release", Lock: "b"}).want("released")
	d.do(step{Do: "join"}).want("held=1")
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
	run := &ownRun{d: d, id: "job"}
	d.do(run.step("first", shared(name))).want("held .*")
	second := run.step("second", exclusive(name))
	second.Options["wait"] = 0
	d.do(second).want(sameRun)
	d.do(step{Do: "check", Lock: "first"}).want("valid 2")
}

// ownRun is a run with several lock objects in one client.
type ownRun struct {
	d     *driver
	id    string
	isKey bool
}

func (r *ownRun) step(lock string, c claim) step {
	s := step{Do: "lock", Lock: lock, Key: r.isKey, Options: options{"run_id": r.id}}
	for _, name := range c.names {
		s.Names = append(s.Names, strings.Replace(name, "@", r.id, 1))
	}
	maps.Copy(s.Options, c.options)
	return s
}

// wantHeld wants a lock object to be valid, and to keep the rival of its claim out.
func (r *ownRun) wantHeld(lock string, c claim) {
	x := r.d.x
	x.Helper()
	take, with := x.admin.Lock, []client.Option{client.Wait(50 * time.Millisecond)} // a clean-up may be under way
	if r.isKey {
		take = x.admin.AcquireKey
	} else if c.isShared {
		with = append(with, client.Shared())
	}
	if _, err := take(x.Context(), strings.Replace(c.rival, "@", r.id, 1), with...); !errors.Is(err, client.ErrOccupied) {
		x.Fatalf("the rival of the %s lock gets %v, want occupied", lock, err)
	}
	r.d.do(step{Do: "check", Lock: lock}).want("valid .*")
}

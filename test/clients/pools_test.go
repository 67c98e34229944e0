package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"

	"lockd/api"
	"lockd/client"
)

// pool has name as its last reference, so that await sees the requests for it.
var pool = []any{"prod/a", "/prod//b", name}

// lockRefs makes the driver lock, and returns what the step "refs" says then.
func (d *driver) lockRefs(lock string, names []any, with options) string {
	d.x.Helper()
	d.do(step{Do: "lock", Lock: lock, Names: names, Options: with}).want("held .*")
	return d.do(step{Do: "refs", Lock: lock}).next()
}

func (d *driver) wantRefs(lock string, names []any, with options, want string) {
	d.x.Helper()
	if line := d.lockRefs(lock, names, with); line != want {
		d.x.Fatalf("the lock %s says %q, want %q", lock, line, want)
	}
}

func limitsReferences(x *trial) {
	tree, d := x.occupy("prod", client.Tree()), x.console()
	try := step{Do: "lock", Options: options{"limit": 2, "wait": 0}}
	d.do(try).want("refused occupied .*tree.*")
	d.do(step{Do: "lock", Lock: "first", Options: options{"limit": 2}})
	x.await(0, 1)
	x.must(tree.Release(x.Context()))
	d.want("held .*")

	d.wantRefs("second", []any{"prod/web", name}, options{"limit": 2, "run_id": "r"}, "slot 1 of prod/db=1 prod/web=0")
	d.do(try).want("refused occupied .*held by.*")
	d.do(step{Do: "release", Lock: "first"}).want("released")
	d.do(step{Do: "lock", Options: options{"limit": 2, "run_id": "r", "wait": 0}}).want(sameRun)
	d.wantRefs("third", nil, options{"limit": 2}, "slot 0 of prod/db=0")
}

func limitsSharedLocks(x *trial) {
	d, two := x.console(), options{"shared": true, "limit": 2}
	d.wantRefs("first", nil, two, "slot 0 of prod/db=0")
	d.wantRefs("second", nil, two, "slot 1 of prod/db=1")
	d.do(step{Do: "lock", Lock: "third", Options: two})
	x.await(2, 1)
}

func locksFromPool(x *trial) {
	d, used := x.console(), map[string]bool{}
	for range pool {
		used[d.lockRefs("one", pool, options{"any": 1})] = true
		d.do(step{Do: "release", Lock: "one"}).want("released")
	}
	if len(used) != len(pool) {
		x.Errorf("three locks in a row say %v", used)
	}

	_, err := x.admin.LockAcquire(x.Context(), api.LockAcquire{Ref: "prod/a", Persistent: true, RunID: "repair"})
	x.must(err)
	d.wantRefs("two", pool, options{"any": 2}, "slot 0 of prod/b=0 prod/db=0")
	d.do(step{Do: "lock", Names: pool, Options: options{"any": 1, "wait": 0}}).want("refused occupied .*repair.*")
	x.breakLock()
	x.Await(patience, "the holder knows of the break", func() bool {
		return strings.HasPrefix(d.do(step{Do: "check", Lock: "two"}).next(), "lost")
	})
	d.do(step{Do: "release", Lock: "two"}).want("lost .*")
	x.awaitLocks("prod/a")

	// A lock has no stake in the references that it did not get, but a second call for the pool clashes with it.
	other, inRun := x.occupy("prod/b"), options{"any": 1, "run_id": "r"}
	d.wantRefs("first", pool, inRun, "slot 0 of prod/db=0")
	x.must(other.Release(x.Context()))
	d.wantRefs("beside", []any{"prod/b"}, options{"run_id": "r"}, "slot 0 of prod/b=0")
	d.do(step{Do: "release", Lock: "beside"}).want("released")
	d.do(step{Do: "check", Lock: "first"}).want("valid .*")
	d.do(step{Do: "lock", Names: pool, Options: options{"any": 1, "run_id": "r", "wait": 0}}).want(sameRun)
}

// withholdGrants gives the next drivers a proxy. Once withholds is set, it withholds the response to one acquire,
// and reports that on granted.
func (x *trial) withholdGrants() (withholds *atomic.Bool, granted chan struct{}) {
	withholds = new(atomic.Bool)
	granted = make(chan struct{}, 1)
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/acquire") || !withholds.Swap(false) {
			withoutStream(node, w, r)
			return
		}
		node.ServeHTTP(httptest.NewRecorder(), r)
		granted <- struct{}{}
		select {
		case <-r.Context().Done():
		case <-x.Context().Done():
		}
	})
	return withholds, granted
}

// cancelsPoolRequest cancels while the request waits, and while its grant is on the way.
func cancelsPoolRequest(x *trial) {
	withholds, granted := x.withholdGrants()
	x.occupy("prod/a")
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*") // so that a shared session stays
	for _, run := range []string{"", "r"} {
		request := step{Do: "lock", Names: pool, Options: options{"any": 2, "run_id": run}}
		other := x.occupy(name)
		d.do(request)
		x.await(1, 1)
		d.signal(os.Interrupt)
		d.want("cancelled")
		x.await(1, 0)
		x.must(other.Release(x.Context()))
		x.awaitLocks("kept", "prod/a")

		withholds.Store(true)
		d.do(request)
		fromProxy(x, granted)
		x.await(1, 0)
		d.signal(os.Interrupt)
		d.want("cancelled")
		x.awaitLocks("kept", "prod/a")
	}
	d.do(step{Do: "check", Lock: "kept"}).want("valid .*")
}

// staysRemoved waits without a limit, which a client otherwise renews. The last request is an upgrade.
func staysRemoved(x *trial) {
	x.occupy(name, client.Shared())
	d := x.console()
	d.do(step{Do: "lock", Lock: "reader", Options: options{"shared": true, "run_id": "r"}}).want("held .*")
	for i, request := range []step{
		{Do: "lock"},
		{Do: "lock", Names: pool, Options: options{"any": 3}},
		{Do: "upgrade", Lock: "reader"},
	} {
		d.do(request)
		removal := api.LockBreak{Ref: name, Request: x.await(2, 1).Waiters[0].Request, Reason: fmt.Sprint("stuck ", i)}
		_, err := x.admin.LockBreak(x.Context(), removal)
		x.must(err)
		d.want("removed .*queue.*" + removal.Reason + ".*")
		x.awaitLocks(name)
	}
	d.do(step{Do: "release", Lock: "reader"}).want("released")
}

func selectsResources(x *trial) {
	for ref, system := range map[string]string{"lab/a": "ios", "lab/b": "android", "lab/c": "android"} {
		_, err := x.admin.ResourceSet(x.Context(), ref, api.Labels{"os": system, "serial": "of-" + ref})
		x.must(err)
	}
	d, lab := x.console(), []any{"lab"}
	awaitLab := func(inUse, waiting int) {
		x.Helper()
		x.Await(patience, fmt.Sprintf("%d are in use and %d wait", inUse, waiting), func() bool {
			list, err := x.admin.ResourceList(x.Context(), "lab", nil)
			return err == nil && list.Counts.InUse == inUse && list.WaiterCount == waiting
		})
	}
	d.do(step{Do: "lock", Names: lab, Options: options{"where": []string{"os=linux"}}}).
		want("refused no_match .*os=android, os=ios.*")
	d.wantRefs("two", lab, options{"where": []string{"os!=ios"}, "any": 2}, "slot 0 of lab/b=0 lab/c=0")
	d.do(step{Do: "labels", Lock: "two"}).want("of-lab/b of-lab/c")
	d.wantRefs("named", []any{"lab/a"}, options{"run_id": "r"}, "slot 0 of lab/a=0")
	d.do(step{Do: "labels", Lock: "named"}).want("of-lab/a of-lab/a")

	d.do(step{Do: "lock", Names: lab, Options: options{"where": []string{}}})
	awaitLab(3, 1)
	d.signal(os.Interrupt)
	d.want("cancelled")
	awaitLab(3, 0)
	d.do(step{Do: "lock", Names: lab, Options: options{"where": []string{}, "run_id": "r", "wait": 0}}).want(sameRun)
	d.do(step{Do: "check", Lock: "named"}).want("valid .*")

	d.do(step{Do: "lock", Lock: "next", Names: lab, Options: options{"where": []string{"os~=android"}}})
	awaitLab(3, 1)
	_, err := x.admin.ResourceSet(x.Context(), "lab/d", api.Labels{"os": "linux android", "serial": "new"})
	x.must(err)
	d.want("held .*")
	d.do(step{Do: "labels", Lock: "next"}).want("new new")
	d.do(step{Do: "release", Lock: "two"}).want("released")
	awaitLab(2, 0)
}

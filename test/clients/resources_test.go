package clients

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"lockd/client"
)

// shortTTL is the TTL, in seconds, of locks that must outlive it on a busy machine.
const shortTTL = 6

// keepsLockInCrowd has more requests wait than the process has files. They may fail, and the lock must not.
func keepsLockInCrowd(x *trial) {
	const ttl = 2 * shortTTL // on a busy machine, starting the crowd can stop the driver for seconds
	x.limitFiles(256)
	x.occupy("busy")
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Config: options{"ttl": ttl}}).want("held .*")
	for range 12 { // on a busy machine, the driver's own loop over all would block Node.js for too long
		d.do(step{Do: "start", Count: 50, Names: []any{"busy"}, Options: options{"wait": ttl + 1}}).want("started")
	}
	x.idle((ttl + 1) * time.Second)
	d.do(step{Do: "join"}).want(`((refused|unavailable)=\d+ ?)+`)
	d.do(step{Do: "check", Lock: "kept"}).want("valid .*")
	d.do(step{Do: "release", Lock: "kept"}).want("released")
	x.awaitLocks("busy")
}

// streamsCrowd has more requests wait than any client lets start at a time. Other acquires and a release
// must pass them.
func streamsCrowd(x *trial) {
	const waiters, burst = 300, 20
	var overHTTP atomic.Int32
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/keys/acquire") {
			overHTTP.Add(1)
		}
		node.ServeHTTP(w, r)
	})
	d := x.console()
	d.do(step{Do: "lock", Lock: "writer"}).want("held .*")
	d.do(step{Do: "start", Count: waiters, Lock: "#", Options: options{"shared": true}}).want("started")
	x.Await(patience, "all requests wait", func() bool {
		state, err := x.admin.LockGet(x.Context(), name, client.Most(1))
		return err == nil && state.WaiterCount == waiters
	})
	keyHolders := 0
	x.Await(patience, "an acquire uses the stream", func() bool {
		d.do(step{Do: "start", Count: burst, Lock: fmt.Sprint(keyHolders, "-#"), Key: true,
			Options: options{"limit": 1000}}).want("started")
		keyHolders += burst
		x.Await(patience, "the burst is served", func() bool {
			state, err := x.admin.KeyGet(x.Context(), name, client.Most(1))
			return err == nil && state.HolderCount == keyHolders
		})
		return int(overHTTP.Load()) < keyHolders
	})
	d.do(step{Do: "release", Lock: "writer"}).want("released")
	d.do(step{Do: "join"}).want(fmt.Sprint("held=", waiters+keyHolders))
}

// keepsLockWithoutFiles lets a waiting request take each idle connection while no new one can be opened.
func keepsLockWithoutFiles(x *trial) {
	x.limitFiles(256)
	x.occupy("busy")
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Config: options{"ttl": shortTTL}}).want("held .*")
	d.do(step{Do: "exhaust"}).want("exhausted")
	d.do(step{Do: "start", Count: 8, Names: []any{"busy"}, Options: options{"wait": shortTTL}}).want("started")
	x.idle((shortTTL + 1) * time.Second)
	d.do(step{Do: "check", Lock: "kept"}).want("valid .*")
	x.await(1, 0)
}

func blamesTheRightSide(x *trial) {
	const late = "lost .*this process.*"
	hold := func(ref string) *driver {
		d := x.console()
		d.do(step{Do: "lock", Names: []any{ref}, Config: options{"ttl": 3}}).want("held .*")
		return d
	}
	// An expiry that the stream reports after the pause has the same cause.
	paused, blocked := hold("paused"), hold("blocked")
	x.idle(500 * time.Millisecond)
	paused.signal(syscall.SIGSTOP)
	if x.language == "Go" || x.language == "Java" { // nothing but a pause stops all threads
		blocked.do(step{Do: "release"}).want("released")
	} else {
		blocked.do(step{Do: "block", Count: 4}).want("blocked")
		blocked.do(step{Do: "check"}).want(late)
	}
	x.awaitLocks()
	paused.signal(syscall.SIGCONT)
	x.idle(300 * time.Millisecond)
	paused.do(step{Do: "check"}).want(late)
	paused.do(step{Do: "release"}).want(late)

	cutOff := hold("cut-off")
	for _, n := range x.Nodes {
		pause(n)
		defer resume(n)
	}
	var line string
	x.Await(patience, "the lock is lost", func() bool {
		line = cutOff.do(step{Do: "check"}).next()
		return strings.HasPrefix(line, "lost ")
	})
	if strings.Contains(line, "this process") {
		x.Errorf("the cluster was silent, and the driver says %q", line)
	}
}

func closes(x *trial) {
	busy, d := x.occupy(name), x.console()
	d.do(step{Do: "lock", Client: "other", Lock: "other", Names: []any{"other"}}).want("held .*")
	d.do(step{Do: "start", Count: 20, Lock: "#", Names: []any{"held/#"}}).want("started")
	d.do(step{Do: "join"}).want("held=20")
	d.do(step{Do: "lock", Lock: "key", Key: true}).want("held .*")
	d.do(step{Do: "start", Count: 3}).want("started")
	x.await(1, 3)
	d.do(step{Do: "close"}).want("closed")
	if list, err := x.admin.LockList(x.Context(), client.Page{}); err != nil || len(list.Locks) != 2 {
		x.Errorf("after close, the locks are %+v, %v", list, err)
	}
	for _, lock := range []string{"0", "19", "key"} {
		d.do(step{Do: "check", Lock: lock}).want("lost .*")
	}
	d.do(step{Do: "join"}).want("(failed|lost|unavailable)=3")
	d.do(step{Do: "close"}).want("closed")
	d.do(step{Do: "lock", Names: []any{"later"}}).want(anyError + ".*closed.*")
	d.do(step{Do: "holders"}).want(anyError + ".*closed.*")
	d.do(step{Do: "check", Lock: "other"}).want("valid .*")
	d.do(step{Do: "lock", Client: "other", Key: true, Options: options{"wait": 0}}).want("held .*")
	x.must(busy.Release(x.Context()))
	x.awaitLocks("other")

	// Close also meets requests that are on their way, and a client that was never used.
	d.do(step{Do: "start", Client: "hasty", Count: 20, Names: []any{"hasty/#"}}).want("started")
	for _, each := range []string{"hasty", "unused", "other"} {
		d.do(step{Do: "close", Client: each}).want("closed")
	}
	d.do(step{Do: "join"}).want(`((failed|held|lost|unavailable)=\d+ ?)+`)
	x.awaitLocks()
}

// releasesAtExit closes no client, except in Go.
func releasesAtExit(x *trial) {
	d := x.console()
	for i := range 500 {
		ref := fmt.Sprint("many/", i)
		d.do(step{Do: "lock", Client: fmt.Sprint(i % 2), Lock: ref, Names: []any{ref}}).want("held .*")
	}
	x.must(d.in.Close())
	d.want("exit")
	x.awaitLocks()
	x.awaitNoSessions()
}

// leaksNothing allows that the session of an unclosed client expires, but not that it is renewed for ever.
func leaksNothing(x *trial) {
	x.limitFiles(256)
	d := x.console()
	for range 40 {
		d.do(step{Do: "churn", Count: 25, Config: options{"ttl": shortTTL}}).want("released")
	}
	x.awaitNoSessions()
	d.do(step{Do: "lock"}).want("held .*")
}

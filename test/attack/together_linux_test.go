package attack

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockd/test/real"
)

// Several attacks run at the same time, while operators and machines do their worst. Ordinary clients
// may be slow then, but they keep their sessions and their locks.
func TestEverythingAtOnce(t *testing.T) {
	if !real.Long() || *which != "all" {
		t.Skip("run 'make attack' for this test")
	}
	x := &trial{flags: []string{"--snapshot-entries=500", "--snapshot-interval=1s"}}
	c := x.cluster(t)
	c.StartAll()
	o := startOrdinary(c.Nodes)
	defer o.stop()
	c.Await(startTime, "the ordinary clients work", func() bool { return o.cycles() > startCycles })
	status, token := acquireKept(t, c, "owner")
	if status != http.StatusOK || token == 0 {
		t.Fatalf("status %d, token %d", status, token)
	}

	ctx, cancel := context.WithTimeout(t.Context(), attackTime)
	witness := newAttacker(ctx, c.Nodes, o)
	r := &result{name: "everything at once"}
	watches := x.watch(c)
	var hostile sync.WaitGroup
	defer func() { cancel(); hostile.Wait() }()
	// The attacks share one address, so a flood would hold up the preparations of the others.
	withPreparations := chosen("many-lists,unread-refusals,stored-refusals,unread-http1")
	var prepared sync.WaitGroup
	prepared.Add(len(withPreparations))
	launch := func(attacks []attack, beforeStrike func()) {
		for _, attack := range attacks {
			a := newAttacker(ctx, c.Nodes, o)
			a.beforeStrike = beforeStrike
			hostile.Go(func() {
				attack.run(a) // its own verdict and proof assume healthy nodes
				a.running.Wait()
				a.http.CloseIdleConnections()
			})
		}
	}
	launch(withPreparations, func() { prepared.Done(); prepared.Wait() })
	prepared.Wait()
	launch(chosen("peer-noise,million-sessions,many-statuses"), nil)
	hostile.Go(func() {
		for wait(ctx, cycleEvery) {
			releaseFromAWebPage(ctx, c)
		}
	})
	if missing := awaitLoad(witness); missing != "" {
		t.Fatal("the attacks did not happen: " + missing)
	}
	mistreat(t, c)
	watches = append(watches, x.watch(c)...) // one node has a new process
	cancel()
	hostile.Wait()
	wait(t.Context(), aftermath)
	o.stop()
	r.lost = o.lost
	r.countEnded(c)
	r.peak = r.endWatches(watches)

	r.restartAll(t, c, x)
	r.check(t)
	if status, _ := acquireKept(t, c, "thief"); status != http.StatusConflict {
		t.Errorf("another run got status %d for the lock", status)
	}
	if _, now := acquireKept(t, c, "owner"); now != token {
		t.Errorf("the owner has token %d, and had %d", now, token)
	}
}

// awaitLoad waits until the first node shows the load of the attacks. It returns what is missing, or "".
func awaitLoad(witness *attacker) string {
	witness.awaitRise(0, 1000, liveSessions)
	witness.awaitRise(0, 10, responses("GET /v1/keys", http.StatusOK))
	witness.awaitRise(0, 100, responses("GET /v1/status", http.StatusOK))
	witness.awaitRise(0, 100, responses("POST /v1/locks/acquire", http.StatusConflict))
	witness.awaitRise(0, 1, refusals(forbidden))
	return witness.missing()
}

// mistreat harms one node after the other, and leaves all of them running.
func mistreat(t *testing.T, c *real.Cluster) {
	image := c.Followers()[0].Copy("image")
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGHUP)
	}
	paused := c.Leader() // its clock jumps, as in a virtual machine that was suspended
	paused.Signal(syscall.SIGSTOP)
	wait(t.Context(), time.Second)
	paused.Signal(syscall.SIGCONT)
	c.AwaitReady(c.Nodes...)

	image.Launch()
	c.Await(restartTime, "the old copy ends", func() bool { return !image.Running() && image.Said("this member runs elsewhere") })

	full := c.Leader()
	if err := unix.Prlimit(full.PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{}, nil); err != nil {
		t.Fatal(err)
	}
	c.Await(restartTime, "the leader that cannot write ends", func() bool { return !full.Running() })
	full.Start()
	c.AwaitReady(c.Nodes...)
}

func acquireKept(t *testing.T, c *real.Cluster, run string) (status int, token uint64) {
	status, answer := send(t.Context(), c.HTTP, http.MethodPost, c.Nodes[0].URL+"/v1/keys/acquire", `{"key":"kept","persistent":true,"run_id":"`+run+`"}`)
	var grant struct{ Token uint64 }
	_ = json.Unmarshal(answer, &grant) // a refusal has no token
	return status, grant.Token
}

// releaseFromAWebPage sends what a page can send after DNS rebinding.
func releaseFromAWebPage(ctx context.Context, c *real.Cluster) {
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, c.Nodes[0].URL+"/v1/keys/release", strings.NewReader(`{"key":"kept","run_id":"owner"}`))
	r.Host, r.Header = "evil.example", http.Header{"Origin": {"http://evil.example"}, "Content-Type": {"application/json"}}
	if response, err := c.HTTP.Do(r); err == nil {
		_ = response.Body.Close()
	}
}

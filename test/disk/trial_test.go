//go:build linux

package disk

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// A trial is a cluster together with all holds that it has acknowledged.
type trial struct {
	*real.Cluster
	t       *testing.T
	granted map[string]grant
	// tried counts the keys, and highest is the highest token so far.
	tried   int
	highest uint64
	// reason is sent with each acquire.
	reason string
}

type grant struct {
	run   string
	token uint64
}

func newTrial(t *testing.T, args ...string) *trial {
	return &trial{t: t, Cluster: real.New(t, binaries, 3, args...), granted: make(map[string]grant)}
}

// call sends one request to the node. It returns an error unless the answer is 200.
func (x *trial) call(n *real.Node, method, path string, body, answer any) error {
	client := httpcall.Client{HTTP: x.HTTP, Timeout: callTime}
	return client.Do(context.Background(), method, n.URL+path, body).OK(answer)
}

// hold acquires a new key for a new run, and remembers the hold.
func (x *trial) hold(through *real.Node) error {
	x.t.Helper()
	x.tried++
	key, run := fmt.Sprintf("key-%d", x.tried), fmt.Sprintf("run-%d", x.tried)
	var got api.KeyAcquired
	acquire := api.KeyAcquire{Key: key, Persistent: true, RunID: run, Reason: x.reason}
	if err := x.call(through, http.MethodPost, "/v1/keys/acquire", acquire, &got); err != nil {
		return err
	}
	if got.Token <= x.highest {
		x.t.Errorf("%s got token %d after token %d", key, got.Token, x.highest)
	}
	x.highest = got.Token
	x.granted[key] = grant{run: run, token: got.Token}
	return nil
}

// holdMany acquires that many keys, through the nodes in turn.
func (x *trial) holdMany(count int, through ...*real.Node) {
	x.t.Helper()
	for i := range count {
		x.Await(serveTime, "a key is acquired", func() bool { return x.hold(through[i%len(through)]) == nil })
	}
}

// serves waits until each node grants a key.
func (x *trial) serves(through ...*real.Node) {
	x.t.Helper()
	for _, n := range through {
		began := time.Now()
		x.Await(serveTime, "a key is acquired through "+n.Name, func() bool { return x.hold(n) == nil })
		x.t.Logf("%s serves after %v", n.Name, time.Since(began).Round(time.Millisecond))
	}
}

// nothingLost reads every acknowledged hold.
func (x *trial) nothingLost(through *real.Node) {
	x.t.Helper()
	for key, want := range x.granted {
		var got api.KeyState
		x.Await(serveTime, key+" is read", func() bool { return x.call(through, http.MethodGet, "/v1/keys/"+key, nil, &got) == nil })
		if len(got.Holders) != 1 || got.Holders[0].RunID != want.run || got.Holders[0].Token != want.token {
			x.t.Errorf("%s was acknowledged to %+v; now: %+v", key, want, got.Holders)
		}
	}
}

// lead makes the node the leader.
func (x *trial) lead(n *real.Node) {
	x.t.Helper()
	x.Await(serveTime, n.Name+" leads", func() bool {
		return n.Leads() || x.call(n, http.MethodPost, "/v1/leader/transfer", api.LeaderTransfer{To: n.Name}, nil) == nil && n.Leads()
	})
}

func (x *trial) others(than *real.Node) []*real.Node {
	var others []*real.Node
	for _, n := range x.Nodes {
		if n != than {
			others = append(others, n)
		}
	}
	return others
}

// clearLog empties the node's log, so that Said sees later messages only.
func (x *trial) clearLog(n *real.Node) {
	x.t.Helper()
	if err := os.Truncate(n.Log, 0); err != nil {
		x.t.Fatal(err)
	}
}

// said checks that the node has ended with exit code 1, and that its log has all these words.
func (x *trial) said(n *real.Node, words ...string) {
	x.t.Helper()
	if code := n.ExitCode(); code != 1 {
		x.t.Errorf("%s: exit code %d, want 1", n.Name, code)
	}
	for _, word := range words {
		if !n.Said(word) {
			text, _ := os.ReadFile(n.Log)
			x.t.Errorf("%s does not say %q:\n%s", n.Name, word, text)
		}
	}
}

package clients

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// inEachLanguageWith runs a test on nodes with TLS that allow only that many connections, which is at most 512.
func inEachLanguageWith(t *testing.T, connections int, test func(*trial)) {
	needDrivers(t)
	if !real.Long() {
		t.Skip("takes long: run 'make clients LENGTH=long'")
	}
	for _, language := range languages {
		t.Run(language.name, func(t *testing.T) {
			t.Parallel()
			x := newTrial(t, language.command, true)
			x.env = append(x.env, "LOCKD_CREDENTIALS="+real.Credentials())
			for _, n := range x.Nodes {
				n.Kill()
				n.Prefix = []string{"sh", "-c", fmt.Sprintf(`ulimit -n %d; exec "$0" "$@"`, 2*connections)}
			}
			x.StartAll()
			test(x)
		})
	}
}

// startClient starts a process that locks ref, because the clients of one process may share their connections.
func (x *trial) startClient(ref string, with options) *driver {
	config := options{"ttl": measuredTTL.Seconds()}
	return x.console().do(step{Do: "lock", Names: []any{ref}, Config: config, Options: with})
}

func (x *trial) startHolders(count int) (holders []*driver) {
	for i := range count {
		holders = append(holders, x.startClient(fmt.Sprint("held/", i), nil))
		holders[i].want("held .*")
	}
	return holders
}

func wantValid(holders []*driver) {
	for _, d := range holders {
		d.do(step{Do: "check"}).want("valid .*")
	}
}

// A node with 256 MiB has 3.5 connections for each of 1 000 clients.
func TestAFleetKeepsItsLocksAndPlaces(t *testing.T) {
	const holders, waiters = 12, 4
	inEachLanguageWith(t, (holders+waiters)*7/2, func(x *trial) {
		x.occupy(name)
		held := x.startHolders(holders)
		for range waiters {
			x.startClient(name, nil)
		}
		before := x.await(1, waiters).Waiters
		x.idle(3 * measuredTTL)
		status, err := x.admin.Status(x.Context())
		if x.must(err); len(status.Obstacles) > 0 {
			x.Errorf("a healthy fleet causes the warnings %+v", status.Obstacles)
		}
		x.Leader().Kill()
		x.idle(measuredTTL)
		x.StartAll()
		for _, n := range x.Nodes {
			n.Stop()
			x.StartAll()
			x.idle(2 * time.Second)
		}
		x.idle(measuredTTL)
		wantValid(held)
		isSame := func(a, b api.Wait) bool { return a.Request == b.Request }
		if after := x.await(1, waiters).Waiters; !slices.EqualFunc(before, after, isSame) {
			x.Errorf("the queue was %+v, and is %+v", before, after)
		}
	})
}

func TestANewcomerLearnsOfTheLimitAndHoldersKeepTheirLocks(t *testing.T) {
	const connections = 40
	inEachLanguageWith(t, connections, func(x *trial) {
		held := x.startHolders(3)
		for i := range 3 * connections {
			c := newGoClient(x.T, client.Config{
				Addrs: []string{x.Nodes[i%3].URL}, Credentials: real.Credentials(),
				TTL: measuredTTL, Logger: slog.New(slog.DiscardHandler),
			})
			go func() { _, _ = c.Lock(x.Context(), fmt.Sprint("others/", i)) }() // about half of them must wait
			x.idle(20 * time.Millisecond)
		}
		x.idle(2 * measuredTTL)
		x.startClient(name, options{"wait": 0}).want("unavailable .*limit of connections.*more memory.*")
		wantValid(held)
	})
}

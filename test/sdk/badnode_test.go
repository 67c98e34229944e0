package sdk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/badnode"
)

// callTime is how long lockctl waits for an answer.
const callTime = 5 * time.Second

// A bad node stands in the place of the leader, and the client asks it first. The others can do
// everything.
func TestOneBadNodeCostsNothing(t *testing.T) {
	nodes, err := startCluster(3)
	if err != nil {
		t.Fatal(err)
	}
	defer stopAll(t, nodes)
	leader := must[*api.Leader](t)(connect(t, nodes[0].url, nodes[1].url, nodes[2].url).Leader(within(t))).ClientURL
	var good []string
	for _, n := range nodes {
		if n.url != leader {
			good = append(good, n.url)
		}
	}
	ca := filepath.Join(t.TempDir(), "ca")
	if err := os.WriteFile(ca, badnode.Authority(), 0o600); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for _, kind := range badnode.Kinds() {
		bad := kind.Start(t, leader)
		all.Go(func() {
			for _, plain := range []bool{false, true} {
				name := fmt.Sprintf("%s, plain %t", kind.Name, plain)
				cfg := client.Config{
					Addrs: append([]string{bad}, good...), CACert: ca, PlainHTTP: plain, Logger: slog.New(slog.DiscardHandler),
				}
				if err := useAll(cfg, name); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
	all.Wait()
}

// preferringFirst returns a client that asks the first address first. Clients choose at random, and
// export nothing to see or change that.
func preferringFirst(cfg client.Config) (*client.Client, error) {
	for {
		c, err := client.New(cfg)
		if err != nil {
			return nil, err
		}
		nodes := reflect.ValueOf(c).Elem().FieldByName("nodes").Elem()
		if nodes.FieldByName("own").Pointer() == nodes.FieldByName("given").Index(0).Pointer() {
			return c, nil
		}
	}
}

// useAll does all kinds of calls. The first goes to the first node.
func useAll(cfg client.Config, name string) error {
	c, err := preferringFirst(cfg)
	if err != nil {
		return err
	}
	var guard *client.Guard
	for _, call := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"lock", func(ctx context.Context) (err error) { guard, err = c.Lock(ctx, name); return err }},
		{"list", func(ctx context.Context) error { _, err := c.LockList(ctx, client.Page{}); return err }},
		{"acquire", func(ctx context.Context) error {
			_, err := c.KeyAcquire(ctx, api.KeyAcquire{Key: name, Persistent: true, RunID: name})
			return err
		}},
		{"give back", func(ctx context.Context) error {
			_, err := c.KeyRelease(ctx, api.KeyRelease{Key: name, RunID: name})
			return err
		}},
		{"release", func(ctx context.Context) error { return guard.Release(ctx) }},
		{"close", c.Close},
	} {
		ctx, cancel := context.WithTimeout(context.Background(), callTime)
		err := call.do(ctx)
		cancel()
		if err != nil {
			return errors.Join(fmt.Errorf("%s: %w", call.name, err), c.Close(context.Background()))
		}
	}
	return nil
}

func TestWithoutGoodNodesTheErrorSaysWhatIsWrongWithEach(t *testing.T) {
	says := map[string]string{
		"refuses connections": "connection refused",
		"captive portal":      "something other than lockd answered 200 OK",
		"unknown authority":   "certificate signed by unknown authority",
	}
	var want, addrs []string
	for _, kind := range badnode.Kinds() {
		if text := says[kind.Name]; text != "" {
			addrs = append(addrs, kind.Start(t, ""))
			want = append(want, text)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, err := connect(t, addrs...).Leader(ctx)
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v, want the one of the context", err)
	}
	for i := range addrs {
		if !slices.ContainsFunc(strings.Split(fmt.Sprint(err), "\n"), func(line string) bool {
			return strings.Contains(line, addrs[i]) && strings.Contains(line, want[i])
		}) {
			t.Errorf("the error does not say that %s has %q: %v", addrs[i], want[i], err)
		}
	}
}

func TestRequestsLeaveAStreamThatDeliversLateOrNothing(t *testing.T) {
	for _, tc := range []struct {
		delivered int
		delay     time.Duration
		atMost    time.Duration
	}{
		{4, 0, 10 * time.Second},
		{0, 0, 2 * time.Second}, // less than a request waits for its answer
		{math.MaxInt, 3 * time.Second, 2 * time.Second},
	} {
		t.Run(fmt.Sprint(tc.delivered, " messages after ", tc.delay), func(t *testing.T) {
			var opened atomic.Int32
			c := connect(t, badnode.BadWebSocket(t, os.Getenv("LOCKD_ADDR"), tc.delivered, tc.delay, &opened))
			began := time.Now()
			for i := range 5 {
				release(t, must[*client.Guard](t)(c.Lock(within(t), fmt.Sprint("silent/stream/", i))))
			}
			if n, took := opened.Load(), time.Since(began); n != 1 || took > tc.atMost {
				t.Errorf("%d streams, %v", n, took)
			}
		})
	}
}

package sdk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/gate"
)

func TestARefusalSaysWhatIsInTheWay(t *testing.T) {
	ctx := within(t)
	c, _ := wired(t, func(cfg *client.Config) { cfg.Name, cfg.LockDelay = "deployer", time.Minute })
	held := must[*client.Guard](t)
	who := []client.Option{client.WithRun("job-9"), client.Reason("v42")}
	held(c.Lock(ctx, "no/ref", who...))
	held(c.Lock(ctx, "in/db", who...))
	key := held(c.AcquireKey(ctx, "no/key", append(who, client.Limit(2))...)).Context()
	held(c.Lock(ctx, "no/tree", append(who, client.Tree())...))
	release(t, held(c.Lock(ctx, "no/window", client.MinHold(time.Hour))))
	broken := held(c.Lock(ctx, "no/delay"))
	must[*api.BrokenAnswer](t)(c.LockBreak(ctx, api.LockBreak{Ref: "no/delay", Token: broken.Token(), Reason: "a test"}))
	held(c.RLock(ctx, "no/queue"))
	go func() { _, _ = c.Lock(ctx, "no/queue", client.WithRun("writer")) }()
	for must[*api.LockState](t)(c.LockGet(ctx, "no/queue")).WaiterCount == 0 {
	}
	for range gate.MaxBlockers + 1 {
		held(c.RLock(ctx, "no/readers"))
	}
	held(c.RLock(ctx, "over/a"))
	go func() { _, _ = c.Lock(ctx, "over", client.Tree()) }()
	for must[*api.LockState](t)(c.LockGet(ctx, "over")).WaiterCount == 0 {
	}

	holder := fmt.Sprintf(`held by run job-9 since 20\S+ \(\S+\), deployer@\S+ \(pid %d\): v42$`, os.Getpid())
	for _, tc := range []struct {
		err  error
		want string
	}{
		{errorOf(c.TryLock(ctx, "no/ref")), "no/ref is " + holder},
		{errorOf(c.Lock(ctx, "no/ref", client.Wait(time.Millisecond*200))), "no/ref is " + holder},
		{errorOf(c.AcquireKey(ctx, "no/key", client.NoWait())), "key no/key is " + holder},
		{errorOf(c.TryLock(ctx, "no/tree/leaf")), "no/tree/leaf is below the tree no/tree, which is " + holder},
		{errorOf(c.TryLock(ctx, "in", client.Tree())), "the tree in contains in/db, which is " + holder},
		{errorOf(c.TryLock(ctx, "no/window")), "no/window is blocked until 20"},
		{errorOf(c.TryLock(ctx, "no/delay")), "no/delay is blocked for the lock delay"},
		{errorOf(c.TryLock(ctx, "no/queue", client.Shared())), "no/queue has a queue, and"},
		{errorOf(c.TryLock(ctx, "over/b")), "over/b has a queue above or below it"},
		{errorOf(c.TryLock(ctx, "no/readers")), `\(and 9 more\); there may be more$`},
		{errorOf(c.Lock(ctx, "no/ref", client.WithRun("writer"))), "already waiting for another lock"},
		{errorOf(c.AcquireKey(key, "no/key", append(who, client.Limit(1))...)), "limit 2 and cannot lower it; release"},
	} {
		if !errors.As(tc.err, new(*client.Error)) || !regexp.MustCompile(tc.want).MatchString(tc.err.Error()) {
			t.Errorf("%v\nwant %s", tc.err, tc.want)
		}
	}
}

func TestADeadlineTellsContentionFromAnOutage(t *testing.T) {
	nodes := must[[]*lockd](t)(startCluster(1))
	ctx := within(t)
	holder := openAt(t, []string{nodes[0].url})
	must[*api.LockAcquired](t)(holder.LockAcquire(ctx, api.LockAcquire{Ref: "a", Persistent: true, RunID: "r"}))
	var clients []*client.Client
	for _, isPlain := range []bool{false, true} {
		clients = append(clients, must[*client.Client](t)(client.New(client.Config{
			Addrs: []string{nodes[0].url}, PlainHTTP: isPlain,
		})))
	}
	want := func(is, isNot error) {
		for _, c := range clients {
			limited, cancel := context.WithTimeout(ctx, 3*time.Second)
			_, err := c.Lock(limited, "a")
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, is) || errors.Is(err, isNot) {
				t.Errorf("got %v, want the deadline and %v", err, is)
			}
		}
	}
	want(client.ErrOccupied, client.ErrUnavailable)
	stopAll(t, nodes)
	want(client.ErrUnavailable, client.ErrOccupied)
	gone, cancel := context.WithCancel(ctx)
	cancel()
	for _, c := range clients {
		_ = c.Close(gone) // no node can close a session
	}
}

// conflictsOf returns the references that an ErrOccupied names, or its key.
func conflictsOf(t *testing.T, err error) (names []string) {
	t.Helper()
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || !errors.Is(err, client.ErrOccupied) {
		t.Fatalf("want ErrOccupied, got %v", err)
	}
	if p := refusal.Problem; p.Waiting != nil {
		names = append(names, "key "+p.Key)
	}
	for _, conflict := range refusal.Problem.Conflicts {
		names = append(names, conflict.Ref)
	}
	return names
}

func TestADeadlineInTheQueueNamesWhatWasRequested(t *testing.T) {
	ctx, c, refs := within(t), connect(t), poolOf(t, "ab")
	a, b := refs[0].Ref, refs[1].Ref
	defer release(t, must[*client.Guard](t)(c.Lock(ctx, a)))
	defer release(t, must[*client.Guard](t)(c.AcquireKey(ctx, a)))
	limited, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	ofKey := make(chan error, 1)
	go func() { ofKey <- errorOf(c.AcquireKey(limited, a)) }()
	if got := conflictsOf(t, errorOf(c.LockAll(limited, refs))); !slices.Equal(got, []string{a, b}) {
		t.Errorf("references: %q", got)
	}
	if got := conflictsOf(t, <-ofKey); !slices.Equal(got, []string{"key " + a}) {
		t.Errorf("a key: %q", got)
	}
}

func TestALimitedWaitFailsWithoutAQuorum(t *testing.T) {
	nodes := must[[]*lockd](t)(startCluster(3))
	ctx, c := within(t), openAt(t, []string{nodes[0].url, nodes[1].url, nodes[2].url})
	release(t, must[*client.Guard](t)(c.Lock(ctx, "quorum", client.TTL(2*time.Second))))
	leader := must[*api.Leader](t)(c.Leader(ctx)).ClientURL
	for _, n := range nodes {
		if n.url == leader { // it accepts the command, and cannot commit it
			defer stopAll(t, []*lockd{n})
		} else {
			stopAll(t, []*lockd{n})
		}
	}
	if _, err := c.TryLock(ctx, "quorum", client.TTL(2*time.Second)); !errors.Is(err, client.ErrUnavailable) {
		t.Error(err)
	}
	_ = c.Close(ctx) // no node can close a session
}

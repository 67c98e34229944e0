package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"lockd/api"
	"lockd/client"
)

// Only one process at a time makes the backup. The next one learns whether it has failed.
func Example() {
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	err = c.WithLock(context.Background(), "jobs/backup", func(ctx context.Context, guard *client.Guard) error {
		fmt.Println("holding", guard.Refs())
		return ctx.Err() // the context is done if the lock is lost
	})
	fmt.Println(err)
	// Output:
	// holding [jobs/backup]
	// <nil>
}

// Only one process at a time builds the report.
func ExampleClient_Lock() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	guard, err := c.Lock(ctx, "reports/daily")
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Release(ctx)

	// The context ends if the lock is lost.
	build := func(ctx context.Context) error { return ctx.Err() }
	fmt.Println("built:", build(guard.Context()) == nil)
	// Output: built: true
}

// The export runs until it has succeeded once in 12 hours. An early return or a panic is no success.
func ExampleGuard_Succeed() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	daily := func(export func(context.Context) error) error {
		guard, err := c.TryLock(ctx, "jobs/export", client.MinHold(12*time.Hour), client.UntilSuccess())
		if err != nil {
			return err
		}
		defer guard.Release(ctx) // changes nothing after Succeed
		if err := export(guard.Context()); err != nil {
			return err
		}
		return guard.Succeed(ctx)
	}
	fmt.Println(daily(func(context.Context) error { return errors.New("disk full") }))
	fmt.Println(daily(context.Context.Err))
	fmt.Println("done for today:", errors.Is(daily(context.Context.Err), client.ErrOccupied))
	// Output:
	// disk full
	// <nil>
	// done for today: true
}

// The second pipeline does not wait. It learns who holds the lock.
func ExampleClient_TryLock() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	guard, err := c.Lock(ctx, "deploy/web", client.WithRun("pipeline-41"))
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Release(ctx)

	_, err = c.TryLock(ctx, "deploy/web", client.WithRun("pipeline-42"))
	var refusal *client.Error
	if errors.Is(err, client.ErrOccupied) && errors.As(err, &refusal) {
		for _, hold := range refusal.Problem.Conflicts[0].Holders {
			fmt.Println("held by", hold.RunID)
		}
	}
	// Output: held by pipeline-41
}

// Readers share a lock. A writer waits for all of them.
func ExampleClient_RLock() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	for range 2 {
		reader, err := c.RLock(ctx, "config/routes")
		if err != nil {
			log.Fatal(err)
		}
		defer reader.Release(ctx)
	}
	_, err = c.TryLock(ctx, "config/routes")
	fmt.Println("the writer has to wait:", errors.Is(err, client.ErrOccupied))
	// Output: the writer has to wait: true
}

// During the upgrade of a database, no service below "prod" can be deployed.
func ExampleTree() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	upgrade, err := c.Lock(ctx, "prod", client.Tree(), client.Reason("database upgrade"))
	if err != nil {
		log.Fatal(err)
	}
	_, err = c.TryLock(ctx, "prod/eu/web")
	fmt.Println("locked:", errors.Is(err, client.ErrOccupied))

	if err := upgrade.Release(ctx); err != nil {
		log.Fatal(err)
	}
	deploy, err := c.TryLock(ctx, "prod/eu/web")
	if err != nil {
		log.Fatal(err)
	}
	defer deploy.Release(ctx)
	fmt.Println("deploying")
	// Output:
	// locked: true
	// deploying
}

// At most two backups run at the same time.
func ExampleLimit() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	for n := 1; n <= 3; n++ {
		slot, err := c.TryLock(ctx, "backups", client.Limit(2))
		if errors.Is(err, client.ErrOccupied) {
			fmt.Println("backup", n, "has to wait")
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		defer slot.Release(ctx)
		fmt.Println("backup", n, "runs in slot", slot.Slot())
	}
	// Output:
	// backup 1 runs in slot 0
	// backup 2 runs in slot 1
	// backup 3 has to wait
}

// A test takes any free device. One device is out of service for two hours.
func ExampleAny() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	repair := api.LockAcquire{Ref: "lab/galaxy", Persistent: true, RunID: "repair", Reason: "screen broken"}
	repair.HoldFor = api.Duration(2 * time.Hour)
	if _, err := c.LockAcquire(ctx, repair); err != nil {
		log.Fatal(err)
	}

	device, err := c.LockAll(ctx, []client.Ref{{Ref: "lab/galaxy"}, {Ref: "lab/pixel"}}, client.Any(1))
	if err != nil {
		log.Fatal(err)
	}
	defer device.Release(ctx)
	fmt.Println("testing on", device.Refs()[0])
	// Output: testing on lab/pixel
}

// A worker leads until it gets SIGTERM. If it loses the lock, it stops working and campaigns again.
func Example_leaderElection() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	lead := func(ctx context.Context, guard *client.Guard) error {
		fmt.Println("leading")
		terminate()
		<-ctx.Done() // a real leader works until then, and stores guard.Token() before its first read
		return nil
	}
	err = c.Campaign(ctx, "elections/scheduler", lead, client.Reason("worker-1"))
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
	fmt.Println("resigned")
	// Output:
	// leading
	// resigned
}

// terminate stands for the service manager, which stops the process.
func terminate() {
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = self.Signal(syscall.SIGTERM)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// A follower learns where the leader is. The candidates pass their addresses as the reason.
func ExampleClient_Observe() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	guard, err := c.Lock(ctx, "elections/primary", client.Reason("10.0.0.7:5432"))
	if err != nil {
		log.Fatal(err)
	}
	for leader, err := range c.Observe(ctx, "elections/primary") {
		if err != nil {
			log.Fatal(err)
		}
		if leader == nil {
			fmt.Println("no leader")
			break
		}
		fmt.Println("the leader is at", leader.Reason)
		_ = guard.Release(ctx) // the leader resigns
	}
	// Output:
	// the leader is at 10.0.0.7:5432
	// no leader
}

// storage is what the lock protects. It refuses a token that is lower than one it has seen:
// the writer was paused and does not know yet that it has lost the lock.
type storage struct {
	mu           sync.Mutex
	highestToken uint64
	value        string
}

var errStale = errors.New("refused: there is a later holder")

// read stores the token too, so that an earlier holder cannot change the value afterwards.
func (s *storage) read(token uint64) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token < s.highestToken {
		return "", errStale
	}
	s.highestToken = token
	return s.value, nil
}

func (s *storage) write(token uint64, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token < s.highestToken {
		return errStale
	}
	s.highestToken, s.value = token, value
	return nil
}

// Fencing tokens protect the storage from a holder that was paused and has lost its lock.
func ExampleGuard_Token() {
	ctx := context.Background()
	c, err := client.Default()
	if err != nil {
		log.Fatal(err)
	}
	s := storage{value: "first"}
	paused, err := c.Lock(ctx, "accounts")
	if err != nil {
		log.Fatal(err)
	}
	oldToken := paused.Token()
	if err := paused.Release(ctx); err != nil { // stands for the expiry of the lock
		log.Fatal(err)
	}
	next, err := c.Lock(ctx, "accounts")
	if err != nil {
		log.Fatal(err)
	}
	defer next.Release(ctx)
	value, err := s.read(next.Token())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("paused holder:", s.write(oldToken, "late"))
	fmt.Println("next holder:", s.write(next.Token(), value+", second"))
	fmt.Println("stored:", s.value)
	// Output:
	// paused holder: refused: there is a later holder
	// next holder: <nil>
	// stored: first, second
}

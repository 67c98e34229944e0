package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/bench/peers/floor"
)

// ttl is short enough for a lease to run out within a measurement.
const ttl = 3 * time.Second

// errLost reports that a lock was no longer held at its release.
var errLost = errors.New("lost")

// A cycle acquires a lock and releases it.
type cycle func(ctx context.Context, name string) error

// A library is a way to use a lock service.
type library interface {
	// caller returns the cycle of the ith caller. contended is set if callers share a lock.
	caller(ctx context.Context, i int, contended bool) cycle
	// witnessLost reports whether the lock that the program has held from its start is lost.
	witnessLost() bool
}

func main() {
	if len(os.Args) >= 4 && os.Args[1] == "serve-floor" {
		log.Fatal(floor.Serve(os.Args[2], os.Args[3], os.Args[4:]))
	}
	libraries := map[string]func(context.Context, []string) library{
		"lockd": openLockd, "etcd": openEtcd, "floor": openFloor,
		"http": openHTTP(lockdCycle), "gateway": openHTTP(gatewayCycle), "consul": openHTTP(consulCycle),
	}
	if len(os.Args) != 2 || libraries[os.Args[1]] == nil {
		log.Fatal("usage: callers lockd|etcd|floor|http|gateway|consul")
	}
	ctx := context.Background()
	lib := libraries[os.Args[1]](ctx, strings.Split(os.Getenv("LOCKD_ADDR"), ","))
	for {
		var callers, locks, millis int
		if _, err := fmt.Scanln(&callers, &locks, &millis); err != nil {
			return
		}
		run(ctx, lib, callers, locks, time.Duration(millis)*time.Millisecond)
	}
}

// run makes the callers repeat their cycles for duration, and prints the result.
func run(ctx context.Context, lib library, callers, locks int, duration time.Duration) {
	all := make([]cycle, callers)
	for i := range all {
		all[i] = lib.caller(ctx, i, locks < callers)
	}
	var cycles, lost atomic.Int64
	var group sync.WaitGroup
	began := time.Now()
	for i, cycle := range all {
		group.Go(func() {
			for name := fmt.Sprint("w/", i%locks); time.Since(began) < duration; {
				switch err := cycle(ctx, name); {
				case err == nil:
					cycles.Add(1)
				case errors.Is(err, errLost):
					lost.Add(1)
				default:
					log.Fatal(err)
				}
			}
		})
	}
	group.Wait()
	fmt.Println(cycles.Load(), time.Since(began).Seconds(), lost.Load(), lib.witnessLost())
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

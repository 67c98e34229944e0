package testenv

import (
	"runtime/debug"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Both limits are in real time. Tests of this package shorten them.
var (
	// failedLimit is how long a test may keep running after it has failed.
	failedLimit = 30 * time.Second
	// shortLimit is how long a test may run with -short, where it should take five seconds at most.
	shortLimit = 5 * time.Minute
)

// Bubble is synctest.Test for code with tickers or retries, which keep synctest from detecting a
// deadlock. If the test hangs, Bubble panics with the test's messages and all stacks.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	var watchdog sync.WaitGroup
	defer watchdog.Wait()
	done := make(chan struct{})
	defer close(done)
	watchdog.Go(func() { watch(t, done) })
	synctest.Test(t, test)
}

func watch(t *testing.T, done <-chan struct{}) {
	began, hadFailed := time.Now(), false
	for {
		select {
		case <-done:
			return
		case <-time.After(failedLimit):
		}
		if hadFailed || testing.Short() && time.Since(began) > shortLimit {
			abort(t)
		}
		hadFailed = t.Failed()
	}
}

func abort(t *testing.T) {
	message := t.Name() + " hangs"
	debug.SetTraceback("all")
	// Package testing prints the messages of a test only if it or a subtest panics.
	t.Run("watchdog", func(*testing.T) { panic(message) })
	panic(message) // -run has excluded the subtest
}

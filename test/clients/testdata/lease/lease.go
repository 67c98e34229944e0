package client

import (
	"fmt"
	"os"
	"slices"
	"time"
)

// The comparison compiles this file into package client. It records each new low of the process's leases.
func init() {
	file, err := os.OpenFile(os.Getenv("LOCKD_TEST_LEASES"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return // the leases of this process are not measured
	}
	go func() {
		least := time.Hour
		for range time.Tick(100 * time.Millisecond) {
			for _, s := range sessionsOfProcess() {
				if left := s.leaseLeft(); left < least {
					least = left
					fmt.Fprintln(file, left.Seconds())
				}
			}
		}
	}()
}

func sessionsOfProcess() (all []*session) {
	thisProcess.mu.Lock()
	clients := slices.Clone(thisProcess.connected)
	thisProcess.mu.Unlock()
	for _, c := range clients {
		all = append(all, c.openSessions()...)
	}
	return all
}

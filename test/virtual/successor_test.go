package virtual

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// The member behind the firewall has as long a log as any, the lowest id, and asks for votes all the time.
// If it won, the others would have to find out a second leader, and 10 s are too short for both.
func TestALeaderThatHangsIsNotFollowedByAMemberThatNobodyReaches(t *testing.T) {
	for phase := time.Duration(0); phase < time.Second; phase += 130 * time.Millisecond {
		t.Run(fmt.Sprint(phase), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1, 1, logs())
				w.founders = append(w.founders, w.addMachine(), w.addMachine())
				w.startAll()
				w.awaitVoters()
				w.lead("n1")
				w.sleep(3*time.Second + phase)
				w.setHealthy(false)
				w.network.wall("n2")
				w.blockRaft("n1", 20*time.Second)
				began := time.Now()
				serves := func() bool {
					return w.send("n3", http.MethodDelete, "/v1/runs/nobody", nil, 200*time.Millisecond).ok()
				}
				for !serves() && w.sleep(time.Millisecond) {
					if time.Since(began) > 6*time.Second {
						w.violated("no command succeeds, and %q leads", w.leader())
					}
				}
				w.sleep(20 * time.Second)
				w.recover("the hang")
				w.finishClients()
				w.stopAll()
			})
		})
	}
}

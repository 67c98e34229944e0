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

// An election on slow disks may cost holders their locks, so only a far slower leader is worth one.
func TestASlowLeaderBesideASlowVoterStaysUntilItIsThreeTimesAsSlow(t *testing.T) {
	const sync = 800 * time.Millisecond
	const promised = progressTime + progressSyncs*sync
	for own, stays := range map[time.Duration]bool{2000 * time.Millisecond: true, 2300 * time.Millisecond: true,
		2500 * time.Millisecond: false, 4 * time.Second: false} {
		t.Run(fmt.Sprint(own), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1, 1, logs())
				w.startAll()
				w.awaitVoters()
				w.lead("n1")
				w.startClients()
				w.sleep(3 * time.Second)
				w.setHealthy(false)
				w.slow("n1", own-time.Millisecond, own)
				w.slow("n2", sync-time.Millisecond, sync)
				served := time.Now()
				for end := served.Add(time.Minute); time.Now().Before(end) && w.sleep(500*time.Millisecond); {
					a := w.send("n3", http.MethodDelete, "/v1/runs/nobody", nil, promised)
					if time.Since(served) > promised || stays && !a.ok() {
						w.violated("no command has succeeded for %v: %s", time.Since(served), a.code)
					}
					if a.ok() {
						served = time.Now()
					}
				}
				if leader := w.leader(); (leader == "n1") != stays {
					w.violated("%q leads", leader)
				}
				w.recover("the slow disks")
				w.finishClients()
				w.stopAll()
			})
		})
	}
}

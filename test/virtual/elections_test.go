package virtual

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// elections records who has won each term, from the messages that only a leader sends. A slow winner
// may be replaced before it serves, so world.leader would miss it.
type elections struct {
	mu   sync.Mutex
	wins []win
}

type win struct {
	name string
	term uint64
	at   time.Time
}

// observe records that the node sends a message as the leader of term.
func (e *elections) observe(name string, term uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.wins) == 0 || term > e.wins[len(e.wins)-1].term {
		e.wins = append(e.wins, win{name, term, time.Now()})
	}
}

// firstWinnerAfter returns "" if no election has been won after t.
func (e *elections) firstWinnerAfter(t time.Time) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, w := range e.wins {
		if w.at.After(t) {
			return w.name
		}
	}
	return ""
}

func TestOnlyAVerySlowFirstWinnerExtendsTheLimit(t *testing.T) {
	const usual, extended = 18_800 * time.Millisecond, 26_400 * time.Millisecond
	for name, c := range map[string]struct {
		// before and after have the winners before and after the last success.
		before, after []string
		want          time.Duration
	}{
		"no election":                {nil, nil, usual},
		"a healthy winner":           {nil, []string{"healthy"}, usual},
		"a slow winner":              {nil, []string{"slow"}, usual},
		"a very slow winner":         {nil, []string{"very slow"}, extended},
		"and a healthy successor":    {nil, []string{"very slow", "healthy"}, extended},
		"two very slow winners":      {nil, []string{"very slow", "very slow"}, extended},
		"a very slow second winner":  {nil, []string{"healthy", "very slow"}, usual},
		"a very slow earlier winner": {[]string{"very slow"}, nil, usual},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := emptyRound(&world{network: newNetwork(1, 1)})
			r.sync = 800 * time.Millisecond
			r.noteSync("slow", 2*time.Second)
			r.noteSync("very slow", 2100*time.Millisecond)
			term := uint64(0)
			elect := func(winners []string) {
				for _, winner := range winners {
					term++
					r.network.elections.observe(winner, term)
					time.Sleep(time.Second)
				}
			}
			elect(c.before)
			r.served = time.Now()
			time.Sleep(time.Second)
			if len(c.before) > 0 { // a heartbeat is not a new win
				r.network.elections.observe(c.before[0], term)
			}
			elect(c.after)
			if got := r.outageLimit(); got != c.want {
				t.Errorf("%s: the limit is %v, want %v", name, got, c.want)
			}
		})
	}
}

// The leader n1 is cut off for 3 s. Only the very slow n2 may ask for votes until it has won.
func TestAMajorityServesAfterAVerySlowVoterHasWon(t *testing.T) {
	const slowest = 4500 * time.Millisecond
	for _, sync := range []time.Duration{40 * time.Millisecond, 800 * time.Millisecond} {
		t.Run(fmt.Sprint(sync), func(t *testing.T) {
			amongVoters(t, 5, "n1", slowest, func(w *world) {
				r := emptyRound(w)
				r.healthy, r.sync = []string{"n1", "n3", "n4"}, sync
				r.through = r.healthy
				r.startClients()
				r.slow("n1", sync-time.Millisecond, sync)
				r.slowDown("n2", slowest)
				r.slowDown("n5", slowest)
				r.network.mute("n1", "n3", "n4", "n5")
				r.isolate("n1")
				for i := range r.healthy {
					r.running.Go(func() { r.sendCommands(i) })
				}
				r.sleep(3 * time.Second)
				r.connect("n1", r.followers("n1")...)
				r.begins("none, but n1 is back")
				back := time.Now()
				r.running.Go(r.watch)
				r.expect("n2 wins", progressTime, func() bool {
					return r.network.elections.firstWinnerAfter(back) == "n2"
				})
				r.network.mute()
				r.finish()
			})
		})
	}
}

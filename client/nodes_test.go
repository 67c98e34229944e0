package client

import (
	"maps"
	"slices"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/testenv"
)

const checkPath = "/v1/check"

// nameLeader makes all responses name that leader.
func (f *fake) nameLeader(url string) {
	f.react(func(*request) reaction { return reaction{header: map[string]string{api.HeaderLeader: url}} })
}

// checks sends that many queries at once, and returns the node that got the last.
func (f *fake) checks(c *Client, count int) int {
	for range count {
		if _, err := c.Check(f.t.Context(), api.Check{Key: "k", Token: 1}); err != nil {
			f.t.Fatal(err)
		}
	}
	sent := f.seen(checkPath)
	return sent[len(sent)-1].node
}

func TestKeepalivesPollsAndOccasionalLocksDoNotMoveAClient(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.nameLeader(nodeURL(2))
		for i := range 2 * busyRequests { // each has keepalives of its own, and they all poll at the same time
			name := string(rune('A' + i))
			f.take(name, "other")
			go func() { _, _ = c.Lock(t.Context(), name, OwnSession(), Wait(time.Hour)) }()
			time.Sleep(lockPoll)
		}
		for range time.Minute / time.Second {
			mustRelease(t, mustLock(t, c, "occasional"))
			time.Sleep(time.Second)
		}
		if i := slices.IndexFunc(f.seen(""), func(r *request) bool { return r.node != 0 }); i >= 0 {
			t.Errorf("request %d went to another node", i)
		}
	})
}

func TestAClientUsesTheLeaderOnlyWhileItIsBusy(t *testing.T) {
	for leader, want := range map[string]int{"http://N3/": 2, "http://not-given": 0} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.nameLeader(leader)
			mustLock(t, c, "a")
			calm, busy := f.checks(c, busyRequests/2), f.checks(c, busyRequests)
			time.Sleep(busyTime)
			if later := f.checks(c, 1); calm != 0 || busy != want || later != 0 {
				t.Errorf("%s: it used the nodes %d, %d and %d, want 0, %d and 0", leader, calm, busy, later, want)
			}
			if got := slices.Compact(f.keepaliveNodes()); !slices.Equal(got, []int{0}) {
				t.Errorf("the keepalives went to %v", got)
			}
		})
	}
}

func TestABusyClientSkipsADeadLeader(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.servers[1].Close()
		f.nameLeader(nodeURL(1))
		during := f.checks(c, 2*busyRequests)
		f.nameLeader(nodeURL(2))
		if after := f.checks(c, 2); during != 0 || after != 2 || len(f.seen(checkPath)) != 2*busyRequests+2 {
			t.Errorf("%d requests, to node %d and then %d", len(f.seen(checkPath)), during, after)
		}
	})
}

func TestAClientThatIsSentAwayDoesNotGoToTheLeader(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(func(r *request) reaction {
			re := reaction{header: map[string]string{api.HeaderLeader: nodeURL(2)}}
			if r.node == 0 {
				re.problem = api.CodeShuttingDown
			}
			return re
		})
		moved := f.checks(c, 1)
		f.nameLeader(nodeURL(2))
		time.Sleep(time.Hour)
		if later := f.checks(c, 1); moved != 1 || later != 1 {
			t.Errorf("it used node %d and then %d, want the next of its own order", moved, later)
		}
	})
}

// The bounds are more than six standard deviations from the expected shares.
func TestAFleetSpreadsOverTheNodesThatAreLeft(t *testing.T) {
	const clients = 3000
	urls := []string{nodeURL(0), nodeURL(1), nodeURL(2)}
	testenv.Bubble(t, func(t *testing.T) {
		var fleet, ofOneNode []*nodes
		for range clients {
			n := newNodes(urls[:1])
			n.learn(urls, "v")
			fleet, ofOneNode = append(fleet, newNodes(urls)), append(ofOneNode, n)
		}
		want := func(fleet []*nodes, down string, percent int) {
			t.Helper()
			count := make(map[string]int)
			for _, n := range fleet {
				at, _ := n.pick(nil)
				if at.url == down {
					n.failed(at, 0)
					at, _ = n.pick(nil)
				}
				n.answered(at, urls[2])
				count[at.url]++
			}
			if most := slices.Max(slices.Collect(maps.Values(count))); most > clients*percent/100 {
				t.Errorf("without %q, the nodes have %v clients", down, count)
			}
			time.Sleep(time.Minute)
		}
		want(ofOneNode, urls[0], 56)
		want(fleet, "", 40)
		for i, percent := range []int{56, 73, 73} { // a rolling restart leaves a half, and then two thirds, at one node
			want(fleet, urls[i], percent)
		}
	})
}

func TestAUnixSocketComesFirst(t *testing.T) {
	const socket = "unix:/run/lockd/lockd.sock"
	for range 20 {
		if at, _ := newNodes([]string{nodeURL(0), socket, nodeURL(1)}).pick(nil); at.url != socket {
			t.Fatalf("picked %s", at.url)
		}
	}
}

func TestAClientLeavesOnlyItsOwnNodeAfterAGoodbye(t *testing.T) {
	n, alone := newNodes([]string{nodeURL(0), nodeURL(1), nodeURL(2)}), newNodes([]string{nodeURL(0)})
	for _, step := range []struct{ leaves, want *node }{{n.all[2], n.all[0]}, {n.all[0], n.all[1]}} {
		n.leave(step.leaves.route)
		if at, pause := n.pick(nil); at != step.want || pause > 0 {
			t.Errorf("picked %s after %v, want %s", at.url, pause, step.want.url)
		}
	}
	alone.leave(nodeURL(0))
	if at, pause := alone.pick(nil); at == nil || pause > 0 {
		t.Errorf("a client of one node picked %v after %v", at, pause)
	}
}

// A firewall may keep a client from the leader for good. Each try stalls a call.
func TestABusyClientTriesAnUnreachableLeaderLessAndLessOften(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		f := newFake(t)
		c, _ := f.clientWithDelays(testTTL, map[string]time.Duration{"n3:80": time.Hour})
		defer f.stop(c)
		f.nameLeader(nodeURL(2))
		stalls := 0
		for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			began := time.Now()
			f.checks(c, 1)
			if time.Since(began) > 0 {
				stalls++
			}
		}
		if stalls == 0 || stalls > 6 {
			t.Errorf("%d calls have stalled in three minutes", stalls)
		}
	})
}

func TestAFinalDotStaysForLookupsAndNamesTheSameNode(t *testing.T) {
	n := newNodes([]string{"https://N1.test.:7410", "https://n2.test:7410"})
	for named, want := range map[string]string{
		"https://n1.test:7410": "https://n1.test.:7410", "https://N2.test.:7410": "https://n2.test:7410",
		"https://n3.test:7410": "https://n3.test:7410",
	} {
		if got := spelledAs(n.given, named); got != want {
			t.Errorf("%s: %s, want %s", named, got, want)
		}
	}
}
